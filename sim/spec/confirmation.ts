/**
 * Requests that the leader answers without a txn: a sync, and the revalidation of a session that it refuses. A deposed
 * leader lacks its successor's txns, so the answer needs a quorum that has followed the leader since the request.
 *
 * Suppose that a later epoch was established before the request. The first such epoch needed a quorum of this leader's
 * active configuration, because that leader had every reconfiguration that this one commits, and a pending one needs
 * both quorums. Any two quorums of a configuration share a voter, also with weights and groups. That voter has accepted
 * the later epoch, and confirms no earlier one. So if a quorum confirms the request, no later epoch was established
 * before it, and every txn that a client could know of is in this leader's history. Observers are in no quorum.
 */
import type { Action } from "./action.ts";
import { needs } from "./action.ts";
import { configIn } from "./histories.ts";
import type { LinkAction, State, Term } from "./state.ts";

/** A client sends such a request, which gets the term's next number. A run takes this when a learner forwards it. */
export const ask: Action<{ term: Term }, State> = {
  name: "Ask",
  guards: [],
  effect: ({ term }) => void term.requests++,
};

/**
 * A learner sends its leader a request, an ACK, or the answer to a ping. A server that has accepted a later epoch has a
 * link only as a non-voter. It leaves that link when it reads a proposal that gives it a vote, before any later message.
 */
export const confirm: LinkAction = {
  name: "Confirm",
  guards: [],
  effect: ({ link: { learner, term } }) => void term.confirmations.set(learner.name, term.requests),
};

/** The leader answers the request with this number. */
export const answer: Action<{ term: Term; request: number }, State> = {
  name: "Answer",
  guards: [
    needs("Z1", "a quorum has confirmed the leader since the request", ({ term, request }, state) => {
      const servers = new Set([term.leader]);
      for (const [name, confirmed] of term.confirmations) if (confirmed >= request) servers.add(name);
      return configIn(state, term.committed, term.config).isQuorum(servers);
    }),
  ],
};
