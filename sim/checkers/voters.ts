/**
 * Tracks the current voters: the initial ones, until a reconfig txn names others. Servers report to `fact` when they
 * activate a configuration, and the first to do so is the leader that committed it.
 */
import { configInTxn } from "../model/config-model.ts";
import type { FactListener } from "../faults/simulator.ts";
import type { FactName } from "../world/host/facts.ts";
import { nameOf } from "../base/names.ts";
import type { Electorate, Hierarchy } from "../ensemble/electorate.ts";
import { majorityOf } from "../ensemble/electorate.ts";

export class Voters implements FactListener {
  readonly hears: readonly FactName[] = ["activated"];
  current: Electorate;
  #version = 0;
  readonly #payloadOf: (zxid: number) => Uint8Array | undefined;

  /** `payloadOf`: looks up any txn that a server has logged. */
  constructor(names: readonly string[], payloadOf: (zxid: number) => Uint8Array | undefined, hierarchy?: Hierarchy) {
    this.current = majorityOf(names, hierarchy);
    this.#payloadOf = payloadOf;
  }

  fact(_host: string, name: FactName, activatedVersion: number | bigint): void {
    const version = Number(activatedVersion);
    if (name !== "activated" || version <= this.#version) return;
    // The initial configuration has a version, but no txn.
    const payload = this.#payloadOf(version);
    const next = payload === undefined ? undefined : votersIn(payload);
    if (next === undefined) return;
    this.#version = version;
    this.current = next;
  }
}

/** The voters after a reconfig txn; undefined for any other txn. */
export function votersIn(payload: Uint8Array): Electorate | undefined {
  const config = configInTxn(payload);
  return config && majorityOf(config.voters.map(nameOf));
}
