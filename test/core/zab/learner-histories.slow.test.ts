/** A learner's files at each crash point of a SNAP. */
import { expect, test } from "vitest";
import { packZxid } from "../../../core/base/zxid.ts";
import { asked, betweenRoles, withHistory } from "./learner-scenes.ts";
import { History } from "./scripted-leader.ts";
import { setAside, kept, continued } from "./learner-histories-setup.ts";

test.each([false, true])(
  "SNAP: a crash while old files are archived loses neither history (power loss: %s)",
  (power) => {
    const mine = new History(1).fill(3, "/mine");
    const theirs = new History(1).fill(3, "/theirs");
    const found = new Set<boolean>();
    for (let steps = 0, isDone = false; !isDone; steps++) {
      const bench = withHistory(mine, 3);
      // The old history has a snapshot with the name of the new one.
      bench.say(mine.snap());
      bench.run();
      betweenRoles(bench);
      asked(bench, 4).say(theirs.snap());
      isDone = bench.finishesWithin(steps);
      bench.restart(power);
      const isReplaced = bench.tree.treeDigest.equals(theirs.tree.treeDigest);
      found.add(isReplaced);
      expect(isReplaced || bench.tree.treeDigest.equals(mine.tree.treeDigest), `step ${steps}`).toBe(true);
      expect(setAside(bench), `step ${steps}`).toEqual(isReplaced ? ["snapshot.100000003"] : []);
    }
    expect([...found]).toEqual([false, true]);
  },
);

test.each([false, true])("SNAP: a crash while the end of the log is kept loses no txn (power loss: %s)", (power) => {
  const mine = new History(1).fill(4);
  const theirs = continued(mine.forkAt(packZxid(1, 2)), (history) => history.fill(3, "/x"));
  const found = new Set<boolean>();
  for (let steps = 0, isDone = false; !isDone; steps++) {
    const bench = withHistory(mine, 3);
    bench.say(theirs.snap());
    isDone = bench.finishesWithin(steps);
    bench.restart(power);
    const isReplaced = bench.tree.treeDigest.equals(theirs.tree.treeDigest);
    found.add(isReplaced);
    if (isReplaced) expect(kept(bench, "truncated"), `step ${steps}`).toEqual(["log.100000003"]);
    else expect(bench.tree.treeDigest.equals(mine.tree.treeDigest), `step ${steps}`).toBe(true);
  }
  expect([...found]).toEqual([false, true]);
});
