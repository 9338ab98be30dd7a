/**
 * The rounds of pings with which a leader finds out that a quorum still follows it. Rounds are numbered from 1, and one
 * is open at a time. Its pings carry a token, so that a late answer to an earlier ping does not count.
 */
import type { Context } from "../../actor.ts";
import type { Zxid } from "../../base/zxid.ts";
import { PacketType, tokenOfRound } from "../../protocol/quorum-packets.ts";
import type { AckSet } from "../../quorum/ack-set.ts";
import type { QuorumView } from "../../quorum/view.ts";
import type { Audit } from "../../verify.ts";
import type { LearnerLink } from "./learner-link.ts";
import type { LearnerTable } from "./learner-table.ts";

export class PingRounds {
  readonly #view: QuorumView;
  readonly #table: LearnerTable;
  #begun = 0;
  #completed = 0;
  /** The servers that have answered the open round. Undefined if no round is open. */
  #answers: AckSet | undefined;

  constructor(view: QuorumView, table: LearnerTable) {
    this.#view = view;
    this.#table = table;
  }

  /** The first round whose pings are sent from now on. */
  get next(): number {
    return this.#begun + 1;
  }
  /** The last round that a quorum has answered. */
  get completed(): number {
    return this.#completed;
  }
  get isOpen(): boolean {
    return this.#answers !== undefined;
  }

  /** The round is complete at once if the leader alone is a quorum. */
  begin(cx: Context): void {
    this.#begun++;
    this.#answers = this.#view.ackSet();
    this.#count(this.#view.myId);
    for (const link of this.#table.links) this.ask(cx, link);
  }

  /** Sends the open round's ping. A follower answers none before UPTODATE, so call this again then. */
  ask(cx: Context, link: LearnerLink): void {
    if (!this.isOpen || link.state !== "synced" || link.observer) return;
    this.#table.sendPacket(cx, link, PacketType.ping, tokenOfRound(this.#begun));
  }

  onAnswer(link: LearnerLink, token: Zxid): void {
    if (!link.observer && token === tokenOfRound(this.#begun)) this.#count(link.id);
  }

  #count(id: number): void {
    if (this.#answers === undefined) return;
    this.#answers.add(id);
    if (!this.#answers.complete) return;
    this.#answers = undefined;
    this.#completed = this.#begun;
  }

  /** As with ACKs, only connected servers count. */
  withdraw(id: number): void {
    this.#answers?.remove(id);
  }

  /** Gives up the open round, because it may need servers that the new configuration has removed. */
  viewActivated(): void {
    this.#answers = undefined;
  }

  verify(audit: Audit, connected: readonly number[]): void {
    audit.holds(this.#completed <= this.#begun, "a round of pings begins before it is complete");
    if (this.#answers === undefined) return;
    this.#answers.verify(audit);
    audit.holds(!this.#answers.complete && this.#completed < this.#begun, "an open round of pings lacks a quorum");
    audit.holds(
      this.#answers.ids().every((id) => connected.includes(id)),
      "only connected servers count in a round of pings",
    );
  }
}
