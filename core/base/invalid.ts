/**
 * A server that cannot read a snapshot takes an older one, and one that cannot understand a peer reconnects. The result
 * is correct, which would hide a bug in the writer or the reader. So the server reports each such fallback.
 */
import type { Context, Facts, Refusal } from "../actor.ts";

export type Invalid = Exclude<Refusal, "write">;

/** `failure`: why a write has failed. */
type Fields = ({ readonly invalid: Invalid } | { readonly failure: string }) & Readonly<Record<string, unknown>>;

/** Writes a log line, and reports it as a refusal. */
export function logRefusal(facts: Facts, level: "debug" | "warn" | "error", message: string, fields: Fields): void {
  facts.log(level, message, fields);
  const { invalid: what = "write", failure, reason = failure, zxid } = fields;
  const detail = typeof reason === "string" ? `${message}: ${reason}` : message;
  facts.refused?.(what as Refusal, detail, typeof zxid === "number" ? zxid : undefined);
}

/** For a `reason` to close a connection, which is logged later without the field `invalid`. Returns it. */
export function invalid(cx: Context, what: Invalid, reason: string): string {
  logRefusal(cx.facts, "debug", reason, { invalid: what });
  return reason;
}
