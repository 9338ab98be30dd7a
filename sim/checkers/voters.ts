/**
 * Who votes: those that the run began with, until a reconfig is in force. Its txn names the others, and the first
 * server that says so is the leader that committed it.
 */
import { decodeUtf8 } from "../../core/jute/utf8.ts";
import { Reader } from "../../core/jute/reader.ts";
import { OpCode } from "../../core/protocol/op-codes.ts";
import { readTxnEntry } from "../../core/protocol/txns.ts";
import { QuorumConfig } from "../../core/quorum/config.ts";
import { intAt } from "../../core/storage/snapshot-body.ts";
import type { FactListener } from "../faults/simulator.ts";
import type { FactName } from "../world/host/facts.ts";
import { nameOf } from "../base/names.ts";
import type { Electorate } from "../ensemble/electorate.ts";
import { majorityOf } from "../ensemble/electorate.ts";

export class Voters implements FactListener {
  readonly hears: readonly FactName[] = ["activated"];
  current: Electorate;
  #version = 0;
  readonly #payloadOf: (zxid: number) => Uint8Array | undefined;

  /** `payloadOf`: of every txn that some server has logged. */
  constructor(
    names: readonly string[],
    payloadOf: (zxid: number) => Uint8Array | undefined,
    weights?: readonly number[],
  ) {
    this.current = majorityOf(names, weights);
    this.#payloadOf = payloadOf;
  }

  fact(_host: string, name: FactName, a: number | bigint): void {
    const version = Number(a);
    if (name !== "activated" || version <= this.#version) return;
    // The first configuration of all has a version, and no txn.
    const payload = this.#payloadOf(version);
    const next = payload === undefined ? undefined : votersIn(payload);
    if (next === undefined) return;
    this.#version = version;
    this.current = next;
  }
}

/** Of a serialised txn: behind session, cxid, zxid and time. */
const TYPE_AT = 28;

/** Those that a txn gives the vote; undefined when it is no reconfig. */
export function votersIn(payload: Uint8Array): Electorate | undefined {
  if (intAt(payload, TYPE_AT) !== OpCode.reconfig) return undefined;
  const txn = readTxnEntry(new Reader(payload))?.txn;
  if (txn?.type !== OpCode.reconfig || txn.data === null) return undefined;
  const config = QuorumConfig.parse(decodeUtf8(txn.data, 0, txn.data.length));
  return "error" in config ? undefined : majorityOf(config.voters.map(nameOf));
}
