/** Phase 1, discovery: a prospective leader gets a quorum's promise for a new epoch, and selects the initial history. */
import { expects, needs, needsQuorum } from "./action.ts";
import { mayJoin } from "./election.ts";
import { configIn, configKnownTo, contains, deciding, isMoreRecent, isQuorum, votesIn, zxidOf } from "./histories.ts";
import type { Config, LeaderAction, Link, LinkAction, Server, ServerAction, State, Term, Zxid } from "./state.ts";

/** `config` is the newest configuration that the server knows, committed or not. */
export const lead: ServerAction<{ config: Config }> = {
  name: "Lead",
  guards: [
    expects("Z1", "a server leads only if it was elected or designated", ({ server }) => mayJoin(server, server.name)),
    needs("R1", "a damaged server does not lead", ({ server }) => !server.isDamaged),
  ],
  effect({ server, config }) {
    [server.term, server.link] = [termOf(server, config), undefined];
    [server.isLooking, server.elected, server.designated] = [false, server.name, ""];
  },
};

/** A learner connects to `leader`, and sends its acceptedEpoch. */
export const cepoch: ServerAction<{ leader: Server; acceptedEpoch: number; isLogless: boolean }> = {
  name: "CEpoch",
  guards: [
    expects("Z1", "a learner connects to an elected or designated leader",
      ({ server, leader }) => !server.isLooking && mayJoin(server, leader.name)),
    needs("D3", "CEPOCH has the durable acceptedEpoch", (args) => args.acceptedEpoch === args.server.acceptedEpoch),
  ],
  effect({ server, leader, acceptedEpoch, isLogless }, state) {
    const { heardEpochs } = leader;
    heardEpochs.set(server.name, Math.min(acceptedEpoch, heardEpochs.get(server.name) ?? Infinity));
    const nothingSent = { reported: undefined, install: undefined, required: 0, proposed: 0, committed: 0, syncs: [] };
    const term = termOf(leader, state.config);
    server.link = { learner: server, isLogless, acceptedEpoch, term, last: "CEPOCH", ...nothingSent };
    [server.term, server.isLooking, server.elected, server.designated] = [undefined, false, leader.name, ""];
  },
};

/** The choice is the leader's own promise. */
export const chooseEpoch: LeaderAction<{ epoch: number }> = {
  name: "ChooseEpoch",
  guards: [
    needs("Z1", "a term has one epoch", ({ term }) => term.epoch === 0),
    needs("D3", "the new epoch is later than any that the leader accepted before",
      ({ term, epoch }) => epoch > term.acceptedEpoch),
    needs("D3", "the new epoch is the leader's durable acceptedEpoch",
      ({ server, epoch }) => server.acceptedEpoch >= epoch),
    expects("Z1", "a quorum has sent CEPOCH with an earlier epoch", ({ server, term, epoch }, state) => {
      const earlier = [...server.heardEpochs].flatMap(([name, accepted]) => (accepted < epoch ? [name] : []));
      return isQuorum(state, term.config, new Set([server.name, ...earlier]));
    }),
  ],
  effect({ server, term, epoch }) {
    term.epoch = epoch;
    term.promises.set(server.name, false);
    server.heardEpochs.clear();
  },
};

/** The learner may now be told to truncate what it acknowledged on an earlier link, so those ACKs stop counting. */
export const newEpoch: LinkAction<{ term: Term; epoch: number }> = {
  name: "NewEpoch",
  guards: [
    expects("Z1", "NEWEPOCH answers CEPOCH", ({ link }) => link.last === "CEPOCH"),
    expects("Z1", "NEWEPOCH has the chosen epoch", ({ term, epoch }) => epoch > 0 && epoch === term.epoch),
  ],
  effect({ link, term }) {
    [link.term, link.last] = [term, "NEWEPOCH"];
    term.acks.delete(link.learner.name);
  },
};

