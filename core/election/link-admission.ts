/** Applies admission.ts to the connections of the election port (links.ts): it holds, answers, opens or refuses them. */
import type { Address, ConnId, Context } from "../actor.ts";
import type { Denial, Verdict } from "../protocol/admission-messages.ts";
import { ASKER, asKey, encodeVerdict, readVerdict } from "../protocol/admission-messages.ts";
import type { Greeting } from "../protocol/election-messages.ts";
import { addressesOf } from "./addresses.ts";
import type { Admission } from "./admission.ts";
import type { ElectionHost } from "./host.ts";
import type { Link, RemotePeer } from "./link.ts";
import { CALLBACK_WAIT, GREETINGS_MAX } from "./link.ts";

/** What links.ts does for this class. */
interface Owner {
  readonly conns: ReadonlyMap<ConnId, Link>;
  readonly peers: ReadonlyMap<number, RemotePeer>;
  /** Goes on with a connection that it has accepted. `rest` has followed the greeting. */
  accept(cx: Context, link: Link, greeting: Greeting, rest: Uint8Array): void;
  open(cx: Context, link: Link, peer: RemotePeer): void;
  drop(cx: Context, link: Link): void;
  markDown(cx: Context, peer: RemotePeer, cause: string): void;
  /** Sends this server's present notification for `id`, if it has one. */
  notify(cx: Context, link: Link, id: number): void;
  updateDeadline(): void;
}

export class LinkAdmission {
  readonly #host: ElectionHost;
  readonly #admission: Admission;
  readonly #links: Owner;

  constructor(host: ElectionHost, admission: Admission, links: Owner) {
    this.#host = host;
    this.#admission = admission;
    this.#links = links;
  }

  onQuestion(cx: Context, link: Link, asker: number, key: Address | undefined): void {
    const dialled = [...this.#links.conns.values()].flatMap(({ peer, to }) => (peer?.id === asker && to) || []);
    const verdict = this.#admission.verdictOn(cx, { id: asker, key }, dialled);
    // `vivarium doctor` asks without a key, for the configuration in the notification.
    this.#answer(cx, link, verdict, key === undefined ? ASKER + asker : undefined);
  }

  confirm(cx: Context, link: Link, greeting: Greeting & { readonly id: number }, rest: Uint8Array): void {
    const { id } = greeting;
    const key = asKey(greeting.addresses[0]);
    link.state = "confirming";
    link.until = Infinity;
    cx.pause(link.conn);
    // An election does not wait for a voter that is down.
    const known = this.#links.peers.get(id);
    if (known !== undefined) known.down = false;
    this.#admission.check(cx, { id, key }, this.#host.view.configs(), (then, outcome) => {
      if (link.state !== "confirming" || !this.#links.conns.has(link.conn)) return;
      then.resume(link.conn);
      if (outcome.cause === undefined || outcome.cause === "unlisted") {
        link.confirmedAt = outcome.address;
        link.verdict = key && { cause: outcome.cause };
        this.#links.accept(then, link, greeting, rest);
      } else this.#deny(then, link, id, outcome, key !== undefined);
      this.#links.updateDeadline();
    });
  }

  /** A smaller id has asked this server to connect back. */
  endGreeting(cx: Context, link: Link, peer: RemotePeer): void {
    const pause = cx.now - peer.greetedAt;
    // Greetings that have piled up while this server stalled count as one.
    if (pause < CALLBACK_WAIT / 2) return this.#links.drop(cx, link);
    peer.greetings = pause > 2 * CALLBACK_WAIT ? 1 : peer.greetings + 1;
    peer.greetedAt = cx.now;
    if (peer.greetings < GREETINGS_MAX || this.#admission.stillCounts(peer.id, undefined))
      return this.#links.drop(cx, link);
    const [address] = addressesOf(this.#host.view, peer.id, []);
    this.#deny(cx, link, peer.id, { cause: peer.link === undefined ? "unanswered" : "disowned", address }, true);
  }

  onGreetedBytes(cx: Context, link: Link, bytes: Uint8Array): void {
    link.frames.accept(bytes);
    const status = link.frames.next();
    if (status === "partial") return link.frames.keep();
    if (status === "frame" && link.peer!.link === undefined) this.takeVerdict(cx, link, link.peer!);
    this.#links.drop(cx, link);
  }

  /** An address from a greeting is dialled only after the listed ones have failed. */
  openDialled(cx: Context, link: Link, peer: RemotePeer): void {
    const listed = addressesOf(this.#host.view, peer.id, []);
    link.confirmedAt = listed.find((address) => address === link.to);
    if (!this.#admission.stillCounts(peer.id, link.confirmedAt)) {
      peer.advertised = [];
      this.#deny(cx, link, peer.id, { cause: "unanswered", address: listed[0] }, true);
      return this.#links.markDown(cx, peer, "unreachable");
    }
    link.awaitsVerdict = link.confirmedAt !== undefined;
    if (!this.#host.view.has(peer.id)) link.verdict = { cause: "unlisted" };
    this.#links.open(cx, link, peer);
  }

  /** The notification has the configuration, from which a member learns that a reconfig has moved its port. */
  #deny(cx: Context, link: Link, id: number, denial: Denial, readsVerdicts: boolean): void {
    this.#admission.record.onDenied(cx, id, link.from ?? link.to, denial);
    this.#answer(cx, link, readsVerdicts ? denial : undefined, id);
  }

  #answer(cx: Context, link: Link, verdict: Verdict | undefined, notified: number | undefined): void {
    link.state = "answered";
    link.until = cx.now + Math.min(CALLBACK_WAIT, this.#host.ensemble.electionConnectTimeout);
    if (verdict !== undefined) cx.send(link.conn, encodeVerdict(verdict));
    if (notified !== undefined) this.#links.notify(cx, link, notified);
  }

  noteOpened(cx: Context, link: Link, { id }: RemotePeer): void {
    const { record } = this.#admission;
    // If the other end still refuses this server, it says so at once.
    record.onAdmittedBy(id);
    if (this.#host.view.has(id)) record.onAdmitted(id);
    else if (id >= 0) record.onUnlisted(cx, id, link.from ?? link.to);
  }

  /** Closes a link that was opened before its id had its present host here. Returns whether it has. */
  dropUnconfirmed(cx: Context, peer: RemotePeer): boolean {
    if (peer.link === undefined || this.#admission.stillCounts(peer.id, peer.link.confirmedAt)) return false;
    this.#links.drop(cx, peer.link);
    peer.link = undefined;
    return true;
  }

  /** Returns false if the frame is no verdict. */
  takeVerdict(cx: Context, link: Link, { id }: RemotePeer): boolean {
    const { bytes, start, end } = link.frames;
    const verdict = readVerdict(bytes, start, end);
    if (link.awaitsVerdict) this.#admission.record.onSeen(id, verdict !== undefined);
    link.awaitsVerdict = false;
    link.isDenied ||= verdict?.cause !== undefined && verdict.cause !== "unlisted";
    if (verdict?.cause !== undefined && this.#host.view.has(id))
      this.#admission.record.onDeniedBy(cx, id, { cause: verdict.cause, address: verdict.address });
    return verdict !== undefined;
  }
}
