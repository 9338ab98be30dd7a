/**
 * The wire format by which a member confirms a call (docs/internals/admission.md). The logic is in
 * election/admission.ts.
 */
import type { Address } from "../actor.ts";
import type { Zxid } from "../base/zxid.ts";
import { Reader } from "../jute/reader.ts";
import { Writer } from "../jute/writer.ts";
import { LONG_MIN, PeerState, writeGreeting, writeNotification } from "./election-messages.ts";

/** A question is a greeting with this number plus the id of the member that asks. Ids have at most 15 digits. */
export const ASKER: number = 10 ** 15;

/** Why a member has not admitted a caller. */
export interface Denial {
  /** `disowned`: the server at the listed address has not made the call. `unanswered`: no server there answers. */
  readonly cause: (typeof CAUSES)[number];
  /** The listed address. */
  readonly address?: Address | undefined;
}

/** A member's answer to a question, and its first frame for a caller that has sent a key. */
export interface Verdict {
  /** Absent if the call is confirmed. */
  readonly cause?: Denial["cause"] | undefined;
  /** In a confirmation: the key was sent to this address, which the sender does not list for the receiver. */
  readonly address?: Address | undefined;
}

const CAUSES = ["unlisted", "disowned", "unanswered"] as const;
/** `VIVA`, where a notification has its state. */
const VERDICT_MARK = 0x56495641;
const KEY = /^\[[0-9a-f]{4}(:[0-9a-f]{4}){7}\]:0$/;
const NO_KEY = "0.0.0.0:0" as Address;

/** A key has the form of an address with the port 0, which every release can parse in a greeting, and none dials. */
export function formatKey(bytes: Uint8Array): Address {
  return `[${bytes.subarray(0, 16).toHex().match(/.{4}/g)!.join(":")}]:0` as Address;
}

export function asKey(text: string | null | undefined): Address | undefined {
  return KEY.test(text ?? "") ? (text as Address) : undefined;
}

/** Asks whether the receiver has sent `key` to the member `asker`. {@link encodeQuery} must follow. */
export function encodeQuestion(asker: number, key: Address | undefined): Uint8Array {
  const w = new Writer();
  writeGreeting(w, ASKER + asker, key ?? NO_KEY);
  return w.take();
}

/** A notification without a vote. A server that does not know questions answers it, as it does for any non-voter. */
export function encodeQuery(): Uint8Array {
  const w = new Writer();
  const none = { leader: LONG_MIN, zxid: LONG_MIN as Zxid, peerEpoch: LONG_MIN };
  writeNotification(w, { ...none, state: PeerState.looking, round: 0, config: undefined });
  return w.take();
}

/** Includes the length prefix. */
export function encodeVerdict({ cause, address }: Verdict): Uint8Array {
  const w = new Writer();
  w.int(0);
  w.int(VERDICT_MARK);
  w.int(cause === undefined ? -1 : CAUSES.indexOf(cause));
  w.string(address ?? "");
  w.patchInt(0, w.length - 4);
  return w.take();
}

/** `bytes[start..end)` is a frame without its length. Undefined if it is no verdict. */
export function readVerdict(bytes: Uint8Array, start: number, end: number): Verdict | undefined {
  const r = new Reader(bytes, start, end);
  if (r.int() !== VERDICT_MARK) return undefined;
  const [code, address] = [r.int(), r.string()];
  if (r.failed) return undefined;
  return { cause: code === -1 ? undefined : (CAUSES[code] ?? "disowned"), address: (address as Address) || undefined };
}
