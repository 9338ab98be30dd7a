/** Where a repair puts damaged files whose lineage has a span in common with the leader's. */
import { expect, test } from "vitest";
import { packZxid as z } from "../../../core/base/zxid.ts";
import { NO_BUGS } from "../../../core/mutants.ts";
import { OwnHistory } from "../../../core/zab/learner/own-history.ts";

const FIRST = { from: z(1, 0), after: z(0, 0), id: 1 };
const then = (epoch: number, id: number) => [FIRST, { from: z(epoch, 0), after: z(1, 5), id }];

test.each([
  ["the leader continues their epoch", then(2, 2), z(2, 1), then(2, 2), undefined],
  ["their last epoch was never established", then(2, 2), z(1, 5), then(3, 3), undefined],
  ["the leader lacks an epoch that they reach", then(2, 2), z(2, 1), then(3, 3), "aside"],
  ["two accepted losses have used one epoch", then(10_002, 2), z(1, 1), then(10_002, 3), "aside"],
  ["a second accepted loss has passed the first", then(10_002, 2), z(1, 1), then(10_003, 3), "aside"],
])("damaged files: %s", (_, spans, reached, theirs, keeping) => {
  const history = new OwnHistory({
    epochs: { current: spans[1]!.from / 2 ** 32 },
    lineage: { spans },
    state: { tree: { lastProcessedZxid: -1 }, bugs: NO_BUGS },
    repair: { remains: { reached } },
  } as never);
  expect(history.keeping(theirs, z(20_000, 0), undefined)({} as never)).toBe(keeping);
});
