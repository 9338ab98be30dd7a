/**
 * The connections to a leader between their FOLLOWERINFO and their admission (election/admission.ts). Until then they
 * get no epoch and no data, and count in no quorum.
 */
import type { Address, Context, Millis } from "../../actor.ts";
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
  readonly #confirmedAt = new WeakMap<LearnerLink, Address | undefined>();

  constructor(host: RoleHost, table: LearnerTable) {
    this.#host = host;
    this.#table = table;
  }

  /** Calls `claim.admit`, perhaps at once, or refuses `link`. */
  check(cx: Context, link: LearnerLink, claim: Claim): void {
    const { admission, view } = this.#host;
    if (!admission.isOn) return claim.admit(cx);
    const [expected, wasMember] = [this.#expected, view.has(claim.id)];
    admission.check(cx, claim, expected, (then, outcome) => {
      if (link.state !== "arriving") return;
      // The line that was asked may no longer count.
      if (expected !== this.#expected || wasMember !== view.has(claim.id)) return this.check(then, link, claim);
      if (outcome.cause !== undefined) return this.#deny(then, link, claim, outcome);
      this.#confirmedAt.set(link, outcome.address);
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
    const others = this.#table.links.filter((link) => {
      const addresses = view.has(link.id) ? [] : addressesToAsk(link.id, [wanted]);
      return addresses.length > 0 && !addresses.includes(this.#confirmedAt.get(link)!);
    });
    for (const [link, claim] of this.#kept) {
      if (!wanted.has(claim.id)) continue;
      this.#kept.delete(link);
      this.check(cx, link, claim);
    }
    return others;
  }

  onPingTime(cx: Context): void {
    for (const [link, { until }] of this.#kept) if (cx.now >= until) this.#close(cx, link);
  }

  forget(link: LearnerLink): void {
    this.#kept.delete(link);
  }

  #close(cx: Context, link: LearnerLink): void {
    this.forget(link);
    this.#table.close(cx, link, this.#host.config.tickTime);
  }
}
