/** Reference model of a configuration's text and of a reconfig request. It shares no logic with the server. */
import { Reader } from "../../core/jute/reader.ts";
import { decodeUtf8 } from "../../core/jute/utf8.ts";
import { OpCode } from "../../core/protocol/op-codes.ts";
import { readTxnEntry } from "../../core/protocol/txns.ts";
import { intAt } from "../../core/storage/snapshot/snapshot-body.ts";

export interface ConfigText {
  readonly version: number;
  /** What follows `server.N=`, by id. */
  readonly members: ReadonlyMap<number, string>;
  readonly voters: readonly number[];
}

/** The offset of the type in a serialized txn, after session, cxid, zxid and time. */
const TYPE_AT = 28;

export function readConfig(text: string): ConfigText {
  const lines = Array.from(text.matchAll(/(?:^|,)\s*(?:server\.)?(\d+)\s*=\s*([^,\n]+)/gm));
  const members = new Map(
    lines.map(([, id, line]) => [Number(id), line!.replaceAll(/\s/g, "")] as const).sort(([a], [b]) => a - b),
  );
  const voters = [...members].flatMap(([id, line]) => (/:observer(;|$)/i.test(line) ? [] : id));
  return { version: Number.parseInt(/^version=(\w+)/m.exec(text)?.[1] ?? "0", 16), members, voters };
}

/** The configuration in a serialized reconfig txn; undefined for any other txn. */
export function configInTxn(payload: Uint8Array): ConfigText | undefined {
  const txn = intAt(payload, TYPE_AT) === OpCode.reconfig ? readTxnEntry(new Reader(payload))?.txn : undefined;
  return txn?.type === OpCode.reconfig && txn.data ? readConfig(decodeUtf8(txn.data, 0, txn.data.length)) : undefined;
}

/** Equal for equal members, also if a line leaves out the default role or client host. All IPv6 addresses count as one. */
export function formatMembers(members: ConfigText["members"]): string {
  const lines = [...members].sort(([a], [b]) => a - b).map(([id, line]) => `${id}=${line}`);
  return lines
    .join(", ")
    .toLowerCase()
    .replaceAll(":participant", "")
    .replaceAll(";0.0.0.0:", ";")
    .replaceAll(/\[.*?\]/g, "[IPv6]")
    .replaceAll(/(?<=[:;])\+?0*(?=\d)/g, "");
}

/** Describes how the configuration `after` differs from `before` with a request's changes; undefined if it does not. */
export function explainReconfig(
  { joining = "", leaving = "" }: { readonly joining?: string; readonly leaving?: string },
  before: string,
  after: string,
): string | undefined {
  const left = new Set(leaving.match(/-?\d+/g)?.map(Number));
  const kept = [...readConfig(before).members].filter(([id]) => !left.has(id));
  const [found, expected] = [readConfig(after).members, new Map([...kept, ...readConfig(joining).members])].map(
    formatMembers,
  );
  return found === expected ? undefined : `has the members ${found}, not ${expected}`;
}
