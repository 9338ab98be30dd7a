/** Gives core's hash tables a secret key, which core cannot draw itself. */
import { randomBytes } from "node:crypto";
import { HASH_KEY_BYTES, setHashKey } from "../../core/base/keyed-hash.ts";

let isDrawn = false;

/** Call it before a server starts or its data is read. Only the first call of a process draws. */
export function drawHashKey(): void {
  if (!isDrawn) setHashKey(randomBytes(HASH_KEY_BYTES));
  isDrawn = true;
}
