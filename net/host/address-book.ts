/**
 * The addresses of an ensemble's members. Every connection asks the resolver, so a member that has moved is found. If
 * the resolver fails or is slow, the last known addresses are used, so a fail-over does not depend on DNS.
 *
 * A look-up cannot be cancelled, and holds a thread of the pool that also writes the log. libuv gives look-ups at most
 * half of that pool, and there is at most one look-up for each name here, so they do not pile up.
 */
import dns from "node:dns";
import net from "node:net";
import type { LookupFunction } from "node:net";
import type { Facts, Millis } from "../../core/actor.ts";

/** How long a look-up may take before connections use the last known addresses. */
export const LOOKUP_PATIENCE: Millis = 250;
/** Names are also looked up in advance: a follower may never have dialled the next leader. */
export const REFRESH_INTERVAL: Millis = 30_000;
/** The look-up interval for a name that has never resolved, such as that of a pod which is starting. */
export const UNKNOWN_INTERVAL: Millis = 1000;
const WARNING_INTERVAL: Millis = 60_000;

type Addresses = readonly dns.LookupAddress[];
export type Resolver = (name: string) => Promise<Addresses>;
/** With the hints of `net.connect`. */
const systemResolver: Resolver = (name) => dns.promises.lookup(name, { all: true, hints: dns.ADDRCONFIG });

interface Entry {
  known: Addresses | undefined;
  /** The look-up in progress. It settles, without rejecting, as soon as connections should stop waiting. */
  answer: Promise<Addresses | Error> | undefined;
  askedAt: Millis;
  warnedAt: Millis;
  /** A warning was logged, and no look-up has succeeded in time since. */
  isFailing: boolean;
}

export class AddressBook {
  readonly #configured: readonly string[];
  readonly #log: Facts["log"];
  readonly #resolve: Resolver;
  readonly #entries: Map<string, Entry> = new Map();
  #members: readonly string[];
  #timer: NodeJS.Timeout | undefined;
  #isStopped = false;

  /** `hosts` are those of the configured members. */
  constructor(hosts: readonly string[], log: Facts["log"] = () => {}, resolve: Resolver = systemResolver) {
    this.#configured = this.#members = hosts;
    this.#log = log;
    this.#resolve = resolve;
  }

  /** Yields the hosts of the initial members and of the current ones. */
  *[Symbol.iterator](): Iterator<string> {
    yield* new Set([...this.#configured, ...this.#members]);
  }

  start(): void {
    this.#timer = setInterval(() => this.#refresh(), UNKNOWN_INTERVAL).unref();
    this.#refresh();
  }

  stop(): void {
    this.#isStopped = true;
    clearInterval(this.#timer);
  }

  /** After a reconfiguration. */
  setMembers(hosts: readonly string[]): void {
    this.#members = hosts;
    for (const name of this.#entries.keys()) if (!hosts.includes(name)) this.#entries.delete(name);
    this.#refresh();
  }

  /** The `lookup` option for `net.connect` and `tls.connect`. */
  readonly lookup: LookupFunction = (name, { all }, done) => {
    void this.#addressesOf(name).then((found) => {
      if (found instanceof Error) done(found, []);
      else if (all === true) done(null, [...found]);
      else done(null, found[0]!.address, found[0]!.family);
    });
  };

  #refresh(): void {
    for (const name of this.#members) {
      if (this.#isStopped || net.isIP(name) !== 0) continue;
      const entry = this.#entries.get(name);
      if (entry?.known === undefined || performance.now() >= entry.askedAt + REFRESH_INTERVAL)
        void this.#addressesOf(name);
    }
  }

  #addressesOf(name: string): Promise<Addresses | Error> {
    let entry = this.#entries.get(name);
    if (entry === undefined) {
      entry = { known: undefined, answer: undefined, askedAt: 0, warnedAt: -Infinity, isFailing: false };
      this.#entries.set(name, entry);
    }
    return (entry.answer ??= this.#lookUp(name, entry));
  }

  #lookUp(name: string, entry: Entry): Promise<Addresses | Error> {
    entry.askedAt = performance.now();
    return new Promise((settle) => {
      let isLate = false;
      const timeout = setTimeout(() => {
        if (entry.known === undefined) return;
        isLate = true;
        this.#warn(name, entry, `no answer within ${LOOKUP_PATIENCE} ms`);
        settle(entry.known);
      }, LOOKUP_PATIENCE).unref();
      const end = (outcome: Addresses | Error): void => {
        clearTimeout(timeout);
        entry.answer = undefined;
        if (outcome instanceof Error) this.#warn(name, entry, outcome.message);
        else {
          entry.known = outcome;
          if (!isLate) this.#recovered(name, entry);
        }
        settle(entry.known ?? outcome);
      };
      this.#resolve(name).then(end, end);
    });
  }

  #warn(host: string, entry: Entry, error: string): void {
    const now = performance.now();
    if (this.#isStopped || now < entry.warnedAt + WARNING_INTERVAL) return;
    entry.warnedAt = now;
    entry.isFailing = true;
    if (entry.known === undefined) return this.#log("warn", "a member's name does not resolve", { host, error });
    const message = "a member's name does not resolve; using its last known address";
    this.#log("warn", message, { host, error, address: textOf(entry.known) });
  }

  #recovered(host: string, entry: Entry): void {
    if (this.#isStopped || !entry.isFailing) return;
    entry.isFailing = false;
    entry.warnedAt = -Infinity;
    this.#log("info", "a member's name resolves", { host, address: textOf(entry.known!) });
  }
}

function textOf(addresses: Addresses): string {
  return addresses.map(({ address }) => address).join(" ");
}
