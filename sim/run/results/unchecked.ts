/** What a report's `uncheckedSteps` says of a run that has not checked all of its clients' results. */
export const UNCHECKED_RESULTS = {
  afterLoss: "the clients' results after a loss of data",
  afterCorruption: "the clients' results after a corrupt message",
  throughout: "the clients' results, which are waived for the whole run",
  ofStalled: "the clients' results, because the history of the stalled ensemble is unknown",
  inProcedure: "the clients' results, apart from the procedure's acknowledged writes",
} as const;

/** The entry of a report's `uncheckedSteps` that is about its clients' results, if there is one. */
export function uncheckedResultsIn(uncheckedSteps: readonly string[] = []): string | undefined {
  return Object.values(UNCHECKED_RESULTS).find((part) => uncheckedSteps.includes(part));
}
