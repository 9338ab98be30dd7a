import type { Micros } from "./time.ts";

/** Reports a violation of an invariant, by its id. `when`: its time, if it is detected only later. */
export type ReportViolation = (invariant: string, what: string, when?: Micros) => void;
