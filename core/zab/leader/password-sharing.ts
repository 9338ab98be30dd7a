/** The leader's part in the session passwords: it learns what its learners can check, and sends them each new state. */
import type { Context, Millis } from "../../actor.ts";
import { encodeUtf8 } from "../../jute/utf8.ts";
import type { Writer } from "../../jute/writer.ts";
import { PacketType, writePacket, ZXID_NONE } from "../../protocol/quorum-packets.ts";
import type { Obstacle, Offer } from "../../session/password-state.ts";
import { formatState } from "../../session/password-state.ts";
import type { RoleHost } from "../role.ts";
import type { LearnerLink } from "./learner-link.ts";
import type { LearnerTable } from "./learner-table.ts";

/** Long enough for the other voters of an election to promise too. */
const OFFER_WAIT_TICKS = 2;

export class PasswordSharing {
  readonly #host: RoleHost;
  readonly #table: LearnerTable;
  /** When each server that is an obstacle, but no member, was last connected. */
  readonly #seenAt = new Map<number, Millis>();
  #hasChosen = false;
  #offersDueAt: Millis | undefined;

  constructor(host: RoleHost, table: LearnerTable) {
    this.#host = host;
    this.#table = table;
  }

  /** A quorum has promised, but its keys leave a doubt that another voter may settle. Ask at each promise and ping. */
  awaitsOffers(now: Millis): boolean {
    const { passwords, epochs, view, myId, ensemble, config } = this.#host;
    this.#offersDueAt ??= now + Math.min(OFFER_WAIT_TICKS, ensemble.initLimit / 4) * config.tickTime;
    const isMissing = (id: number): boolean => id !== myId && this.#table.withId(id)?.state !== "promised";
    return (
      now < this.#offersDueAt &&
      view.voters().some(isMissing) &&
      passwords.choice(epochs.current, this.#offers).isInDoubt
    );
  }

  /** A quorum has promised `epoch`. Calls `then` when the learners may be synchronized, which may be at once. */
  choose(cx: Context, epoch: number, then: (cx: Context) => void): void {
    const { passwords, epochs, lineage, view, state } = this.#host;
    // The members of a new or seeded ensemble are taken to run this release, until one is heard that does not.
    const isNew = epochs.current === 0 || epochs.current === lineage.seededEpoch;
    const leadership = {
      epoch,
      currentEpoch: epochs.current,
      offers: this.#offers,
      heard: this.#connected
        .filter((link) => view.has(link.id) || obstacleOf(link) === undefined)
        .map((link) => [link.id, obstacleOf(link)] as const),
      earlierMembers: isNew ? [] : view.members(),
      hasSessions: state.sessions.size > 0,
    };
    passwords.lead(cx, leadership, then);
  }

  /** The state is chosen, and no learner has been sent it yet. */
  begin(cx: Context): void {
    this.#hasChosen = true;
    for (const link of this.#connected) this.onAnnounced(cx, link);
  }

  /**
   * A member's obstacle counts at once, before that server can refuse a client's password. Any other caller has to be
   * synchronized first, so that a stray connection causes no election.
   */
  onAnnounced(cx: Context, link: LearnerLink): void {
    const obstacle = obstacleOf(link);
    if (this.#hasChosen && obstacle !== undefined && this.#host.view.has(link.id)) this.#hear(cx, link.id, obstacle);
  }

  /** An obstacle ends only now, so that the next election does not interrupt that learner's synchronization. */
  onAdopted(cx: Context, link: LearnerLink): void {
    this.#hear(cx, link.id, obstacleOf(link));
  }

  /** For an established leader. `confirmedAt` is when it last heard a quorum. */
  onTick(cx: Context, confirmedAt: Millis): void {
    const { passwords, view, ensemble, config } = this.#host;
    if (passwords.isWaiting && passwords.onTick(cx, confirmedAt)) this.#broadcast(cx);
    // A server that was removed serves clients until it is stopped.
    for (const id of passwords.state!.obstacles.keys()) {
      if (view.has(id) || this.#table.withId(id) !== undefined || !this.#seenAt.has(id)) this.#seenAt.set(id, cx.now);
      else if (cx.now - this.#seenAt.get(id)! > ensemble.initLimit * config.tickTime) this.#hear(cx, id, undefined);
    }
  }

  /** Adds the state to the packets for `link`, if it understands that. */
  write(w: Writer, link: LearnerLink): void {
    if (link.passwords === undefined) return;
    writePacket(w, PacketType.passwords, ZXID_NONE, encodeUtf8(formatState(this.#host.passwords.state!)));
  }

  get #connected(): LearnerLink[] {
    return this.#table.links.filter(({ id, state }) => id >= 0 && state !== "closed");
  }

  get #offers(): Offer[] {
    return this.#connected.flatMap(({ offer }) => offer ?? []);
  }

  #hear(cx: Context, id: number, obstacle: Obstacle | undefined): void {
    if (this.#host.passwords.hear(cx, id, obstacle)) this.#broadcast(cx);
  }

  #broadcast(cx: Context): void {
    for (const link of this.#table.links) {
      if (!link.isLive || link.passwords === undefined) continue;
      const w = this.#table.packet();
      this.write(w, link);
      this.#table.send(cx, link, w);
    }
  }
}

function obstacleOf({ passwords }: LearnerLink): Obstacle | undefined {
  return passwords === undefined ? "release" : passwords === "public" ? "setting" : undefined;
}
