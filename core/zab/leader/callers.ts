/**
 * The connections to a leader between their FOLLOWERINFO and their admission (election/admission.ts). Until then they
 * get no epoch and no data, and count in no quorum. A learner loses its admission if a reconfig gives its id another host.
 */
import type { Address, Context, Millis } from "../../actor.ts";
import { hasHostOf } from "../../election/addresses.ts";
import type { Caller } from "../../election/admission.ts";
import { addressesToAsk } from "../../election/admission.ts";
import { EARLY_LEARNERS_MAX } from "../../limits.ts";
import type { Denial } from "../../protocol/admission-messages.ts";
import { encodeVerdict } from "../../protocol/admission-messages.ts";
import { PacketType, writePacket, ZXID_NONE } from "../../protocol/quorum-packets.ts";
import type { QuorumConfig } from "../../quorum/config.ts";
import type { RoleHost } from "../role.ts";
import type { LearnerLink } from "./learner-link.ts";
import type { LearnerTable } from "./learner-table.ts";

/** A caller without a line is kept for a while, so that it joins as soon as a reconfig names it. */
const KEPT_FOR_MAX: Millis = 10_000;
/** They must leave room for the members' connections. */
const KEPT_MAX: number = EARLY_LEARNERS_MAX / 4;

interface Claim extends Caller {
  readonly admit: (cx: Context) => void;
}

export class Callers {
  readonly #host: RoleHost;
  readonly #table: LearnerTable;
  /** The members before and after the last authorized reconfig, even if it has failed for lack of a quorum. */
  #expected: readonly QuorumConfig[] = [];
  readonly #kept = new Map<LearnerLink, Claim & { readonly until: Millis }>();
  /** With the addresses that have confirmed each call. */
  readonly #admitted = new Map<LearnerLink, Caller & { readonly addresses: Address[] }>();
  /** The configuration with which {@link takeMoved} has last compared them. */
  #compared: QuorumConfig | undefined;
  /** How many learners are being asked for at the new hosts of a reconfig. */
  askedAtNewHosts = 0;

  constructor(host: RoleHost, table: LearnerTable) {
    this.#host = host;
    this.#table = table;
  }

  /** Calls `claim.admit`, perhaps at once, or refuses `link`. */
  check(cx: Context, link: LearnerLink, claim: Claim): void {
    const { admission, view } = this.#host;
    if (!admission.isOn) return claim.admit(cx);
    const configsNow = (): readonly QuorumConfig[] => (view.has(claim.id) ? view.configs() : this.#expected);
    const configs = configsNow();
    admission.check(cx, claim, configs, (then, outcome) => {
      if (link.state !== "arriving") return;
      // The line that was asked may no longer count.
      if (configs !== configsNow()) return this.check(then, link, claim);
      if (outcome.cause !== undefined) return this.#deny(then, link, claim, outcome);
      this.#admitted.set(link, { id: claim.id, key: claim.key, addresses: outcome.address ? [outcome.address] : [] });
      admission.record.onAdmitted(claim.id);
      claim.admit(then);
    });
  }

  #deny(cx: Context, link: LearnerLink, claim: Claim, denial: Denial): void {
    const { admission, config, ensemble } = this.#host;
    admission.record.onDenied(cx, claim.id, link.remote, denial);
    if (claim.key !== undefined) {
      const w = this.#table.packet();
      writePacket(w, PacketType.notAdmitted, ZXID_NONE, encodeVerdict(denial));
      this.#table.send(cx, link, w);
    }
    if (denial.cause !== "unlisted" || this.#kept.size >= KEPT_MAX) return this.#close(cx, link);
    // The caller itself waits for initLimit.
    const until = cx.now + Math.min(KEPT_FOR_MAX, (ensemble.initLimit * config.tickTime) / 2);
    this.#kept.set(link, { ...claim, until });
  }

  /** A client that may reconfigure asks for `wanted`. Returns the learners that are not the servers which it adds. */
  expect(cx: Context, wanted: QuorumConfig): LearnerLink[] {
    const { view } = this.#host;
    this.#expected = [view.current, wanted];
    const others: LearnerLink[] = [];
    for (const [link, caller] of this.#admitted) {
      const listed = addressesToAsk(caller.id, [wanted]);
      if (listed.length === 0 || caller.addresses.some((address) => listed.includes(address))) continue;
      if (!view.has(caller.id)) others.push(link);
      else if (!this.#isListedIn(wanted, link)) this.#askAtNewHost(cx, caller, wanted);
    }
    for (const [link, claim] of this.#kept) {
      if (!wanted.has(claim.id)) continue;
      this.#kept.delete(link);
      this.check(cx, link, claim);
    }
    return others;
  }

  /** The new host may be another name of the same one. */
  #askAtNewHost(cx: Context, caller: Caller & { readonly addresses: Address[] }, wanted: QuorumConfig): void {
    this.askedAtNewHosts++;
    this.#host.admission.check(cx, caller, [wanted], (_then, { cause, address }) => {
      this.askedAtNewHosts--;
      if (cause === undefined && address !== undefined) caller.addresses.push(address);
    });
  }

  /** Whether `link` would keep its admission after the last authorized reconfig. */
  staysAdmitted(link: LearnerLink): boolean {
    return this.#expected.slice(-1).every((wanted) => this.#isListedIn(wanted, link));
  }

  /** The learners whose id has got another host since the last call. */
  takeMoved(): readonly LearnerLink[] | undefined {
    const { current } = this.#host.view;
    if (current === this.#compared) return undefined;
    this.#compared = current;
    return [...this.#admitted.keys()].filter((link) => !this.#isListedIn(current, link));
  }

  #isListedIn(config: QuorumConfig, link: LearnerLink): boolean {
    const listed = addressesToAsk(link.id, [config]);
    return listed.length === 0 || this.#admitted.get(link)!.addresses.some((address) => hasHostOf(listed, address));
  }

  onPingTime(cx: Context): void {
    for (const [link, { until }] of this.#kept) if (cx.now >= until) this.#close(cx, link);
  }

  forget(link: LearnerLink): void {
    this.#kept.delete(link);
    this.#admitted.delete(link);
  }

  #close(cx: Context, link: LearnerLink): void {
    this.forget(link);
    this.#table.close(cx, link, this.#host.config.tickTime);
  }
}
