/**
 * `vivarium data accept-loss` lets an ensemble continue after a quorum has lost data. It reaches a running server
 * through a file in dataDir, so it needs no port and no extra permission. The file holds the time of the request, so
 * that a leftover file cannot accept a later loss, and the copy that the operator names. The server removes the file.
 * Before that it writes an answer, unless it takes a request without a copy. The command then asks for the outcome
 * through the same two files.
 */
import type { FileName, Millis } from "../actor.ts";
import type { Zxid } from "../base/zxid.ts";
import { formatZxid, parseZxidHex, ZXID_ZERO } from "../base/zxid.ts";
import { encodeUtf8 } from "../jute/utf8.ts";
import type { DiskIo, DiskJob } from "../storage/disk/disk-runner.ts";
import { DATA_ROOT } from "../storage/disk/listing.ts";
import { readSmallFile, replaceFile, smallFileText } from "../storage/disk/small-file.ts";

export const ACCEPT_LOSS_REQUEST: FileName = "data/accept-loss" as FileName;
export const ACCEPT_LOSS_ANSWER: FileName = "data/accept-loss.answer" as FileName;

/** How long a request stays valid on disk, and as long again in the member that took it. */
export const LOSS_REQUEST_LIFETIME: Millis = 60_000;

/** How the two answers begin. The reason follows a refusal. */
export const LOSS_TAKEN = "taken";
export const LOSS_REFUSED = "refused: ";

/** The answers to {@link outcomeRequest}. What remains to be done follows the last two. */
export const OUTCOME_DONE = "done";
export const OUTCOME_PENDING = "pending: ";
export const OUTCOME_OTHER = "not done: ";
const OUTCOME = "outcome";
/** How the answer to {@link unheardRequest} begins. Server ids follow, with commas between them. */
export const UNHEARD_ANSWER = "unheard: ";
const UNHEARD = "unheard";

/** The data of one ensemble, up to a zxid at least. `ensemble` is the id of its identity, or 0. */
export interface CopyName {
  readonly ensemble: number;
  readonly zxid: Zxid;
}

export const EMPTY_COPY: CopyName = { ensemble: 0, zxid: ZXID_ZERO };

export function isEmptyCopy({ ensemble, zxid }: CopyName): boolean {
  return ensemble === 0 && zxid === 0;
}

export function formatCopy({ ensemble, zxid }: CopyName): string {
  return `${ensemble.toString(16)}:${formatZxid(zxid)}`;
}

export function parseCopy(text: string): CopyName | undefined {
  const [, ensemble, hex = ""] = /^([0-9a-f]{1,8}):0x([0-9a-f]+)$/.exec(text) ?? [];
  const zxid = parseZxidHex(hex);
  return zxid === undefined ? undefined : { ensemble: Number.parseInt(ensemble!, 16), zxid };
}

export function lossRequest(wall: Millis, copy: CopyName | undefined): string {
  return copy === undefined ? `${wall}` : `${wall} ${formatCopy(copy)}`;
}

export function outcomeRequest(wall: Millis): string {
  return `${wall} ${OUTCOME}`;
}

/** Asks which members were absent at the last request. */
export function unheardRequest(wall: Millis): string {
  return `${outcomeRequest(wall)} ${UNHEARD}`;
}

/** Answers a request, if there is one. `decide` returns why it is refused, or the copy to go on from, which is the result. */
export function* takeLossRequest(
  io: DiskIo,
  decide: (named: CopyName | undefined) => CopyName | string,
  outcome: () => string,
  unheard: readonly number[],
): DiskJob<CopyName | undefined> {
  const text = smallFileText(yield* io.outcome(readSmallFile(io.cx, ACCEPT_LOSS_REQUEST)));
  if (typeof text !== "string") return undefined;
  const [time, name, detail] = text.trim().split(" ");
  if (name === OUTCOME) {
    yield* answer(io, detail === UNHEARD ? UNHEARD_ANSWER + unheard.join(", ") : outcome());
    return undefined;
  }
  const named = name === undefined ? undefined : parseCopy(name);
  const isValid = Math.abs(io.cx.wall - Number(time)) <= LOSS_REQUEST_LIFETIME && (named ?? name) === named;
  const result = isValid ? decide(named) : "the request is malformed, or its time is a minute from this server's";
  const isRefused = typeof result === "string";
  if (isRefused) io.cx.facts.log("warn", "refusing a request to accept a loss of data", { reason: result });
  yield* answer(io, isRefused ? LOSS_REFUSED + result : named && LOSS_TAKEN);
  return isRefused ? undefined : result;
}

function* answer(io: DiskIo, text: string | undefined): DiskJob {
  if (text !== undefined) yield* replaceFile(io, ACCEPT_LOSS_ANSWER, encodeUtf8(text));
  yield* io.must(io.cx.remove(ACCEPT_LOSS_REQUEST));
  yield* io.must(io.cx.syncDirectory(DATA_ROOT));
}
