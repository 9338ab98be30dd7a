import type { Claim } from "./claim.ts";
import { EXACTLY_ONCE } from "./exactly-once.ts";
import { KEEPING } from "./keeping.ts";
import { LOCKS } from "./locks.ts";

export const CLAIMS: readonly Claim[] = [...LOCKS, ...EXACTLY_ONCE, ...KEEPING];
