/** Phase 0, the election. It only names a prospective leader, so no guarantee depends on these guards. */
import { expects } from "./action.ts";
import { configIn, isMoreRecent } from "./histories.ts";
import type { Config, LinkAction, Server, ServerAction, Zxid } from "./state.ts";
import { newProcess } from "./state.ts";

/** A server leaves its role. Only an established leader may lead again without an election, for a restore. */
export const look: ServerAction = {
  name: "Look",
  guards: [],
  effect({ server }) {
    if (server.term !== undefined && server.term.phase !== "broadcast") server.elected = "";
    [server.isLooking, server.term] = [true, undefined];
  },
};

/** A process ends, and with it all messages that were sent to it. */
export const stop: ServerAction = {
  name: "Stop",
  guards: [],
  effect: ({ server }) => void Object.assign(server, newProcess()),
};

/**
 * A LOOKING notification. `currentEpoch` and `history` are the candidate's. `zxid` is the message's name for that history,
 * which a server repeats even if it does not know the epoch.
 */
export const vote: ServerAction<{ to: Server; candidate: string; round: number; currentEpoch: number; history: Zxid; zxid?: Zxid }> = {
  name: "Vote",
  guards: [
    expects("R1", "a damaged server votes for no candidate", ({ server }) => !server.isDamaged),
    expects("Z1", "a server with a role casts no vote", ({ server }) => server.isLooking),
    expects("Z1", "the rounds of an election never decrease", ({ server, round }) => round >= server.round),
    expects("Z1", "a vote states the voter's own currentEpoch and history, or repeats one that was sent to it",
      ({ server, candidate, currentEpoch, history, zxid = history }) =>
        (candidate === server.name && currentEpoch === server.currentEpoch && history === server.history) ||
        server.candidacies.has(`${candidate} ${currentEpoch} ${zxid}`)),
    expects("Z1", "a server votes for no other server of weight 0",
      ({ server, candidate }) => candidate === server.name || server.config.weightless?.includes(candidate) !== true),
    expects("Z1", "a server that has always been a voter votes for no history older than its own",
      ({ server, currentEpoch, history }, state) =>
        !isMoreRecent(state, [server.currentEpoch, server.history], [currentEpoch, history]) ||
        state.configs.some(({ voters }) => !voters.includes(server.name))),
  ],
  effect({ server, to, candidate, round, currentEpoch, history, zxid = history }) {
    to.candidacies.add(`${candidate} ${currentEpoch} ${zxid}`);
    const ballot = to.ballots.findLast((one) => one.candidate === candidate && one.round === round);
    if (ballot === undefined) to.ballots.push({ candidate, round, voters: new Set([to.name, server.name]) });
    else ballot.voters.add(server.name);
    server.round = round;
  },
};

/** A FOLLOWING, OBSERVING or LEADING notification. */
export const announce: ServerAction<{ to: Server; candidate: string }> = {
  name: "Announce",
  guards: [
    expects("Z1", "a server names the leader of its role, or the winner of its election",
      ({ server, candidate }) => server.isLooking ? hasWon(server, candidate) : mayJoin(server, candidate)),
  ],
  effect: ({ to, candidate }) => void to.announced.add(candidate),
};

/** A server ends its election. `newest` is the newest configuration that it knows, committed or not. */
export const elect: ServerAction<{ candidate: string; newest: Config }> = {
  name: "Elect",
  guards: [
    expects("Z1", "a quorum of the server's configurations has sent it votes of one round, or a server has announced the leader",
      ({ server, candidate, newest }) => hasWon(server, candidate, newest)),
  ],
  effect: ({ server, candidate }) => void ([server.elected, server.designated, server.round] = [candidate, "", 0]),
};

/**
 * A leader names its successor: with the commit of a reconfiguration, or for a restore. A learner that lags may be sent
 * the commit of the reconfiguration `zxid` after the leader has committed a later one, which then decides for the leader.
 */
export const designate: LinkAction<{ successor: string; zxid?: Zxid }> = {
  name: "Designate",
  guards: [
    expects("Z1", "a leader designates itself, or a voter of the committed configuration",
      ({ link, successor }, state) => successor === link.term.leader || state.config.voters.includes(successor)),
  ],
  effect({ link, successor, zxid = Infinity }, state) {
    const { leader, committed, config } = link.term;
    if (zxid >= configIn(state, committed, config).version) state.servers.get(leader)!.designated = successor;
    if (link.learner.link === link) link.learner.designated = successor;
  },
};

export function mayJoin({ elected, designated }: Server, leader: string): boolean {
  return leader === elected || leader === designated;
}

function hasWon({ name, announced, ballots, round, config }: Server, candidate: string, newest = config): boolean {
  const isQuorum = (voters: ReadonlySet<string>): boolean => config.isQuorum(voters) && newest.isQuorum(voters);
  if (announced.has(candidate) || (candidate === name && isQuorum(new Set([name])))) return true;
  return ballots.some((one) => one.candidate === candidate && one.round >= round && isQuorum(one.voters));
}
