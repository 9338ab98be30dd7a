/**
 * The order in which servers are tried (Java: StaticHostProvider). It is shuffled, so that clients spread out.
 *
 * A server is known if the application has named it, or it has served this client. A member that is only listed in the
 * ensemble's configuration may be unreachable from here, while the known servers may be gone for good. So attempts
 * begin with a known server, and alternate between the two kinds. If the only known server is the one just lost, it is
 * tried again first, after the usual delay.
 *
 * While a hung leader is replaced, the other servers refuse its clients, which then return to it. A whole attempt there
 * would outlast the session. So the first two returns are short. That applies only to names that the host resolves:
 * the simulator resolves none, and its saved runs depend on the time of each attempt.
 */
import type { Address } from "../actor.ts";
import type { Prng } from "../base/prng.ts";
import { invariant } from "../invariant.ts";
import { Addresses } from "./addresses.ts";
import type { Failure } from "./backoff.ts";

/** While attempts alternate, this many share the third of the session timeout that a silent connection leaves. */
const SHORT_ATTEMPTS = 4;
/** They take a twelfth and a sixth of the session timeout. Later ones are whole, since the server may only be slow. */
const SHORT_RETURNS = 2;

export class HostList {
  readonly addresses: Addresses;
  readonly #prng: Prng;
  /** Never empty. In both lists the next server is the first. */
  #known: Address[] = [];
  #listed: Address[] = [];
  #isListedNext = false;
  #wasListed = false;
  /** Why the next server is preferred, if it is. */
  #preference: "rejected" | "probed" | undefined;
  /** Since the last connection. */
  #attempts = 0;
  /** `silent`: the client has given up its last connection. `rejected`: a server has also refused it since. */
  #loss: "closed" | "silent" | "rejected" = "closed";
  /** The short returns since the last connection, and whether the current attempt is one. */
  #returns = 0;
  #isReturn = false;

  constructor(servers: readonly Address[], prng: Prng) {
    this.#prng = prng;
    this.addresses = new Addresses(prng.fork("addresses"));
    this.replace(servers);
  }

  /** `isLearned`: the list comes from the ensemble's configuration, so its new servers do not count as known. */
  replace(servers: readonly Address[], isLearned = false): void {
    invariant(servers.length > 0, "a client knows at least one server");
    const all = [...servers];
    for (let i = all.length - 1; i > 0; i--) {
      const k = this.#prng.below(i + 1);
      [all[i], all[k]] = [all[k]!, all[i]!];
    }
    const known = isLearned ? all.filter((server) => this.#known.includes(server)) : all;
    this.#known = known.length > 0 ? known : all;
    this.#listed = all.filter((server) => !this.#known.includes(server));
    this.#isListedNext = false;
  }

  get knownCount(): number {
    return this.#known.length;
  }

  /** The attempts that it takes to try every server. */
  get round(): number {
    return this.#listed.length === 0 ? this.#known.length : 2 * Math.max(this.#known.length, this.#listed.length);
  }

  /** How many attempts like the current one must fit in the session timeout. */
  get attemptsPerTimeout(): number {
    if (this.#isShort) return 3 * SHORT_ATTEMPTS;
    const servers = this.#known.length + (this.#wasListed ? this.#listed.length : 0);
    return Math.max(servers, this.#isReturn ? (3 * SHORT_ATTEMPTS) / this.#returns : 0);
  }

  /** Whether the next attempt has no delay: after a short one has timed out, or for a member after a known server was down. */
  isUrgentAfter(failure: Failure): boolean {
    if (this.#isReturn && failure === "other") return true;
    if (!this.#isShort || this.#attempts === 0 || this.#attempts >= SHORT_ATTEMPTS) return false;
    return failure === "other" || (failure === "down" && this.#isListedNext);
  }

  get #isShort(): boolean {
    return this.#listed.length > 0 && this.#attempts <= SHORT_ATTEMPTS;
  }

  next(): Address {
    this.#attempts++;
    this.#wasListed = this.#isListedNext;
    this.#isListedNext = !this.#wasListed && this.#listed.length > 0;
    const servers = this.#wasListed ? this.#listed : this.#known;
    const passed = this.#preference === undefined ? this.addresses.indexOfNext(servers) : 0;
    const server = rotate(servers, passed + 1).at(-1)!;
    this.#isReturn = this.#loss === "rejected" && this.#returns < SHORT_RETURNS && this.addresses.leadsBack(server);
    if (this.#isReturn) this.#returns++;
    this.addresses.begin(server, this.#preference === "probed");
    this.#preference = undefined;
    return server;
  }

  /** The server of the current attempt. For an SRV record that is its target. */
  get located(): Address {
    const [server, target] = this.addresses.path;
    return server!.endsWith(":0") ? (target ?? server!) : server!;
  }

  /** `server` has accepted the session. */
  reached(server: Address): void {
    const at = this.#listed.indexOf(server);
    if (at >= 0) this.#known.push(...this.#listed.splice(at, 1));
    this.#isListedNext = false;
    this.#isReturn = false;
    this.#attempts = this.#returns = 0;
    this.addresses.onConnected();
  }

  /** The connection or an attempt has failed. */
  onFailed(failure: Failure, wasConnected: boolean): void {
    if (wasConnected) {
      this.#loss = failure === "other" ? "silent" : "closed";
      this.addresses.onLost();
    } else if (this.#loss === "silent" && failure === "rejected") this.#loss = "rejected";
  }

  /** Passes over `server` if it is the next known one. */
  skip(server: Address): void {
    if (this.#known[0] === server) rotate(this.#known, 1);
  }

  /** Makes `server` the next one. After a probe, the next attempt also takes the address that has answered. */
  prefer(server: Address, why: "rejected" | "probed" = "rejected"): void {
    this.#preference = why;
    this.#isListedNext = this.#listed.includes(server);
    const servers = this.#isListedNext ? this.#listed : this.#known;
    rotate(servers, servers.lastIndexOf(server));
  }
}

/** Moves the first `count` servers to the end. */
function rotate(servers: Address[], count: number): Address[] {
  servers.push(...servers.splice(0, count));
  return servers;
}
