/**
 * Parses an ensemble's configuration from zoo.cfg's `server.N` lines, a dynamic file, another server or a reconfig
 * request (Java: QuorumPeerConfig.parseDynamicConfig, QuorumServer.initializeWithAddressString). Every error says what
 * to write instead. It is stricter than Java: it refuses duplicate keys, and values that could not be sent to other
 * servers.
 */
import type { Address } from "../actor.ts";
import { hostAddress } from "../auth/ip-addresses.ts";
import { ZXID_ZERO, parseZxidHex } from "../base/zxid.ts";
import type { Zxid } from "../base/zxid.ts";

export interface Member {
  readonly id: number;
  /** One or more addresses, sorted by host name as Java prints them. */
  readonly quorumAddresses: readonly Address[];
  /** One for each quorum address, on the same host. */
  readonly electionAddresses: readonly Address[];
  readonly role: "participant" | "observer";
  /** Undefined if the client port is in the static file. */
  readonly clientAddress: Address | undefined;
  /** The client port for TLS, after a second semicolon. Apache 3.9 refuses such a line. */
  readonly secureClientAddress?: Address;
}

export interface ConfigError {
  /** {@link key} and {@link reason} as one message. */
  readonly error: string;
  /** The entry it is about, as in `server.1`. */
  readonly key: string | undefined;
  readonly reason: string;
}

export interface ConfigText {
  readonly members: Map<number, Member>;
  readonly groups: Map<number, readonly number[]>;
  readonly weights: Map<number, number>;
  readonly version: Zxid;
}

interface Draft {
  readonly members: Map<number, Member>;
  readonly groups: Map<number, readonly number[]>;
  readonly weights: Map<number, number>;
  version: Zxid | undefined;
}

const EXAMPLE = "10.0.0.1:2888:3888";
const CLIENT_FORMS = `e.g. ${EXAMPLE};2181 for a plain port, or ${EXAMPLE};;2281 for TLS`;
const ENTRY = /^(server|group|weight)\.(\d{1,15})$/;
/** ASCII only: Apache 3.8 sends and reads this text in the platform's charset. */
const HOST_NAME = /^[0-9A-Za-z._-]+$/;
const ID = /^\d{1,15}$/;
/** Small enough for sums of many to stay exact. */
const WEIGHT = /^\d{1,9}$/;

function configError(key: string | undefined, reason: string): ConfigError {
  return { error: key === undefined ? reason : `${key}: ${reason}`, key, reason };
}

export function readConfigText(text: string): ConfigText | ConfigError {
  const draft: Draft = { members: new Map(), groups: new Map(), weights: new Map(), version: undefined };
  for (const line of entriesOf(text)) {
    const equals = line.indexOf("=");
    if (equals < 0) return configError(undefined, `"${excerpt(line)}" is not of the form server.N=host:port:port`);
    const key = line.slice(0, equals).trim();
    const reason = readEntry(draft, key, line.slice(equals + 1).trim());
    if (reason !== undefined) return configError(excerpt(key), reason);
  }
  const { members, groups, weights, version } = draft;
  if (![...members.values()].some((member) => member.role === "participant")) {
    return configError(undefined, `no server votes; at least one server.N=${EXAMPLE} must be a participant`);
  }
  return checkGroups(draft) ?? { members, groups, weights, version: version ?? ZXID_ZERO };
}

