/**
 * Whom a server would rather not vote for. In Java the best vote wins, also when nobody can follow the server that it is for:
 * it is elected again for as long as its trouble lasts. Here one counts less than all others once it was followed in vain, or
 * once too many refuse it. Votes stay as they are on the wire; vote.ts has the order that everybody goes by.
 */
import type { QuorumView } from "../quorum/view.ts";
import type { ElectionHost } from "./election.ts";
import type { Links } from "./links.ts";
import type { Vote } from "./vote.ts";
import { hasAll, isBetter } from "./vote.ts";

const TOLERANCE_MIN = 1;
const NOBODY: ReadonlySet<number> = new Set();

export class Doubts {
  readonly #host: ElectionHost;
  readonly #links: Links;
  /** Whom it has followed in vain more often than this is worse than anybody else. */
  #tolerance = TOLERANCE_MIN;
  /** Whom too many of those who look for a leader would not follow. */
  #refused: ReadonlySet<number> = NOBODY;

  constructor(host: ElectionHost, links: Links) {
    this.#host = host;
    this.#links = links;
  }

  /** A round begins. */
  reset(): void {
    this.#tolerance = TOLERANCE_MIN;
    this.#refused = NOBODY;
  }

  /**
   * Who leads in vain is worse than anybody else, whatever it has: what is committed others have as well. But a server could not
   * follow one that lacks what it has itself, by its vote `own`.
   */
  isBetter(vote: Vote, than: Vote, own: Vote): boolean {
    const { view } = this.#host;
    const isVain = this.isVain(vote.leader);
    if (isVain === this.isVain(than.leader)) return isBetter(view, vote, than);
    return !isVain && view.weightOf(vote.leader) > 0 && hasAll(vote, own);
  }

  /**
   * As far as this server knows nobody can follow it, and those who can be reached are a quorum without it. Of one that it cannot
   * reach itself, and knows from others only, one failure is enough.
   */
  isVain(id: number): boolean {
    const { view } = this.#host;
    if (this.#refused.has(id)) return true;
    const tolerated = this.#links.isDown(id) ? 0 : this.#tolerance;
    if (this.#host.failedAttempts(id) <= tolerated) return false;
    return view.containsQuorum(view.voters().filter((other) => other !== id && !this.#links.isDown(other)));
  }

  /**
   * A quorum looks for a leader with these `votes`, and cannot agree: whom too many refuse does not stand for now. Returns whom to
   * vote for then. If that is as before, those who failed least are forgiven first, and in the end the order that all go by
   * decides. `isSettled`: who has a role, and may be back.
   */
  reconcile(votes: ReadonlyMap<number, Vote>, isSettled: (id: number) => boolean, own: Vote, present: Vote): Vote {
    const { view, myId } = this.#host;
    const isHeard = (id: number): boolean => id === myId || votes.has(id) || isSettled(id);
    const there = view.voters().filter((id) => isHeard(id) && !this.#links.isDown(id));
    this.#refused = refusedBy(view, there, votes, myId);
    let best = own;
    for (const vote of votes.values()) if (this.isBetter(vote, best, own)) best = vote;
    if (best.leader === present.leader) this.#tolerance *= 2;
    return best;
  }
}

/**
 * Whom no quorum of `there` would follow. Who votes for somebody worse, having been told of a better one, refuses that one; who
 * votes for itself, and is refused, does not hear the others well enough to follow anybody. Whoever has cast no vote may still
 * agree, as `myId` may. Nobody, if that were all who stand.
 */
function refusedBy(
  view: QuorumView,
  there: readonly number[],
  votes: ReadonlyMap<number, Vote>,
  myId: number,
): ReadonlySet<number> {
  const refused = new Set<number>();
  const order = (one: Vote, other: Vote): number =>
    Number(isBetter(view, other, one)) - Number(isBetter(view, one, other));
  const standing = [...votes.values()].sort(order);
  for (const vote of standing) {
    const mayFollow = (id: number): boolean => {
      const cast = votes.get(id);
      if (cast === undefined || id === myId || cast.leader === vote.leader) return true;
      return !isBetter(view, vote, cast) && !(cast.leader === id && refused.has(id));
    };
    if (!view.containsQuorum(there.filter(mayFollow))) refused.add(vote.leader);
  }
  return standing.every(({ leader }) => refused.has(leader)) ? NOBODY : refused;
}
