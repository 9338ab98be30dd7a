/** What a report's `uncheckedSteps` says of a run that has not checked all of its clients' results. */
export const UNCHECKED_RESULTS = {
  afterLoss: "the clients' results after a loss of data",
  afterCorruption: "the clients' results after a corrupt message",
  throughout: "the clients' results, which are waived for the whole run",
  ofStalled: "the clients' results, because the history of the stalled ensemble is unknown",
  inProcedure: "the clients' results, apart from the procedure's acknowledged writes",
  ofRefusingServer: "the clients' results and the tree after the server refused its files",
  ofOldListeners: "what the library's listeners get after a restore, if they were set before it",
} as const;

/** The first entry of a report's `uncheckedSteps` that is about its clients' results, if there is one. */
export function uncheckedResultsIn(uncheckedSteps: readonly string[] = []): string | undefined {
  return Object.values(UNCHECKED_RESULTS).find((part) => uncheckedSteps.includes(part));
}