/** It is a promise only with both values. A learner that had accepted the epoch before leaves `currentEpoch` out. */
export const ackE: LinkAction<{ currentEpoch: number | undefined; history: Zxid | undefined }> = {
  name: "AckE",
  guards: [
    expects("Z1", "ACK-E answers NEWEPOCH", ({ link }) => link.last === "NEWEPOCH"),
    needs("D3", "the learner has durably accepted the epoch",
      ({ link }) => link.learner.acceptedEpoch >= link.term.epoch),
    needs("D3", "a voter follows no epoch before its acceptedEpoch",
      ({ link }, state) => link.learner.acceptedEpoch <= link.term.epoch || isNonVoter(link, state)),
    needs("Z1", "a server promises an epoch only once",
      ({ link, currentEpoch }) => currentEpoch === undefined || link.acceptedEpoch < link.term.epoch),
    needs("R1", "a damaged server reports no history",
      ({ link, history }) => history === undefined || !link.learner.isDamaged),
    needs("Z1", "ACK-E has the learner's currentEpoch",
      ({ link, currentEpoch }) => currentEpoch === undefined || currentEpoch === link.learner.currentEpoch),
    // An observer without a log may have dropped its tree for a SNAP that failed, and read its disk again.
    needs("Z1", "ACK-E has the learner's last txn",
      ({ link: { learner, isLogless }, history }, state) =>
        history === undefined ||
        history === learner.history ||
        (isLogless && history >= learner.durable && contains(state, learner.history, history))),
  ],
  effect({ link, currentEpoch, history }, state) {
    const { term } = link;
    [link.reported, link.last] = [history, "ACK-E"];
    if (link.isLogless && history !== undefined) link.learner.history = history;
    if (currentEpoch === undefined || history === undefined || term.phase !== "discovery") return;
    term.promises.set(link.learner.name, isMoreRecent(state, [currentEpoch, history], [term.currentEpoch, term.base]));
  },
};

/** The initial history is the leader's own. A restore adds one txn to it, which replaces the tree with a backup. */
export const select: LeaderAction<{ restores: boolean }> = {
  name: "Select",
  guards: [
    needs("Z1", "a leader with an epoch selects one history",
      ({ term }) => term.epoch > 0 && term.phase === "discovery"),
    needs("Q2", "the leader uses the newest configuration that it has",
      ({ server, term }, state) => term.config.version >= configKnownTo(state, server).version),
    needsQuorum("a quorum has promised the epoch",
      ({ term }, state) => isQuorum(state, term.config, new Set(term.promises.keys()))),
    needs("Q2", "every quorum has a server that has promised, and is not ahead of the leader",
      ({ term }, state) =>
        deciding(state, term.config).every(
          (config) => !config.isQuorum(new Set(config.voters.filter((name) => term.promises.get(name) !== false))),
        )),
    expects("Q2", "no other leader has used the epoch", ({ term }, { epochs }) => !epochs.has(term.epoch)),
  ],
  effect({ server, term, restores }, { epochs }) {
    if (restores) term.first = term.history = server.history = zxidOf(term.epoch, 1);
    term.initial = term.committed = term.history;
    term.phase = "synchronization";
    if (!epochs.has(term.epoch)) epochs.set(term.epoch, term);
  },
};

/** No quorum relies on such a learner's promise, whether its own configuration is the newer one or the leader's. */
function isNonVoter({ learner, term }: Link, state: State): boolean {
  const [own, leaders] = [configKnownTo(state, learner), configIn(state, term.committed, term.config)];
  const [hasOwnVote, hasLeadersVote] = [votesIn(state, own, learner), votesIn(state, leaders, learner)];
  return own.version <= leaders.version ? !hasOwnVote || !hasLeadersVote : !hasOwnVote && !hasLeadersVote;
}

function termOf({ name, acceptedEpoch, currentEpoch, history }: Server, config: Config): Term {
  const began = { leader: name, acceptedEpoch, currentEpoch, base: history, config };
  const histories = { first: 0, initial: history, history, committed: history };
  const heard = { promises: new Map(), acks: new Map(), requests: 0, confirmations: new Map() };
  return { ...began, epoch: 0, phase: "discovery", ...histories, ...heard };
}
