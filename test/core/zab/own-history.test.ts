/** What a learner accepts from a leader, and what it keeps of its own files, by the two histories. */
import { expect, test } from "vitest";
import type { Zxid } from "../../../core/base/zxid.ts";
import { NO_BUGS } from "../../../core/mutants.ts";
import { oldestNode } from "../../../core/tree/data-age.ts";
import { OwnHistory } from "../../../core/zab/learner/own-history.ts";
import { lineageWith } from "../../support/lineages.ts";
import { show, z } from "./leader-bench.ts";
import { History } from "./scripted-leader.ts";

const span = (epoch: number, after: string, id = epoch) => ({ from: z(`${epoch}:0`), after: z(after), id });
const FIRST = span(1, "0:0");
const then = (epoch: number, after = "1:5", id = epoch) => [FIRST, span(epoch, after, id)];
const DEFAULTS = { spans: [FIRST], last: "1:5", nodes: 5, prefix: "/n", epoch: 1, digests: true, reached: "" };
type Server = Partial<typeof DEFAULTS & Record<"hasServed" | "isGivenUp" | "isForeign" | "isApache", boolean>>;

function treeOf(server: Server) {
  const { nodes, prefix, last } = { ...DEFAULTS, ...server };
  return Object.assign(new History(1).fill(nodes, prefix).tree, { lastProcessedZxid: z(last) });
}

/** With `reached`, its files are damaged, and can be read up to that zxid. */
function ownHistory(server: Server): OwnHistory {
  const { spans, epoch, digests, reached, hasServed, isGivenUp, isForeign } = { ...DEFAULTS, ...server };
  const tree = reached ? Object.assign(new History().tree, { lastProcessedZxid: -1 }) : treeOf(server);
  return new OwnHistory({
    epochs: { current: epoch },
    lineage: Object.defineProperty(lineageWith({ spans, isGivenUp }), "hasServed", { value: hasServed }),
    state: { tree, bugs: NO_BUGS, config: { digestEnabled: digests } },
    repair: { remains: reached ? { reached: z(reached), oldestNode: oldestNode(treeOf(server)) } : undefined },
    isOfOtherEnsemble: ({ id }: { id: number }) => id !== (isForeign ? 2 : 1),
  } as never);
}

const spansOf = ({ isApache, spans = [FIRST] }: Server) => (isApache ? undefined : spans);
const originOf = ({ isApache }: Server) => (isApache ? undefined : ({ id: 1 } as never));
function keptBySnap(own: OwnHistory, leader: Server): string {
  const tree = treeOf(leader);
  const kept = own.keeping(spansOf(leader), tree.lastProcessedZxid, originOf(leader))(tree) ?? "nothing";
  return typeof kept === "string" ? kept : `after ${show(kept.zxid)}`;
}

const APACHE = { isApache: true };
const UPGRADED = { spans: [] };
const EMPTY = { spans: [], last: "0:0", nodes: 0, digests: false };
const STANDALONE = { spans: [], last: "0:5" };
const IN_TWO = { spans: then(2, "1:3"), last: "2:2" };

