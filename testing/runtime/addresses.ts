/**
 * Host names and IP addresses of the test's network: `server1` is 10.0.0.1, and processes count from 10.0.1.1. A test can
 * add aliases, such as the names in its production configuration.
 */
import { isIP } from "node:net";
import type { Address } from "../../core/actor.ts";
import { RUNNING } from "../platform/context.ts";

export const LOOPBACK = "127.0.0.1";
const HOSTS_PER_SUBNET = 254;

export function isLoopback(host: string): boolean {
  return host === "localhost" || host === "::1" || /^127(\.\d+){3}$/.test(host);
}

/** The running code is that of a process, and not the test's body. */
function isUnderTest(): boolean {
  return RUNNING.getStore()?.variables !== undefined;
}

export class Addresses {
  /** The names that processes under test failed to resolve. */
  readonly unknownNames: Set<string> = new Set();
  /** The addresses that they have dialed, other than each other's. */
  readonly dialed: Set<Address> = new Set();
  readonly #servers: readonly string[];
  readonly #ips = new Map<string, string>();
  readonly #hosts = new Map<string, string>();
  readonly #aliases: Map<string, string>;

  /** `aliases` may point to processes that start later. */
  constructor(servers: readonly string[], aliases: Readonly<Record<string, string>> = {}) {
    this.#servers = servers;
    this.#aliases = new Map(Object.entries(aliases));
    servers.forEach((server, i) => this.#add(server, `10.0.0.${i + 1}`));
  }

  addProcess(name: string): void {
    const n = this.#hosts.size - this.#servers.length;
    this.#add(name, `10.0.${1 + Math.floor(n / HOSTS_PER_SUBNET)}.${1 + (n % HOSTS_PER_SUBNET)}`);
  }
  isProcess(host: string): boolean {
    return this.#ips.has(host) && !this.#servers.includes(host);
  }
  get aliasTargets(): Iterable<string> {
    return this.#aliases.values();
  }
  point(alias: string, host: string): void {
    if (!this.#ips.has(host))
      throw new RangeError(`there is no ${host}; there are ${[...this.#hosts.values()].join(", ")}`);
    this.#aliases.set(alias, host);
  }

  /** The DNS answer; undefined for ENOTFOUND. */
  ipOf(name: string): string | undefined {
    if (name === "localhost") return LOOPBACK;
    const ip = this.#ips.get(this.#aliases.get(name) ?? name) ?? (isIP(name) === 0 ? undefined : name);
    if (ip === undefined && isUnderTest()) this.unknownNames.add(name);
    return ip;
  }
  /** The host behind a name or IP address. Loopback is the first server, where development setups expect ZooKeeper. */
  hostOf(nameOrIp: string): string | undefined {
    if (isLoopback(nameOrIp)) return this.#aliases.get("localhost") ?? this.#servers[0];
    const ip = this.ipOf(nameOrIp.replace(/^::ffff:/, ""));
    return ip === undefined ? undefined : (this.#hosts.get(ip) ?? ip);
  }
  /** `host:port` with the host's own name, if the host exists. */
  addressOf(address: Address): Address {
    const colon = address.lastIndexOf(":");
    const host = this.hostOf(address.slice(0, colon));
    if (isUnderTest() && !this.isProcess(host ?? "")) this.dialed.add(address);
    return host === undefined ? address : (`${host}${address.slice(colon)}` as Address);
  }

  #add(host: string, ip: string): void {
    this.#ips.set(host, ip);
    this.#hosts.set(ip, host);
    // URLs have their host names in lower case.
    if (!this.#ips.has(host.toLowerCase())) this.#ips.set(host.toLowerCase(), ip);
  }
}
