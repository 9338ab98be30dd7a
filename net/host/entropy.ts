/** The seed for the PRNG of a real server or client: 32 bits from the operating system. */
import { randomBytes } from "node:crypto";

export function drawSeed(): number {
  return randomBytes(4).readUInt32LE();
}