test.each<[string, Server, Server, string, string]>([
  ["has its history", { digests: false }, {}, "proven DIFF", "nothing"],
  ["has dropped its last txns", {}, IN_TWO, "proven TRUNC", "after 1:3"],
  ["has dropped its last epoch", IN_TWO, { spans: [...IN_TWO.spans, span(3, "1:3")] }, "proven TRUNC", "after 2:0"],
  ["has dropped txns from before an upgrade", UPGRADED, { ...IN_TWO, spans: [span(2, "1:3")] }, "TRUNC", "after 1:5"],
  ["has dropped a standalone server's txns", STANDALONE, { spans: [span(1, "0:3")] }, "SNAP", "aside"],
  ["has accepted the loss of its last txns", {}, { spans: then(10_002, "1:3") }, "SNAP", "aside"],
  ["has another writer for its epoch", {}, { spans: [span(1, "0:0", 9)] }, "SNAP", "aside"],
  ["has a writer for its unrecorded epoch", UPGRADED, {}, "SNAP", "after 1:5"],
  ["has no writer either", UPGRADED, UPGRADED, "DIFF", "after 1:5"],
  ["has no writer and no digests", { ...UPGRADED, digests: false, hasServed: true }, UPGRADED, "SNAP", "after 1:5"],
  ["replaces a history that was given up", { isGivenUp: true }, {}, "proven DIFF", "aside"],
  ["is Apache's", {}, APACHE, "DIFF", "after 1:5"],
  ["is Apache's, without digests", { digests: false }, APACHE, "SNAP", "after 1:5"],
  ["is Apache's, and followed before", { digests: false, hasServed: true }, APACHE, "DIFF", "after 1:5"],
  ["is Apache's, and the txns a standalone server's", STANDALONE, APACHE, "SNAP", "after 0:0"],
  ["lacks only an epoch without txns", { last: "2:0" }, APACHE, "DIFF", "after 1:5"],
  ["finds it empty", EMPTY, {}, "proven DIFF", "nothing"],
  ["finds it empty, but of another ensemble", { ...EMPTY, isForeign: true }, {}, "proven DIFF", "aside"],
  ["finds it with nodes and no txn", { ...EMPTY, nodes: 1, prefix: "/seed" }, {}, "proven DIFF", "aside"],
  ["finds it with txns and no node", { nodes: 0 }, APACHE, "DIFF", "after 1:5"],
  ["finds it with foreign txns and no node", { ...UPGRADED, nodes: 0, isForeign: true }, UPGRADED, "DIFF", "aside"],
])("the sync that a learner accepts, and the files that a SNAP keeps, if the leader %s", (_, mine, leader, ...want) => {
  const [own, theirs] = [ownHistory(mine), spansOf(leader)];
  const accepts = (cut?: Zxid): boolean => own.whyNotContinued(theirs, cut) === undefined;
  const sync = accepts() ? "DIFF" : accepts(z("1:3")) ? "TRUNC" : "SNAP";
  expect([own.isProven(theirs) ? `proven ${sync}` : sync, keptBySnap(own, leader)]).toEqual(want);
});

const LOSS = { spans: then(10_002), epoch: 10_002 };

test.each<[string, Server, Server, string]>([
  ["continues their epoch", { spans: then(2), epoch: 2, reached: "2:1" }, { spans: then(2) }, "nothing"],
  ["lacks their epoch that was never established", { spans: then(2), epoch: 2 }, { spans: then(3) }, "nothing"],
  ["lacks an epoch that they reach", { spans: then(2), epoch: 2, reached: "2:1" }, { spans: then(3) }, "aside"],
  ["has another writer for their last epoch", { spans: then(2), epoch: 2 }, { spans: then(2, "1:5", 9) }, "aside"],
  ["has used the epoch of their accepted loss", LOSS, { spans: then(10_002, "1:5", 9) }, "aside"],
  ["has accepted a loss after theirs", LOSS, { spans: then(10_003) }, "aside"],
  ["has accepted a loss in their last epoch", { epoch: 0 }, { spans: then(10_002) }, "aside"],
  ["is of another ensemble", { isForeign: true }, {}, "aside"],
  ["keeps no lineage, and has their oldest node", {}, APACHE, "nothing"],
  ["has a lineage that they lack, and their oldest node", UPGRADED, {}, "nothing"],
  ["has dropped some of their txns", UPGRADED, { spans: then(2, "1:3") }, "aside"],
  ["is behind them", {}, { ...APACHE, last: "1:3" }, "aside"],
  ["lacks their oldest node", {}, { ...APACHE, prefix: "/other" }, "aside"],
  ["cannot be compared with them", { nodes: 0 }, APACHE, "aside"],
])("the damaged files that a repair keeps for the operator if the leader %s", (_, mine, leader, kept) => {
  expect(keptBySnap(ownHistory({ reached: "1:5", ...mine }), leader)).toBe(kept);
});

test.each<[string, Server, string, boolean]>([
  ["that lacks its txns", { epoch: 3 }, "1:4", true],
  ["that lacks the txns of an interrupted DIFF", { last: "3:1" }, "1:5", true],
  ["that has its txns", { epoch: 3 }, "1:5", false],
  ["that replaces a history that was given up", { epoch: 3, isGivenUp: true }, "1:4", false],
])("whether a non-voter waits until a leader of an earlier epoch %s may be replaced", (_, mine, zxid, waits) => {
  const own = ownHistory(mine);
  const isDoubted = (now: number, epoch: number): boolean => own.whyDoubted(now, epoch, z(zxid), 100) !== undefined;
  expect([isDoubted(0, 1), isDoubted(90, 2), isDoubted(190, 2)]).toEqual([waits, waits, waits]);
  expect([isDoubted(191, 2), isDoubted(191, 3)]).toEqual([false, false]);
});
