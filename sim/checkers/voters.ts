/**
 * Tracks the current voters: the initial ones, until a reconfig txn names others. The first server that activates a
 * configuration is the leader that committed it.
 */
import { configInTxn } from "../model/config-model.ts";
import { nameOf } from "../base/names.ts";
import type { Electorate, Hierarchy } from "../ensemble/electorate.ts";
import { majorityOf } from "../ensemble/electorate.ts";
import type { Observer } from "../faults/fact-listener.ts";

export class Voters implements Observer {
  current: Electorate;
  /** The hosts of the current configuration, with its observers. Undefined until a reconfig has committed. */
  members: readonly string[] | undefined;
  #version = 0;
  readonly #payloadOf: (zxid: number) => Uint8Array | undefined;

  /** `payloadOf`: looks up any txn that a server has logged. */
  constructor(names: readonly string[], payloadOf: (zxid: number) => Uint8Array | undefined, hierarchy?: Hierarchy) {
    this.current = majorityOf(names, hierarchy);
    this.#payloadOf = payloadOf;
  }

  onActivated(_host: string, version: number): void {
    if (version <= this.#version) return;
    // The initial configuration has a version, but no txn.
    const payload = this.#payloadOf(version);
    const next = payload === undefined ? undefined : votersIn(payload);
    if (next === undefined) return;
    this.#version = version;
    this.current = next;
    this.members = Array.from(configInTxn(payload!)!.members.keys(), nameOf);
  }
}

/** The voters after a reconfig txn; undefined for any other txn. */
export function votersIn(payload: Uint8Array): Electorate | undefined {
  const config = configInTxn(payload);
  return config && majorityOf(config.voters.map(nameOf));
}
