/**
 * A member that has lost its epoch files no longer knows its acceptedEpoch, which is its promise to refuse earlier
 * leaders. If it followed such a leader, that leader could commit writes which the later epoch then truncates. So
 * before it follows any leader, it accepts the highest epoch that the other voters have accepted.
 * docs/internals/recovery.md has the argument.
 */
import type { Millis } from "../../actor.ts";
import type { QuorumView } from "../../quorum/view.ts";
import type { Peer } from "./peers.ts";

export class LostPromises {
  /** The highest epoch that a voter has reported. */
  epoch = 0;
  /** By this time, every leader that got a promise from this member has reached its quorum or given up. */
  settledAt: Millis = Infinity;
  readonly #view: QuorumView;
  readonly #heard = new Set<number>();
  /** Voters that still have their epoch files, and reported their acceptedEpoch after {@link settledAt}. */
  readonly #witnesses = new Set<number>();

  constructor(view: QuorumView) {
    this.#view = view;
  }

  onHeard(now: Millis, peer: Peer): void {
    if (!this.#view.isVoter(peer.id)) return;
    this.epoch = Math.max(this.epoch, peer.acceptedEpoch);
    this.#heard.add(peer.id);
    if (now >= this.settledAt && (peer.kind === "apache" || peer.hasAdopted)) this.#witnesses.add(peer.id);
  }

  /** Whether {@link epoch} covers every lost promise: all voters have answered, or a witness in every quorum has. */
  get areCovered(): boolean {
    const view = this.#view;
    if (view.voters().every((id) => id === view.myId || this.#heard.has(id))) return true;
    return view
      .configs()
      .every((config) => !config.containsQuorum(config.voters.filter((id) => !this.#witnesses.has(id))));
  }
}
