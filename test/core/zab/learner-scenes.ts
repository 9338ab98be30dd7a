/** Where tests of a learner begin. */
import { packZxid } from "../../../core/base/zxid.ts";
import { LearnerBench } from "./learner-bench.ts";
import type { History } from "./scripted-leader.ts";
import { diff, leaderInfo, newLeader, pair, upToDate } from "./scripted-leader.ts";

/** Connected to its leader. Its first packet has been read. */
export function introduced(bench: LearnerBench): LearnerBench {
  bench.begin();
  bench.connected();
  bench.heard();
  return bench;
}

/** Connected to a leader of `epoch`, which knows where the learner's log ends and has to say what comes of it. */
export function asked(bench: LearnerBench, epoch: number): LearnerBench {
  introduced(bench).say(leaderInfo(epoch));
  bench.run();
  bench.heard();
  return bench;
}

/** Like {@link asked}; DIFF has been said. */
export function inDiff(bench: LearnerBench, epoch: number): LearnerBench {
  asked(bench, epoch);
  bench.say(diff(packZxid(epoch, 0)));
  return bench;
}

/** Serving, with `history` synced. */
export function serving(bench: LearnerBench, history: History, epoch: number): LearnerBench {
  inDiff(bench, epoch);
  bench.say(...history.txns.flatMap(pair), newLeader(epoch));
  bench.run();
  bench.say(upToDate());
  bench.run();
  bench.heard();
  return bench;
}

/** It has lost its leader, and has no role now. */
export function betweenRoles(bench: LearnerBench): LearnerBench {
  bench.cut();
  bench.settleRole();
  return bench;
}

/** It has served with `mine` in epoch 1, and has been asked by a leader of `epoch`. */
export function withHistory(mine: History, epoch = 2, bench = new LearnerBench()): LearnerBench {
  return asked(betweenRoles(serving(bench, mine, 1)), epoch);
}
