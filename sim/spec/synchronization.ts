/**
 * Phase 2, synchronization. The paper's NEWLEADER carries the whole history. Here the leader first sends DIFF, TRUNC or
 * SNAP, and then the missing txns as proposals and commits (broadcast.ts).
 */
import type { Guard } from "./action.ts";
import { expects, needs, needsQuorum } from "./action.ts";
import { commonPrefix, contains, isQuorum, truncated, votesIn } from "./histories.ts";
import type { LeaderAction, Link, LinkAction, State, Zxid } from "./state.ts";
import { hasSent } from "./state.ts";

const BEGINS: readonly Guard<{ link: Link }, State>[] = [
  expects("Z1", "DIFF, TRUNC or SNAP answers ACK-E", ({ link }) => link.last === "ACK-E"),
  needs("Q2", "the leader has selected the initial history", ({ link }) => link.term.phase !== "discovery"),
];

function begin(link: Link, zxid: Zxid, how?: "TRUNC" | "SNAP"): void {
  [link.proposed, link.committed, link.required] = [zxid, zxid, link.term.committed];
  [link.install, link.last] = [how && { how, zxid }, "SYNC"];
}

export const diff: LinkAction = {
  name: "Diff",
  guards: [
    ...BEGINS,
    needs("Z1", "the learner's history is a prefix of the leader's committed one",
      ({ link }, state) => link.reported !== undefined && contains(state, link.term.committed, link.reported)),
  ],
  effect: ({ link }) => begin(link, link.reported ?? 0),
};

/** The learner may lack `zxid` itself. It then cannot append the next txn, and connects again. */
export const trunc: LinkAction<{ zxid: Zxid }> = {
  name: "Trunc",
  guards: [
    ...BEGINS,
    needs("Z1", "TRUNC names a committed txn", ({ link, zxid }, state) => contains(state, link.term.committed, zxid)),
    needs("D8", "TRUNC removes no txn of the leader's committed history",
      ({ link, zxid }, state) =>
        link.reported !== undefined && commonPrefix(state, link.reported, link.term.committed) <= zxid),
  ],
  effect: ({ link, zxid }) => begin(link, zxid, "TRUNC"),
};

export const snap: LinkAction<{ zxid: Zxid }> = {
  name: "Snap",
  guards: [
    ...BEGINS,
    needs("Z1", "SNAP has the leader's committed history", ({ link, zxid }) => zxid === link.term.committed),
  ],
  effect: ({ link, zxid }) => begin(link, zxid, "SNAP"),
};

/** A snapshot is fuzzy: it may show parts of the txns up to `zxid`, which were committed while it was sent. */
export const endSnap: LinkAction<{ zxid: Zxid }> = {
  name: "EndSnap",
  guards: [
    expects("Z1", "a snapshot ends with a committed txn that is not before its start",
      ({ link, zxid }, state) =>
        link.last === "SYNC" && zxid >= link.required && contains(state, link.term.committed, zxid)),
  ],
  effect: ({ link, zxid }) => void (link.required = zxid),
};

/** The learner carries out TRUNC or SNAP, in one atomic step on its disk. */
export const install: LinkAction<{ isDurable: boolean }> = {
  name: "Install",
  guards: [
    expects("D8", "a learner replaces its history only for a TRUNC or SNAP", ({ link }) => link.install !== undefined),
    needs("D2", "the truncation or the snapshot is durable before the learner goes on", (args) => args.isDurable),
  ],
  effect({ link, isDurable }, state) {
    const { learner, install: { how, zxid } = { how: "SNAP", zxid: 0 } } = link;
    learner.history = how === "SNAP" ? zxid : truncated(state, learner.history, zxid);
    learner.durable = !isDurable ? 0 : how === "SNAP" ? zxid : truncated(state, learner.durable, zxid);
    learner.isDamaged &&= how !== "SNAP";
    link.install = undefined;
  },
};

export const newLeader: LinkAction<{ epoch: number }> = {
  name: "NewLeader",
  guards: [
    expects("Z1", "NEWLEADER of this epoch follows DIFF, TRUNC or SNAP",
      ({ link, epoch }) => link.last === "SYNC" && epoch === link.term.epoch),
    expects("A3", "NEWLEADER follows all txns that were committed before the synchronization",
      ({ link }, state) => contains(state, link.committed, link.required)),
  ],
  effect: ({ link }) => void ([link.required, link.last] = [link.committed, "NEWLEADER"]),
};

/** A learner repeats it after COMMIT-LD. */
export const ackLd: LinkAction = {
  name: "AckLD",
  guards: [
    expects("Z1", "ACK-LD answers NEWLEADER", ({ link }) => hasSent(link, "NEWLEADER")),
    expects("D2", "the learner has carried out TRUNC or SNAP", ({ link }) => link.install === undefined),
    expects("D2", "the history that NEWLEADER covers is durable",
      ({ link }, state) =>
        contains(state, link.isLogless ? link.learner.history : link.learner.durable, link.required)),
    needs("D2", "the learner's currentEpoch is durable", ({ link }) => link.learner.currentEpoch >= link.term.epoch),
    expects("D2", "a voter helps to establish no epoch before its acceptedEpoch",
      ({ link: { learner, term } }, state) =>
        learner.acceptedEpoch === term.epoch || term.phase === "broadcast" || !votesIn(state, term.config, learner)),
  ],
  effect({ link }) {
    if (link.last !== "NEWLEADER") return;
    link.last = "ACK-LD";
    if (!link.isLogless) link.term.acks.set(link.learner.name, 0);
  },
};

/** Commits the initial history, and the configuration that the leader began with. */
export const establish: LeaderAction = {
  name: "Establish",
  guards: [
    expects("I2", "a leader is established once, after discovery",
      ({ server, term }) => server.term === term && term.phase === "synchronization"),
    needs("Q2", "the leader's currentEpoch is durable", ({ server, term }) => server.currentEpoch === term.epoch),
    needsQuorum("a quorum has acknowledged NEWLEADER",
      ({ term }, state) => isQuorum(state, term.config, new Set([term.leader, ...term.acks.keys()]))),
  ],
  effect({ term }, state) {
    term.phase = "broadcast";
    if (term.config.version > state.config.version) state.config = term.config;
  },
};

export const commitLd: LinkAction = {
  name: "CommitLD",
  guards: [
    expects("Z1", "COMMIT-LD answers ACK-LD", ({ link }) => link.last === "ACK-LD"),
    needs("Q2", "the leader is established", ({ link }) => link.term.phase === "broadcast"),
  ],
  effect: ({ link }) => void (link.last = "COMMIT-LD"),
};
