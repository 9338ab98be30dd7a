/** What one server has told `vivarium status`. No text in it is escaped yet. */
export interface Reply {
  /** The answer to `srvr`, or "" without one. */
  readonly answer: string;
  /** The lines of `srvr why`: the reason for a wait, warnings and notes. */
  readonly notices: readonly string[];
  /** Why there is no mode. */
  readonly failure?: string;
  /** Possible causes of the failure. */
  readonly hints: readonly string[];
}

/** The value in the line `label: value`. */
export function fieldOf(answer: string, label: "Mode" | "Zxid" | "Connections" | "Name"): string | undefined {
  return new RegExp(`^${label}: (.*)$`, "m").exec(answer)?.[1];
}

export function isNotServing(answer: string): boolean {
  return answer.includes("not currently serving");
}
