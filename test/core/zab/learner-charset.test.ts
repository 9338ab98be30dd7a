/** A learner under a leader of Apache's that hashes paths in ASCII. */
import { expect, test } from "vitest";
import { formatZxid } from "../../../core/base/zxid.ts";
import { digestIn } from "../../support/charsets.ts";
import { LearnerBench } from "./learner-bench.ts";
import { inDiff, serving } from "./learner-scenes.ts";
import { History, pair } from "./scripted-leader.ts";

function asciiHistory(): History {
  const history = new History(1);
  history.digestOf = (tree) => digestIn("ASCII", tree);
  history.create("/café");
  return history;
}

const errorsOf = (bench: LearnerBench): string[] => bench.trace.filter((line) => line.startsWith("error"));

test("ASCII digests: a follower reports only a real mismatch, whichever charset each txn has", () => {
  const history = asciiHistory();
  const bench = serving(new LearnerBench(), history, 1);
  for (const [i, charset] of (["ASCII", "UTF-8", "ASCII"] as const).entries()) {
    history.digestOf = (tree) => digestIn(charset, tree);
    bench.say(...pair(history.create(`/café/crème${i}`)));
  }
  expect([bench.lastZxid, errorsOf(bench)]).toEqual([formatZxid(history.last), []]);
  history.digestOf = (tree) => digestIn("ISO-8859-1", tree);
  bench.say(...pair(history.create("/other")));
  expect(errorsOf(bench)).toEqual([expect.stringContaining("the tree differs")]);
});

test("ASCII digests: a learner in doubt accepts a gap only if it has missed no change", () => {
  const history = asciiHistory();
  history.error(-101);
  history.create("/a");
  history.create("/missed-é");
  history.create("/b");
  const [first, , second, , third] = history.txns;
  const bench = inDiff(new LearnerBench(), 1);
  bench.say(...pair(first!), ...pair(second!));
  expect([bench.left, bench.log.appendedZxid]).toEqual([undefined, second!.zxid]);
  bench.say(...pair(third!));
  expect([bench.left, bench.log.appendedZxid]).toEqual([
    "the tree lacks the leader's digest after 0x100000005",
    second!.zxid,
  ]);
});
