/** The servers of a client that follows reconfigurations (Curator: EnsembleTracker). */
import type { Address } from "../actor.ts";
import { warnOnce } from "../base/warnings.ts";

const SERVER = /^server\.\d+=(\[[^\]]+\]|[^:]+):[^;]*;?([^;]*);?([^;]*)/;
const CLIENT = /^(?:(.+):)?(\d+)/;
const WILDCARD = /^(0\.0\.0\.0|\[?[0:]+\]?)$/;
/** An address at which a client reaches its own machine. */
const LOOPBACK =
  /^((.+\.)?localhost[46]?(\.localdomain[46]?)?\.?|ip6-(localhost|loopback)|127(\.\d+)+|0\.0\.0\.0|\[[0:]+(1?|ffff:(127\.|7f..:).+)(%.+)?\]):\d+$/i;
const ON_LOOPBACK =
  'The option "followReconfig" skips members whose client address is on loopback, because no server of the connect string is.';
const NO_ADDRESSES =
  'The option "followReconfig" has no effect while /zookeeper/config lists no client addresses. ' +
  'A server line gives one after a semicolon, as in "server.1=zk1:2888:3888;2181".';

/**
 * The client addresses in the text of `/zookeeper/config`, whose lines are `server.N=host:port:port:role;plain;tls`.
 * `port` is for TLS, at members without a TLS address. A member without a port, or with no host but a wildcard, is left out.
 */
function membersIn(config: string, port?: string): Address[] {
  return config.split("\n").flatMap((line) => {
    const [, peerHost, plain = "", secure] = SERVER.exec(line.trim()) ?? [];
    const listed = port !== undefined && secure;
    const [, clientHost, listedPort] = CLIENT.exec(listed || plain) ?? [];
    const clientPort = listed ? listedPort : (port ?? listedPort);
    if (peerHost === undefined || clientPort === undefined) return [];
    const host = clientHost === undefined || WILDCARD.test(clientHost) ? peerHost : clientHost;
    // The client would dial its own machine.
    if (WILDCARD.test(host)) return [];
    return `${host.includes(":") && !host.startsWith("[") ? `[${host}]` : host}:${clientPort}` as Address;
  });
}

/**
 * The members, and those servers of the connect string that were never listed as members. These may be the only way to
 * reach the ensemble, as behind a load balancer or NAT.
 */
export class Membership {
  readonly #secure: boolean;
  readonly #resolved: ReadonlyMap<string, string> | undefined;
  #given: readonly Address[];
  #others: readonly Address[];
  #config = "";
  #members: readonly Address[] = [];

  /** With `secure`, a member that lists no TLS port is assumed to have that of the first server given. */
  constructor(given: readonly Address[], secure: boolean, resolved?: ReadonlyMap<string, string>) {
    this.#resolved = resolved;
    this.#secure = secure;
    this.#given = given;
    this.#others = given;
  }

  /** The servers after a new connect string. */
  given(servers: readonly Address[]): Address[] {
    this.#given = servers;
    this.#others = servers;
    this.#members = this.#usableMembers();
    return this.#servers();
  }

  /** The servers after a new configuration. Undefined if it changes nothing, or lists no client address. */
  configured(config: string): Address[] | undefined {
    this.#config = config;
    const members = this.#usableMembers();
    if (members.length === 0 || members.join() === this.#members.join()) return undefined;
    this.#members = members;
    return this.#servers();
  }

  #usableMembers(): Address[] {
    const port = this.#secure ? this.#given[0]!.split(":").at(-1) : undefined;
    // An SRV record has no port, and lists the servers itself.
    if (port === "0") return [];
    const members = membersIn(this.#config, port);
    if (members.length === 0 && /^server\./m.test(this.#config)) warnOnce(NO_ADDRESSES);
    if (this.#given.some((server) => LOOPBACK.test(server) || this.#isLocalMember(server, members))) return members;
    // An unrelated server on the client's machine would report the session as expired.
    const remote = members.filter((member) => !LOOPBACK.test(member));
    if (remote.length < members.length) warnOnce(ON_LOOPBACK);
    return remote;
  }

  /** Whether `server` is another name for a member on loopback. At any other port it may be a proxy to another machine. */
  #isLocalMember(server: Address, members: readonly Address[]): boolean {
    const port = server.slice(server.lastIndexOf(":"));
    const ip = this.#resolved?.get(server.slice(0, -port.length));
    if (ip === undefined || !LOOPBACK.test((ip.includes(":") ? `[${ip}]` : ip) + port)) return false;
    return members.some((member) => LOOPBACK.test(member) && member.endsWith(port));
  }

  #servers(): Address[] {
    this.#others = this.#others.filter((server) => !this.#members.includes(server));
    return [...this.#members, ...this.#others];
  }
}