function* entriesOf(text: string): Generator<string> {
  for (const line of text.split(/[\n\r]/)) {
    if (/^\s*[#!]/.test(line)) continue;
    for (const entry of line.split(",")) if (entry.trim() !== "") yield entry.trim();
  }
}

/** Returns the error, or undefined. */
function readEntry(draft: Draft, key: string, value: string): string | undefined {
  if (key === "version") {
    if (draft.version !== undefined) return "is given twice";
    draft.version = parseZxidHex(value);
    return draft.version === undefined ? `"${excerpt(value)}" is not a version in hexadecimal` : undefined;
  }
  const match = ENTRY.exec(key);
  if (match === null) return `is not a membership key; write server.N, group.N, weight.N or version`;
  const id = Number(match[2]);
  const table = match[1] === "server" ? draft.members : match[1] === "group" ? draft.groups : draft.weights;
  if (table.has(id)) return "is given twice; remove one of the lines";
  if (match[1] === "server") {
    const member = readMember(id, value);
    if (typeof member === "string") return member;
    draft.members.set(id, member);
  } else if (match[1] === "group") {
    const ids = value.split(":").map((part) => part.trim());
    if (!ids.every((part) => ID.test(part))) return `"${excerpt(value)}" is not a list of ids; write e.g. 1:2:3`;
    draft.groups.set(id, ids.map(Number));
  } else {
    if (!WEIGHT.test(value)) return `"${excerpt(value)}" is not a weight; write a number from 0 on`;
    draft.weights.set(id, Number(value));
  }
  return undefined;
}

/** Parses the value of `server.N=`. Returns a string for an error. */
export function readMember(id: number, value: string): Member | string {
  // Empty fields at the end are absent, as with Java's String.split.
  const parts = withoutEmptyEnd(value.split(";"));
  if (parts.length > 3) return `"${excerpt(value)}" has more than two ";"; write ${CLIENT_FORMS}`;
  let role: Member["role"] | undefined;
  const places: { readonly host: string; readonly quorumPort: number; readonly electionPort: number }[] = [];
  for (const text of withoutEmptyEnd(parts[0]!.split("|"))) {
    const place = splitHost(text.trim());
    if (place === undefined)
      return `"${excerpt(text.trim())}" is not of the form host:port:port; write e.g. ${EXAMPLE}`;
    const [quorumPort, electionPort, roleText, ...rest] = place.rest.map((part) => part.trim());
    if (electionPort === undefined || rest.length > 0) {
      return `"${excerpt(text.trim())}" must name a host, the quorum port and the election port; write e.g. ${EXAMPLE}`;
    }
    const ports = [readPort(quorumPort!), readPort(electionPort)] as const;
    if (ports[0] === undefined || ports[1] === undefined) {
      return `"${excerpt(ports[0] === undefined ? quorumPort! : electionPort)}" is not a port from 1 to 65535`;
    }
    if (ports[0] === ports[1]) return `the quorum port and the election port are both ${ports[0]}; they must differ`;
    if (roleText !== undefined) {
      const named = roleText.toLowerCase();
      if (named !== "participant" && named !== "observer") {
        return `"${excerpt(roleText)}" is not a role; write participant or observer`;
      }
      if (role !== undefined && role !== named) return "has addresses of different roles; write the role once";
      role = named;
    }
    places.push({ host: place.host, quorumPort: ports[0], electionPort: ports[1] });
  }
  const clients = readClientAddresses(parts.slice(1).map((part) => part.trim()));
  if (typeof clients === "string") return clients;
  places.sort((a, b) => (a.host === b.host ? a.quorumPort - b.quorumPort : a.host < b.host ? -1 : 1));
  return {
    id,
    quorumAddresses: places.map(({ host, quorumPort }) => `${host}:${quorumPort}` as Address),
    electionAddresses: places.map(({ host, electionPort }) => `${host}:${electionPort}` as Address),
    role: role ?? "participant",
    ...clients,
  };
}

/** The plain address and the TLS address. One of the two may be empty. Returns a string for an error. */
function readClientAddresses(texts: readonly string[]): Pick<Member, "clientAddress" | "secureClientAddress"> | string {
  const addresses = texts.map(readClientAddress);
  const invalid = texts.find((text, i) => addresses[i] === undefined && text !== "");
  if (invalid !== undefined) return `"${excerpt(invalid)}" is not a client port or host:port; write ${CLIENT_FORMS}`;
  const [clientAddress, secureClientAddress] = addresses;
  if (secureClientAddress === undefined) return { clientAddress };
  const port = secureClientAddress.split(":").at(-1)!;
  if (clientAddress?.endsWith(`:${port}`)) return `the plain port and the TLS port are both ${port}; they must differ`;
  return { clientAddress, secureClientAddress };
}

function readClientAddress(text: string): Address | undefined {
  const bare = readPort(withoutEmptyEnd(text.split(":")).join(":"));
  if (bare !== undefined) return `0.0.0.0:${bare}` as Address;
  const place = splitHost(text);
  if (place?.rest.length !== 1) return undefined;
  const port = readPort(place.rest[0]!);
  return port === undefined ? undefined : (`${place.host}:${port}` as Address);
}

function withoutEmptyEnd(fields: readonly string[]): readonly string[] {
  return fields.slice(
    0,
    Math.max(
      0,
      fields.findLastIndex((field) => field.trim() !== ""),
    ) + 1,
  );
}

function readPort(text: string): number | undefined {
  const port = /^\d{1,5}$/.test(text) ? Number(text) : 0;
  return port >= 1 && port <= 65_535 ? port : undefined;
}

/** `host:…` or `[v6]:…`. An IPv6 address is spelled as Java prints it, so that texts can be compared. */
function splitHost(text: string): { readonly host: string; readonly rest: readonly string[] } | undefined {
  const v6 = /^\[([0-9A-Za-z:.%_-]+)\]:(.*)$/.exec(text);
  if (v6 !== null) {
    const host = hostAddress(`[${v6[1]}]:0` as Address);
    const rest = withoutEmptyEnd(v6[2]!.split(":"));
    if (host.includes(":")) return { host: `[${host}]`, rest };
    // It is printed without brackets, and must be readable so.
    return HOST_NAME.test(host) ? { host, rest } : undefined;
  }
  const [host, ...rest] = withoutEmptyEnd(text.split(":"));
  return rest.length > 0 && HOST_NAME.test(host!) ? { host: host!, rest } : undefined;
}

function checkGroups({ members, groups, weights }: Draft): ConfigError | undefined {
  if (groups.size === 0 && weights.size === 0) return undefined;
  const groupOf = new Map<number, number>();
  for (const [group, ids] of groups) {
    for (const id of ids) {
      const other = groupOf.get(id);
      if (other !== undefined) return configError(`group.${group}`, `server ${id} is already in group ${other}`);
      groupOf.set(id, group);
      if (members.get(id)?.role !== "participant" && !weights.has(id)) {
        return configError(`group.${group}`, `server ${id} does not vote; remove it from the group`);
      }
    }
  }
  for (const member of members.values()) {
    if (member.role === "participant" && !groupOf.has(member.id)) {
      return configError(`server.${member.id}`, `is in no group; add ${member.id} to a group.N`);
    }
  }
  const votes = [...members.values()].some(({ id, role }) => role === "participant" && (weights.get(id) ?? 1) > 0);
  return votes ? undefined : configError(undefined, "every server has weight 0; none could ever lead");
}

/** Shortens untrusted text for a message, and replaces control characters. */
function excerpt(text: string): string {
  const printable = text.replace(/[^\x20-\x7e]/g, "?");
  return printable.length > 80 ? `${printable.slice(0, 77)}...` : printable;
}
