/** What learner-broadcast.test.ts and learner-broadcast.slow.test.ts share. */
import type { SessionId } from "../../../core/base/ids.ts";
import { LearnerBench } from "./learner-bench.ts";
import { serving } from "./learner-scenes.ts";
import { History } from "./scripted-leader.ts";

export const SESSION = 0x0100_0000_0000_0007n as SessionId;

export const OTHER = 0x0100_0000_0000_0008n as SessionId;

export function follower(): { readonly bench: LearnerBench; readonly history: History } {
  const history = new History(1);
  history.createSession(SESSION);
  history.createSession(OTHER);
  return { bench: serving(new LearnerBench(), history, 1), history };
}
