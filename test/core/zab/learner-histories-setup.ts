/** What learner-histories.test.ts and learner-histories.slow.test.ts share. */
import type { LearnerBench } from "./learner-bench.ts";
import type { History } from "./scripted-leader.ts";

export const setAside = (bench: LearnerBench) =>
  bench.names().flatMap((name) => /set-aside.*\/(.*)/.exec(name)?.[1] ?? []);

export const kept = (bench: LearnerBench, kind: string) =>
  bench.names().flatMap((name) => new RegExp(`/${kind}-\\d+-(.*)`).exec(name)?.[1] ?? []);

export function continued(history: History, go: (history: History) => unknown): History {
  history.beginEpoch(2);
  go(history);
  return history;
}
