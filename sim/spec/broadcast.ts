/** Phase 3, broadcast, with reconfiguration (Shraer et al., ATC 2012). An observer's INFORM is a proposal and a commit. */
import { expects, needs } from "./action.ts";
import { configIn, contains, epochOf, isCommitted, isQuorum, previous, votesIn, zxidOf } from "./histories.ts";
import type { Config, LeaderAction, LinkAction, ServerAction, Zxid } from "./state.ts";
import { hasSent } from "./state.ts";

type Members = Omit<Config, "version" | "base">;

/** The part of Propose for a reconfig txn, which has `members`. A run takes it when the txn's bytes first appear. */
export const reconfigure: LeaderAction<{ zxid: Zxid; members?: Members | undefined }> = {
  name: "Reconfigure",
  guards: [
    needs("Z1", "a reconfiguration waits until the previous one is committed",
      ({ term, zxid, members }, state) =>
        members === undefined || isCommitted(state, configIn(state, zxid, term.config))),
  ],
  effect({ term, zxid, members }, state) {
    if (members) state.configs.push({ ...members, version: zxid, base: configIn(state, zxid, term.config) });
  },
};

/** The leader appends a txn to its history. */
export const propose: typeof reconfigure = {
  name: "Propose",
  guards: [
    expects("I1", "only an established leader proposes",
      ({ server, term }) => server.term === term && term.phase === "broadcast"),
    expects("I1", "a leader proposes in its own epoch", ({ term, zxid }) => epochOf(zxid) === term.epoch),
    expects("D5", "zxids are consecutive",
      ({ term, zxid }, { firstCounter }) =>
        zxid - 1 === (term.first > 0 ? term.history : zxidOf(term.epoch, term.currentEpoch > 0 ? 0 : firstCounter))),
    ...reconfigure.guards,
  ],
  effect(args, state) {
    const { server, term, zxid } = args;
    reconfigure.effect!(args, state);
    term.first ||= zxid;
    term.history = server.history = zxid;
  },
};

export const sendProposal: LinkAction<{ zxid: Zxid }> = {
  name: "SendProposal",
  guards: [
    expects("A3", "proposals follow DIFF, TRUNC or SNAP", ({ link }) => hasSent(link, "SYNC")),
    expects("A3", "the txn is in the leader's history",
      ({ link, zxid }, state) => contains(state, link.term.history, zxid)),
    expects("A3", "the txn follows the last one that the learner has or was sent",
      ({ link, zxid }, state) => previous(state, zxid) === link.proposed),
  ],
  effect: ({ link, zxid }) => void (link.proposed = zxid),
};

/** The learner appends a txn to its history. */
export const accept: LinkAction<{ zxid: Zxid }> = {
  name: "Accept",
  guards: [
    expects("Z1", "the leader has sent the txn", ({ link, zxid }, state) => contains(state, link.proposed, zxid)),
    expects("Z1", "the learner has carried out TRUNC or SNAP", ({ link }) => link.install === undefined),
    needs("I6", "the txn follows the learner's last one",
      ({ link, zxid }, state) => previous(state, zxid) === link.learner.history),
  ],
  effect: ({ link, zxid }) => void (link.learner.history = zxid),
};

export const ack: LinkAction<{ zxid: Zxid }> = {
  name: "Ack",
  guards: [
    needs("D2", "ACKs of txns follow ACK-LD", ({ link }) => hasSent(link, "ACK-LD")),
    needs("D2", "the txn is durable", ({ link, zxid }, state) => contains(state, link.learner.durable, zxid)),
    expects("D2", "a voter acknowledges no txn of an epoch before its acceptedEpoch",
      ({ link: { learner, term }, zxid }, state) =>
        learner.acceptedEpoch === term.epoch || !votesIn(state, configIn(state, zxid, term.config), learner)),
  ],
  effect: ({ link: { learner, term }, zxid }) => void term.acks.set(learner.name, zxid),
};

