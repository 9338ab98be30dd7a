/** Recordings agree with the runs that they show. The pages themselves are tested in test/interop/run-page.interop.ts. */
import { expect, test } from "vitest";
import { scenarioOf } from "../../sim/explore/explore-seed.ts";
import type { Step } from "../../sim/index.ts";
import { scenario } from "../../sim/index.ts";
import { recordScenario } from "../../viewer/record/scenario.ts";
import { windowed } from "../../viewer/recording.ts";

const record = (...clients: Step[][]) =>
  recordScenario(scenario({ clients: clients.map((steps) => ({ steps })) }), new Set()).recording;

test("in the run diagram, a proposal's arrow ends when the follower logs it, however TCP splits it", () => {
  const drawn = scenarioOf(2, {});
  const { items } = recordScenario(
    { ...drawn, faults: [], network: { ...drawn.network, segmentation: "bytes" } },
    new Set(),
  ).recording;
  const proposals = items.filter(
    ({ label, at }) => label.startsWith("PROPOSAL") && at > 500_000 && at < drawn.calmAt * 1000,
  );
  expect(proposals.length).toBeGreaterThan(5);
  for (const { to, zxid, end } of proposals) {
    expect(items.find((item) => item.kind === "disk" && item.lane === to && item.zxid === zxid)?.at).toBe(end);
  }
});

test("the recording shows the changes that a one-shot watch missed between its event and re-registration", () => {
  const path = "/a";
  const { items } = record(
    [{ at: 100, op: "create", path }, ...[300, 400, 600].map((at) => ({ at, op: "setData", path }) as const)],
    [200, 500].map((at) => ({ at, op: "getData", path, watch: true })),
  );
  const watches = items.filter(({ kind, label }) => kind === "watch" && label.includes(path));
  expect(watches.map(({ at, end = at, label }) => `${Math.floor(at / 1e5)}-${Math.floor(end / 1e5)} ${label}`)).toEqual(
    [
      "2-3 data watch on /a: fired",
      "3-3 receives NodeDataChanged /a",
      "4-4 never saw NodeDataChanged /a (1:5): the one-shot watch had fired",
      "5-6 data watch on /a: fired",
      "6-6 receives NodeDataChanged /a",
    ],
  );
});

test("a recording over the size limit keeps a window around the violation, with the state at its start", () => {
  const run = record(Array.from({ length: 200 }, (_, i) => ({ at: 100 + 10 * i, op: "create", path: `/n${i}` })));
  const { items, notes, states } = windowed({ ...run, violation: { at: 1_605_000, title: "", what: "" } }, 300);
  expect(notes).toEqual([expect.stringMatching(/limit of 300\. Shown: 1\.4\d+ s to 1\.6\d+ s, around the violation/)]);
  expect(items.length).toBeLessThan(310);
  expect(items.map(({ label }) => label)).toContain("leader, epoch 1");
  expect(states!.filter(([at, lane, table]) => at < 1_605_000 && lane === "server1" && table === "tree")).toHaveLength(
    151,
  );
});

test("a standalone server's run can be recorded for the viewer too", () => {
  const { states } = recordScenario(scenarioOf(1, { standalone: true }), new Set()).recording;
  expect(new Set(states!.map((change) => change[2]))).toEqual(new Set(["status", "tree", "log", "sessions"]));
});

test("a passing run beyond the limit loses messages before it loses a fault", () => {
  const fault = { kind: "fault", lane: "a", at: 0, label: "" };
  const messages = [1, 2, 3, 4, 5].map((at) => ({ kind: "message", lane: "a", to: "b", at: at * 1e6, label: "" }));
  const { items, notes } = windowed({ title: "", lanes: ["a", "b"], items: [fault, ...messages] }, 3);
  expect(items).toEqual([fault, messages[0], messages[4]]);
  expect(notes[0]).toContain("from 2.000 s to 4.000 s");
});
