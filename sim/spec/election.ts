/** Phase 0, the election. It only names a prospective leader, so no guarantee depends on these guards. */
import { expects } from "./action.ts";
import { isMoreRecent } from "./histories.ts";
import type { LinkAction, ServerAction, Zxid } from "./state.ts";

interface Ballot {
  readonly candidate: string;
  readonly round: number;
}

/** A LOOKING notification. `currentEpoch` and `history` are the candidate's. */
export const vote: ServerAction<Ballot & { currentEpoch: number; history: Zxid }> = {
  name: "Vote",
  guards: [
    expects("R1", "a damaged server votes for no candidate", ({ server }) => !server.isDamaged),
    expects("Z1", "a vote states the voter's own currentEpoch and history, or repeats a candidate's vote",
      ({ server, candidate, currentEpoch, history }, { candidacies }) =>
        (candidate === server.name && currentEpoch === server.currentEpoch && history === server.history) ||
        candidacies.has(`${candidate} ${currentEpoch} ${history}`)),
    expects("Z1", "a server that has always been a voter votes for no history older than its own",
      ({ server, currentEpoch, history }, state) =>
        !isMoreRecent(state, [server.currentEpoch, server.history], [currentEpoch, history]) ||
        state.configs.some(({ voters }) => !voters.includes(server.name))),
  ],
  effect({ server, candidate, round, currentEpoch, history }, { votes, candidacies }) {
    candidacies.add(`${candidate} ${currentEpoch} ${history}`);
    const ballot = `${candidate} ${round}`;
    votes.set(ballot, (votes.get(ballot) ?? new Set<string>()).add(server.name));
  },
};

/** A FOLLOWING, OBSERVING or LEADING notification. */
export const announce: ServerAction<Ballot> = {
  name: "Announce",
  guards: [
    expects("Z1", "a quorum has voted for the leader in one round, or an earlier leader has designated it",
      ({ server, candidate, round }, { votes, results, designated, configs }) => {
        const ballot = `${candidate} ${round}`;
        if (results.has(ballot) || designated.has(candidate)) return true;
        return configs.some((config) => config.isQuorum(new Set(votes.get(ballot)).add(server.name)));
      }),
  ],
  effect: ({ candidate, round }, { results }) => void results.add(`${candidate} ${round}`),
};

/** A server ends its election. */
export const elect: ServerAction<Ballot> = {
  name: "Elect",
  guards: announce.guards,
  effect(args, state) {
    announce.effect!(args, state);
    args.server.elected = args.candidate;
  },
};

/** A leader names its successor: with the commit of a reconfiguration, or for a restore. */
export const designate: LinkAction<{ successor: string }> = {
  name: "Designate",
  guards: [
    expects("Z1", "a leader designates itself, or a voter of the committed configuration",
      ({ link, successor }, state) => successor === link.term.leader || state.config.voters.includes(successor)),
  ],
  effect: ({ successor }, { designated }) => void designated.add(successor),
};