/** The leader's own acknowledgement is that the txn is durable in its log. */
export const commit: LeaderAction<{ zxid: Zxid }> = {
  name: "Commit",
  guards: [
    expects("Q1", "the leader has not left its role", ({ server, term }) => server.term === term),
    expects("Q1", "the leader commits its next proposal",
      ({ term, zxid }, state) => zxid <= term.history && previous(state, zxid) === term.committed),
    needs("Q1", "a quorum has acknowledged the txn", ({ server, term, zxid }, state) => {
      const servers = new Set(server.durable >= zxid ? [server.name] : []);
      for (const [name, acknowledged] of term.acks) if (acknowledged >= zxid) servers.add(name);
      return isQuorum(state, configIn(state, zxid, term.config), servers);
    }),
  ],
  effect({ term, zxid }, state) {
    term.committed = zxid;
    const config = configIn(state, zxid, term.config);
    if (config.version > state.config.version) state.config = config;
  },
};

/** `activates`: it is a COMMITANDACTIVATE. */
export const sendCommit: LinkAction<{ zxid: Zxid; activates: boolean }> = {
  name: "SendCommit",
  guards: [
    needs("Q1", "the leader has committed the txn",
      ({ link, zxid }, state) => contains(state, link.term.committed, zxid)),
    expects("A3", "commits follow their proposals, in order",
      ({ link, zxid }, state) => zxid <= link.proposed && previous(state, zxid) === link.committed),
    expects("Z1", "after NEWLEADER, a commit activates if and only if it is a reconfiguration's",
      ({ link, zxid, activates }, { configs }) =>
        activates === (hasSent(link, "NEWLEADER") && configs.some(({ version }) => version === zxid))),
  ],
  effect: ({ link, zxid }) => void (link.committed = zxid),
};

/** A learner applies a txn to its tree. */
export const deliver: LinkAction<{ zxid: Zxid }> = {
  name: "Deliver",
  guards: [
    expects("Q1", "the learner has not left its role", ({ link }) => !link.learner.isLooking),
    expects("Q1", "the leader has sent the txn's COMMIT",
      ({ link, zxid }, state) => contains(state, link.committed, zxid)),
  ],
};

/** A server serves clients from the tree of `history`. */
export const serve: ServerAction<{ history: Zxid }> = {
  name: "Serve",
  guards: [
    needs("I9", "a leader is established, and a learner has COMMIT-LD",
      ({ server: { term, link } }) => term?.phase === "broadcast" || link?.last === "COMMIT-LD"),
    needs("I9", "the server has applied the history that it was synchronized with",
      ({ server: { term, link }, history }, state) => contains(state, history, term?.initial ?? link?.required ?? 0)),
    needs("Q1", "the server has applied only committed txns",
      ({ server: { term, link }, history }, state) => contains(state, (term ?? link)?.committed ?? 0, history)),
  ],
  effect: ({ server, history }) => void (server.served = history),
};

/** A server begins to use a configuration. `applied`: its last txn, if it is serving clients (ZOOKEEPER-2212). */
export const activate: ServerAction<{ config: Config; applied: Zxid | undefined; mayBeOlder?: boolean }> = {
  name: "Activate",
  guards: [
    expects("Q1", "the configuration is committed", ({ config }, state) => isCommitted(state, config)),
    expects("Z1", "a running server returns to no older configuration",
      ({ server, config, mayBeOlder }) => mayBeOlder === true || config.version >= server.config.version),
    expects("Q1", "a serving server has applied the configuration's txn",
      ({ config, applied = Infinity }) => applied >= config.version),
  ],
  effect: ({ server, config }) => void (server.config = config),
};

/** A learner sends a request of its own, or of a client. */
export const forward: LinkAction<{ isSync: boolean }> = {
  name: "Forward",
  guards: [expects("I9", "a learner forwards requests only after COMMIT-LD", ({ link }) => link.last === "COMMIT-LD")],
  effect: ({ link, isSync }) => void (isSync && link.syncs.push(link.term.history)),
};

export const answerSync: LinkAction = {
  name: "AnswerSync",
  guards: [
    expects("Z1", "SYNC answers a request, after the commits of all earlier proposals",
      ({ link }) => link.committed >= (link.syncs[0] ?? Infinity)),
  ],
  effect: ({ link }) => void link.syncs.shift(),
};
