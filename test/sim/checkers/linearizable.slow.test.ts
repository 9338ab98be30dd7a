/** The linearizability search finds contradictory replies without using zxids. */
import { expect, test } from "vitest";
import { Code } from "../../../core/protocol/codes.ts";
import { scenario } from "../../../sim/index.ts";
import { searchForOrder } from "../../../sim/checkers/history/linearizable.ts";
import type { Call } from "../../../sim/workload/history.ts";
import { runWithHistory } from "../../support/simulated.ts";

const TWO_WRITERS = scenario({
  clients: [
    {
      steps: [
        { at: 500, op: "create", path: "/a" },
        { at: 900, op: "delete", path: "/a" },
      ],
    },
    {
      steps: [
        { at: 600, op: "create", path: "/a" },
        { at: 700, op: "setData", path: "/a", data: "x" },
      ],
    },
  ],
});

function violations(change: (calls: readonly Call[]) => void): string[] {
  const { history, violation } = runWithHistory(TWO_WRITERS);
  expect(violation).toBeUndefined();
  change(history.calls);
  const reported: string[] = [];
  searchForOrder(
    history,
    (invariant, { text }) => void reported.push(`${invariant}: ${text}`),
    () => {},
  );
  return reported;
}

test("a run's writes pass the linearizability check, and fail it when one reply is changed (C1)", () => {
  expect(violations(() => {})).toEqual([]);
  const second = ({ client, request }: Call): boolean => client === "client2" && request.op === "create";
  const [first] = violations((calls) => void (calls.find(second)!.err = Code.OK));
  expect(first).toMatch(/^C1: the writes are not linearizable/);
  const set = ({ request }: Call): boolean => request.op === "setData";
  expect(violations((calls) => void (calls.find(set)!.err = Code.NONODE))).toHaveLength(1);
});
