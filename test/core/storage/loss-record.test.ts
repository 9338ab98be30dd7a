import { expect, test } from "vitest";
import { packZxid as z } from "../../../core/base/zxid.ts";
import { lossUnder } from "../../../core/storage/member/loss-record.ts";

const [OLD, OWN, SAME] = [z(1, 2), z(1, 5), z(1, 5)].map((zxid, time) => ({ zxid, time }));
const after = (zxid, epoch = 1002) => [{ from: z(epoch, 0), after: zxid, id: 1 }];

test.each([
  ["runs Apache", undefined, OWN],
  ["keeps no record", { spans: after(OWN.zxid) }, OWN],
  ["knows only an earlier loss", { spans: after(OWN.zxid), loss: OLD }, OWN],
  ["has recorded the same loss", { spans: after(OWN.zxid), loss: SAME }, SAME],
  ["has lost more since", { spans: after(OLD.zxid), loss: OLD }, OLD],
  ["has the later writes after all", { spans: after(z(1, 9)) }, undefined],
  ["was elected without the loss", { spans: after(OWN.zxid, 2) }, undefined],
])("a learner keeps the true record of a loss, under a leader that %s", (_, leader, kept) => {
  expect(lossUnder(leader, OWN)).toBe(kept);
});
