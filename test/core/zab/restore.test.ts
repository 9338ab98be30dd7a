/** What the caller of a restore is told, by what happens to the member that it asked. */
import { expect, test } from "vitest";
import type { Context } from "../../../core/actor.ts";
import { NO_FACTS } from "../../../core/actor.ts";
import { Restore } from "../../../core/zab/restore.ts";
import { z } from "./leader-bench.ts";
import { History } from "./scripted-leader.ts";

const tree = (restoredAt: string) => ({ restoredAt: z(restoredAt) }) as never;
const EVENTS: Record<string, (restore: Restore, cx: Context & { now: number }) => unknown> = {
  ask: (restore) => restore.asked(),
  refusal: (restore, cx) => restore.onRefused(cx, "refused"),
  handover: (restore, cx) => restore.onRoleEnded(cx, "handed over", true),
  election: (restore, cx) => restore.onRoleEnded(cx, "no quorum", false),
  promise: (restore, cx) => restore.take(cx, z("5:1"), tree("0:0")),
  secondRequest: (restore) => restore.request({ image: new History(), veto: () => undefined, done: () => {} }, 1),
  promiseOverVeto: (restore, cx) => restore.take(cx, z("5:1"), tree("2:2")),
  store: (restore) => restore.onCommitPoint(),
  serve: (restore, cx) => restore.onServing(cx, 5, tree("5:1")),
  serveEarlierEpoch: (restore, cx) => restore.onServing(cx, 4, tree("0:0")),
  serveOldTree: (restore, cx) => restore.onServing(cx, 6, tree("0:0")),
  serveLaterRestore: (restore, cx) => restore.onServing(cx, 6, tree("6:1")),
  initLimit: (restore, cx) => restore.onDeadline(Object.assign(cx, { now: cx.now + 10_000 })),
};
const STORED = "ask handover promise store";

test.each([
  ["ask serve store initLimit refusal", "refused"],
  ["ask secondRequest handover promiseOverVeto", "refused"],
  ["handover", "failed"],
  ["ask election", "failed"],
  ["ask handover promise election", "failed"],
  ["ask handover refusal promise store serve", "restored"],
  [`${STORED} election serveEarlierEpoch promise serve`, "restored"],
  [`${STORED} election serveOldTree`, "failed"],
  [`${STORED} election serveLaterRestore`, "unknown"],
  [`${STORED} election initLimit initLimit election initLimit`, "unknown"],
  ["", "refused", "2097000:1"],
])("restore: the caller is answered at the end of '%s', with %s", (events, outcome, zxid = "1:1") => {
  const restore = new Restore({ tickTime: 1000, ensemble: { initLimit: 10 } } as never);
  const cx = { now: 0, facts: NO_FACTS } as never;
  const told: string[] = [];
  const image = { tree: { lastProcessedZxid: z(zxid) } } as never;
  restore.request(
    {
      image,
      veto: ({ restoredAt }) => (restoredAt ? "no" : undefined),
      done: ({ kind }) => told.push(kind),
    },
    1,
  );
  for (const event of events.match(/\w+/g) ?? []) {
    expect(told).toEqual([]);
    EVENTS[event]!(restore, cx);
  }
  expect(told).toEqual([outcome]);
});
