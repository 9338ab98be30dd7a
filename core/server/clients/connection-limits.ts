/** Counts the client connections of each host, and refuses those beyond `maxClientCnxns` or `maxCnxns`. */
import type { Address, ConnId, Context, Millis } from "../../actor.ts";
import type { ServerConfig } from "../../config.ts";
import type { Limits } from "../../limits.ts";
import type { ServerStats } from "../../pipeline/stats.ts";
import type { Audit } from "../../verify.ts";
import type { ClientLink } from "./connection.ts";

/** Refused clients retry at once, so at most one line is logged in this time. */
const REFUSAL_LOG_INTERVAL: Millis = 10_000;

export class ConnectionLimits {
  readonly #config: ServerConfig;
  readonly #limits: Limits;
  readonly #stats: ServerStats;
  readonly #byHost = new Map<string, number>();
  #refusalLoggedAt: Millis = -Infinity;

  constructor(config: ServerConfig, limits: Limits, stats: ServerStats) {
    this.#config = config;
    this.#limits = limits;
    this.#stats = stats;
  }

  /** Counts the new connection, or closes it and returns false. `open` is the number of all others. */
  admit(cx: Context, conn: ConnId, from: Address, open: number): boolean {
    const config = this.#config;
    const host = hostOf(from);
    const fromHost = this.#byHost.get(host) ?? 0;
    if (config.maxClientCnxns > 0 && fromHost >= config.maxClientCnxns) {
      this.#limits.crossed?.("maxClientCnxns");
      return this.#refuse(cx, conn, { remote: from, maxClientCnxns: config.maxClientCnxns });
    }
    if (config.maxCnxns > 0 && open >= config.maxCnxns) {
      this.#limits.crossed?.("maxCnxns");
      return this.#refuse(cx, conn, { remote: from, maxCnxns: config.maxCnxns });
    }
    this.#byHost.set(host, fromHost + 1);
    return true;
  }

  forget(link: ClientLink): void {
    const host = hostOf(link.remote);
    const left = (this.#byHost.get(host) ?? 1) - 1;
    if (left > 0) this.#byHost.set(host, left);
    else this.#byHost.delete(host);
  }

  #refuse(cx: Context, conn: ConnId, why: Readonly<Record<string, unknown>>): false {
    this.#stats.count("connection_rejected");
    cx.close(conn);
    if (cx.now < this.#refusalLoggedAt + REFUSAL_LOG_INTERVAL) return false;
    this.#refusalLoggedAt = cx.now;
    cx.facts.log("warn", "refused a client: too many connections", why);
    return false;
  }

  verify(audit: Audit, links: ReadonlySet<ClientLink>): void {
    const byHost = Map.groupBy(links, ({ remote }) => hostOf(remote));
    audit.sameItems("the hosts with connections", this.#byHost.keys(), byHost.keys());
    for (const [host, { length }] of byHost)
      audit.equal("the number of connections from one host", this.#byHost.get(host), length);
  }
}

function hostOf(address: Address): string {
  return address.slice(0, address.lastIndexOf(":"));
}
