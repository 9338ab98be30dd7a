/**
 * Explains the refusals of OpenSSL's security level, which is higher in newer Nodes. Node has no code for them, so only
 * OpenSSL's text tells them from other refusals. That text decides nothing but the advice.
 */
import type { TLSSocket } from "node:tls";
import { onRefusal } from "./node-internals.ts";

const ADVICE = "an RSA key needs at least 2048 bits, and an EC key 224";

export function withKeyAdvice(reason: string): string {
  return /key too (weak|small)/.test(reason) ? `${reason}; ${ADVICE}` : reason;
}

/** A server's socket keeps only the code of a refusal, so the reason takes the place of a code that says nothing. */
export function explainRefusals(socket: TLSSocket): void {
  onRefusal(socket, (refusal: NodeJS.ErrnoException) =>
    refusal.code === "UNSPECIFIED" ? Object.assign(refusal, { code: withKeyAdvice(refusal.message) }) : refusal,
  );
}
