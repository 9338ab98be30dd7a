import type { Micros } from "./time.ts";

/** Reports a violated invariant by its id, such as "L1". Pass `when` if it happened before it was detected. */
export type ReportViolation = (invariant: string, what: string, when?: Micros) => void;
