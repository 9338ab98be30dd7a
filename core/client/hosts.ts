/** The connect string (Java: ConnectStringParser). */
import type { Address } from "../actor.ts";
import { warnOnce } from "../base/warnings.ts";
import { pathFault } from "../protocol/paths.ts";
import { badArguments } from "./errors.ts";

const CLIENT_PORT_DEFAULT = 2181;

/** A parsed connect string. */
export interface ConnectString {
  /** Each server as `host:port`. */
  readonly servers: readonly Address[];
  /** The prefix of every path; `/` for none. */
  readonly chroot: string;
}

/** An SRV record stands for several servers, of which every attempt takes the next. Most ensembles have three. */
const ATTEMPTS_PER_RECORD = 3;

/**
 * Parses `host[:port][,…][/chroot]`, with IPv6 addresses in brackets. A name such as `_zookeeper._tcp.example.com`
 * without a port is an SRV record: it gets port 0, and is listed three times. So is the name in Apache's
 * `dns-srv://NAME[/chroot]`. Throws `BADARGUMENTS`.
 */
export function parseConnectString(text: string): ConnectString {
  if (typeof text !== "string") throw badArguments("hosts must be a string, such as host:port,host:port/chroot");
  const rest = text.replace(/^\s*dns-srv:\/\//i, "");
  if (rest.includes("://"))
    throw badArguments(`"${text}" is a URL; write host:port,host:port/chroot or dns-srv://NAME/chroot`);
  const slash = rest.indexOf("/");
  const list = slash < 0 ? rest : rest.slice(0, slash);
  const chroot = slash < 0 ? "/" : rest.slice(slash);
  const isSrv = rest !== text;
  if (isSrv && !/^[\w.-]+\s*$/.test(list))
    throw badArguments(`dns-srv:// takes one name without a port, not "${list}"`);
  const problem = pathFault(chroot);
  if (problem !== undefined) throw badArguments(`chroot: ${problem}`, chroot);
  const servers: Address[] = [];
  for (const part of list.split(",")) {
    const server = part.trim();
    if (isSrv || isRecord(server)) for (let i = 0; i < ATTEMPTS_PER_RECORD; i++) servers.push(`${server}:0` as Address);
    else if (server !== "") servers.push(parseServer(server));
  }
  if (servers.length === 0) throw badArguments(`no server in "${text}"`);
  return { servers, chroot };
}

/** Valid chroots that were probably meant as something else. */
const CHROOT_MISTAKES: readonly (readonly [pattern: RegExp, advice: string])[] = [
  [/\?\w+=/, "A connect string has no options: pass them as an object."],
  [/[,;]|\s\S+:\d|^(\S+)\s[^/]+\1$/, "Write the chroot once, after the last server: host1:2181,host2:2181/app."],
  [/:\d{4,5}$/, "Write the port before the chroot: host:2181/app."],
  [/\s$/, "That chroot ends with a space."],
];

/** Warns once of a chroot that seems to contain servers, a port, options or a stray space. */
export function warnOfMistakenChroot({ servers, chroot }: ConnectString): void {
  const advice = CHROOT_MISTAKES.find(([pattern]) => pattern.test(chroot))?.[1];
  if (advice === undefined) return;
  warnOnce(
    `The connect string is read as ${[...new Set(servers)].join()} with the chroot "${chroot}". ${advice} ` +
      "If that node already has your data, move the data before you change the chroot.",
    `chroot ${chroot}`,
  );
}

function isRecord(text: string): boolean {
  return /^_[^\s:[\]]+$/.test(text);
}

function parseServer(text: string): Address {
  const bracketed = /^\[([^\]]+)\](?::([0-9]+))?$/.exec(text);
  if (bracketed !== null) return `[${bracketed[1]!}]:${portOf(bracketed[2], text)}` as Address;
  if (/[[\]\s]/.test(text)) throw badArguments(`not a server: "${text}"`);
  const colon = text.indexOf(":");
  if (colon < 0) return `${text}:${CLIENT_PORT_DEFAULT}` as Address;
  // Without brackets the second colon cannot be told from part of an IPv6 address.
  if (colon === 0 || text.includes(":", colon + 1)) throw badArguments(`not a server: "${text}"`);
  return `${text.slice(0, colon)}:${portOf(text.slice(colon + 1), text)}` as Address;
}

function portOf(digits: string | undefined, server: string): number {
  if (digits === undefined) return CLIENT_PORT_DEFAULT;
  const port = /^[0-9]{1,5}$/.test(digits) ? Number(digits) : 0;
  if (port < 1 || port > 65_535) throw badArguments(`not a port: "${server}"`);
  return port;
}
