/** Converts transactions, sessions and nodes to the records that `vivarium data` prints, one on each line. */
import { isUtf8 } from "node:buffer";
import { formatSession } from "../../core/base/ids.ts";
import type { SessionId } from "../../core/base/ids.ts";
import { escapeLine } from "../../core/base/printable.ts";
import { Reader } from "../../core/jute/reader.ts";
import { opName } from "../../core/protocol/op-codes.ts";
import type { Txn } from "../../core/protocol/txns.ts";
import { readTxnEntry } from "../../core/protocol/txns.ts";
import type { FoundEntry } from "../../core/storage/log/log-scan.ts";
import type { LoadedSnapshot } from "../../core/storage/snapshot/snapshot-loading.ts";
import { zxidIn } from "../../core/storage/log/txn-log-reader.ts";
import { NO_NODE } from "../../core/tree/data-tree.ts";
import { PreorderCursor } from "../../core/tree/preorder-cursor.ts";

export type DataRecord = { readonly type: string } & Readonly<Record<string, unknown>>;

export function hex(zxid: number): string {
  return zxid < 0 ? String(zxid) : `0x${zxid.toString(16)}`;
}

export function txnRecord({ offset, payload }: FoundEntry, withData: boolean): DataRecord {
  const zxid = hex(zxidIn(payload, 0));
  const entry = readTxnEntry(new Reader(payload));
  if (entry === undefined) return { type: "unknown", zxid, offset };
  const { time, clientId, cxid } = entry.header;
  return {
    zxid,
    time: new Date(time).toJSON(),
    ...operation(entry.txn, withData),
    session: formatSession(clientId),
    cxid,
    offset,
  };
}

function operation(txn: Txn, withData: boolean): DataRecord {
  const { data, acl, txns, ...fields } = txn as Txn & {
    data?: Uint8Array | null;
    acl?: unknown;
    txns?: readonly Txn[];
  };
  return {
    ...fields,
    type: opName(txn.type),
    ...content(data, acl, withData),
    txns: txns?.map((one) => operation(one, withData)),
  };
}

export function* snapshotRecords({ tree, reader }: LoadedSnapshot, withData: boolean): Generator<DataRecord> {
  for (const [id, timeout] of reader.sessions) yield { type: "session", session: formatSession(id), timeout };
  const cursor = new PreorderCursor(tree);
  for (let node = cursor.next(); node !== NO_NODE; node = cursor.next()) {
    const stat = tree.stat(node);
    yield {
      type: "node",
      path: tree.path(node) || "/",
      ...stat,
      czxid: hex(stat.czxid),
      mzxid: hex(stat.mzxid),
      pzxid: hex(stat.pzxid),
      ephemeralOwner: formatSession(tree.owner(node) as SessionId),
      ...content(tree.data(node), tree.acl(node), withData),
    };
  }
}

/** Data and ACLs may hold secrets, so they are shown only on request. */
function content(data: Uint8Array | null | undefined, acl: unknown, withData: boolean): object {
  const dataLength = data === null ? 0 : data?.length;
  if (!withData) return { dataLength };
  if (data && !isUtf8(data)) return { dataLength, dataBase64: Buffer.from(data).toString("base64"), acl };
  return { dataLength, data: data && Buffer.from(data).toString(), acl };
}

export function recordLine({ type, ...fields }: DataRecord): string {
  const show = (value: unknown): string =>
    typeof value === "string" && /^[\w/:.-]+$/.test(value) ? value : JSON.stringify(value);
  return [
    type,
    ...Object.entries(fields).flatMap(([key, value]) => (value === undefined ? [] : `${key}=${show(value)}`)),
  ].join(" ");
}

/** Prints one line, with backpressure. A file's control characters, also those of direction, never reach the terminal. */
export async function say(line: string, stream: NodeJS.WriteStream = process.stdout): Promise<void> {
  const safe = escapeLine(line);
  // Unlike "drain", the callback also comes if the write fails.
  await new Promise((resolve) => stream.write(`${safe}\n`, resolve) && resolve(undefined));
}

/**
 * For a command whose exit code tells its outcome. Otherwise a closed pipe, as after `| head`, ends the command halfway
 * with 0. Any other failure of the output ends it with 2, unless it is to outlive `"any failure"`.
 */
export function outliveOutput(what: "a closed pipe" | "any failure" = "a closed pipe"): void {
  let isReported = false;
  process.stdout.on("error", ({ code, message }: NodeJS.ErrnoException) => {
    if (code === "EPIPE" || isReported) return;
    isReported = true;
    process.stderr.write(`vivarium: the output cannot be written: ${message}\n`);
    if (what !== "any failure") process.exit(2);
  });
  process.stderr.on("error", () => {});
}
