/**
 * The record of this member's contacts with the others: which addresses accept connections, and which connections were
 * refused lately, by either end. Each layer that logs such a refusal adds it here, from TLS to the leader. The record
 * decides nothing. server/contact-messages.ts words it for `vivarium status`.
 */
import type { Address, Millis } from "../actor.ts";

/**
 * - `tls`, `login`: the TLS handshake or the SASL login has failed;
 * - `sameId`: the other end has this server's id;
 * - `join`: the leader has refused a packet of a server that has named itself;
 * - `unconfirmed`: this server has not admitted a caller as a member (election/admission.ts);
 * - `unlisted`, `notAdmitted`: a member has not admitted this server, because it has no line for it, or another address;
 * - `newerList`: a server that is not listed here has a newer configuration with this one;
 * - `protocol`: anything else, which a port scanner or a health check may cause too.
 */
export type RefusalKind =
  | "tls"
  | "login"
  | "sameId"
  | "join"
  | "unconfirmed"
  | "unlisted"
  | "notAdmitted"
  | "newerList"
  | "protocol";

export interface ContactRefusal {
  readonly kind: RefusalKind;
  /** Anyone can ask for the status, so this says nothing about a caller's credentials. */
  readonly reason: string;
  /** The address that this server has dialled. */
  readonly to?: Address | undefined;
  /** The address of a caller. */
  readonly from?: Address | undefined;
  /** The id that the other end has named. */
  readonly server?: number | undefined;
}

/** A member that looks for a leader dials every few seconds, so a refusal that still applies is renewed in this time. */
export const REFUSAL_LIFETIME: Millis = 30_000;
export const USES_TLS = "it uses TLS, and this server does not have sslQuorum=true";
/** For each kind and direction, so that a scanner displaces no other cause. */
const REFUSALS_MAX = 16;
const REASON_LENGTH_MAX = 300;
/** Greetings name further addresses to dial. */
const ADDRESSES_MAX = 1024;

/** Whether `bytes` begin with a TLS alert or handshake record. No packet between members does. */
export function isTlsRecord(bytes: Uint8Array): boolean {
  return (bytes[0] === 0x15 || bytes[0] === 0x16) && bytes[1] === 3;
}

/** `unresolved`: the host name has no address. */
export type DialOutcome = "reached" | "unreachable" | "unresolved";

export class Contacts {
  /** The time of the last {@link expire}. */
  expiredAt: Millis = 0;
  readonly #outcomes: Map<Address, DialOutcome> = new Map();
  #refusals: (ContactRefusal & { readonly until: Millis })[] = [];

  /** The oldest first. */
  get refusals(): readonly ContactRefusal[] {
    return this.#refusals;
  }

  /** Undefined if the host does not report its attempts. */
  outcomeAt(address: Address): DialOutcome | undefined {
    return this.#outcomes.get(address);
  }

  /** An attempt to connect has ended. If TLS has failed, {@link onRefused} follows. */
  onDialled(address: Address, outcome: DialOutcome): void {
    if (this.#outcomes.size >= ADDRESSES_MAX) this.#outcomes.clear();
    this.#outcomes.set(address, outcome);
    this.#forget(({ to, kind }) => to === address && (kind === "tls" || outcome !== "reached"));
  }

  onRefused(now: Millis, refusal: ContactRefusal): void {
    const reason = refusal.reason.slice(0, REASON_LENGTH_MAX);
    // Several members may call from one host, each with a fault of its own.
    this.#forget((each) => isSameStep(each, refusal) && (each.to !== undefined || each.reason === reason));
    const alike = this.#refusals.filter(({ kind, to }) => kind === refusal.kind && !to === !refusal.to);
    if (alike.length >= REFUSALS_MAX) this.#forget((each) => each === alike[0]);
    this.#refusals.push({
      ...refusal,
      reason,
      until: now + REFUSAL_LIFETIME,
    });
  }

  /** The same step has now succeeded with the same other end. */
  onPassed(step: Omit<ContactRefusal, "reason">): void {
    this.#forget((each) => isSameStep(each, step));
  }

  /** Forgets the refusals of one kind with `server`, or with any server. */
  forget(kind: RefusalKind, server: number | undefined): void {
    this.#forget((each) => each.kind === kind && each.server === (server ?? each.server));
  }

  expire(now: Millis): void {
    this.expiredAt = now;
    while ((this.#refusals[0]?.until ?? Infinity) <= now) this.#refusals.shift();
  }

  #forget(isOutdated: (refusal: ContactRefusal) => boolean): void {
    this.#refusals = this.#refusals.filter((each) => !isOutdated(each));
  }
}

function isSameStep(a: ContactRefusal, b: Omit<ContactRefusal, "reason">): boolean {
  return a.kind === b.kind && otherEndOf(a) === otherEndOf(b);
}

/** A caller's port is left out, because it differs with each attempt. */
export function otherEndOf({ to, server, from }: Omit<ContactRefusal, "reason">): string {
  const names = [server !== undefined && `server ${server}`, from?.slice(0, from.lastIndexOf(":"))];
  return to ?? names.filter(Boolean).join(" at ");
}
