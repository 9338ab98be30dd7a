/** Derives the members, this server's id and its addresses from zoo.cfg. Java: QuorumPeerConfig. */
import fs from "node:fs";
import path from "node:path";
import type { Address } from "../../core/actor.ts";
import { cite } from "../../core/base/manual.ts";
import type { EnsembleConfig } from "../../core/config.ts";
import type { ConfigError, Member } from "../../core/quorum/config-text.ts";
import { QuorumConfig } from "../../core/quorum/config.ts";
import { CHECK_MOUNTS } from "../../core/storage/disk/damage.ts";
import { earlierMemberLine } from "./earlier.ts";
import { CLIENT_TLS, missingTrust, QUORUM_TLS } from "./rows.ts";
import type { ConfigDraft } from "./rows.ts";
import { addressProblems, misreadLine, mistakeIn } from "./member-lines.ts";
import { parseProperties } from "./properties.ts";
import { describeSystemError } from "../system/system-error.ts";
import { decodeStoredText } from "../system/decode.ts";
import { ExitCode } from "../system/start-error.ts";
import { isWindowsPath, shellQuote } from "../../core/base/printable.ts";
import { splitAddress } from "../host/tcp.ts";
import type { TlsSettings } from "../tls/settings.ts";
import { MissingServerIdError, readServerId, UnlistedServerError } from "./server-id.ts";
import { readBounded } from "../system/read-file.ts";

/** The network and file settings of a member of an ensemble. Its protocol settings are in core's EnsembleConfig. */
export interface QuorumPorts {
  /** The key of the server's member line, for error messages. */
  readonly key: string;
  /** From this server's `server.N` line. */
  readonly quorumAddresses: readonly Address[];
  readonly electionAddresses: readonly Address[];
  /** That line. */
  readonly own: Member;
  /** `ssl.*`, if a reconfiguration can give this server a TLS port for clients. */
  readonly clientTls: TlsSettings | undefined;
  readonly listenOnAllIPs: boolean;
  readonly bindTries: number | undefined;
  readonly keepAlive: boolean;
  readonly tls: TlsSettings | undefined;
  /** Connections to other servers are TLS. */
  readonly tlsOut: boolean;
  /** The ports take plain connections beside TLS. */
  readonly plainToo: boolean;
  /** Hosts of all members, for look-ups and certificates. */
  readonly hosts: readonly string[];
  /** The directory of zoo.cfg, if a reconfiguration may rewrite the file. */
  readonly configDirectory: string | undefined;
  /** That file's permissions. It may hold passwords, so its replacements and copies get the same. */
  readonly configMode: number | undefined;
}

export interface Membership {
  readonly serverId: number | undefined;
  /** Undefined if the member list describes a standalone server. */
  readonly ensemble: EnsembleConfig | undefined;
  readonly serving: QuorumPorts | undefined;
  readonly notes: readonly string[];
  readonly warnings: readonly string[];
}

export interface ConfigSource {
  /** Absolute; undefined when a program gave the keys. */
  readonly file: string | undefined;
  readonly written: (key: string) => boolean;
  /** The prefix of error messages about `key`. */
  readonly where: (key: string) => string;
  readonly complain: (key: string, problem: string) => never;
}

const TLS_PORTS_NOTE =
  "with reconfigEnabled, every member must understand TLS ports in member lines; Apache 3.9 does not";

/** Reads the member list, if any, and `myid`, and fills in the client port. Throws `StartError`. */
export function readMembership(draft: ConfigDraft, source: ConfigSource, dataDir: string): Membership | undefined {
  const found = readMembers(draft, source);
  if (found === undefined) {
    if (!draft.ensemble.standaloneEnabled) {
      source.complain(
        "standaloneEnabled",
        "false needs members; add e.g. server.1=localhost:2888:3888 and a file myid",
      );
    }
    if (draft.quorum.dynamicConfigFile === undefined) return undefined;
    const warning = `${source.where("dynamicConfigFile")}: the file lists no member, so the server runs standalone`;
    return { serverId: undefined, ensemble: undefined, serving: undefined, notes: [], warnings: [warning] };
  }
  const { config, key, warnings = [] } = found;
  const alone = isAlone(draft, config, key, source);
  const serverId = readServerId(dataDir);
  if (alone) {
    // As in ZooKeeper, a single `server.N` line is accepted even if myid does not match it.
    const own = serverId === undefined ? undefined : config.members.get(serverId);
    if (own !== undefined) takeClientPorts(draft, own, source);
    const note = `${source.where(key)}: only one member is listed, so the server runs standalone`;
    const unlisted = own === undefined && serverId !== undefined;
    const mismatch = `${source.where(key)}: myid says ${serverId}, but only server ${config.voters[0]} is listed; an ensemble needs a line for each member`;
    return {
      serverId,
      ensemble: undefined,
      serving: undefined,
      notes: [note],
      warnings: unlisted ? [...warnings, mismatch] : warnings,
    };
  }
  for (const limit of ["initLimit", "syncLimit"] as const) {
    if (!source.written(limit)) source.complain(limit, `is missing; write e.g. ${limit}=${draft.ensemble[limit]}`);
  }
  const own = ownMember(config, serverId, dataDir, key, source);
  takeClientPorts(draft, own, source);
  // The leader validates every member's x509 ACLs. Java: configureSSLAuth.
  draft.x509 ||= config.listsTlsPort || laterClientTls(draft) !== undefined;
  return {
    serverId: own.id,
    ensemble: ensembleOf(draft, config, own, source),
    serving: quorumPortsOf(draft, config, own, source),
    notes: config.listsTlsPort && draft.server.reconfigEnabled ? [`${source.where(key)}: ${TLS_PORTS_NOTE}`] : [],
    warnings: [
      ...warnings,
      ...clientPortWarning(draft, own, source),
      ...addressProblems(config, own).map(([id, problem]) => `${source.where(keyOfLine(id, source))}: ${problem}`),
      ...warningsOf(config, key, source),
      ...idWarnings(config, key, source),
      ...peerTypeWarning(draft, own, source),
    ],
  };
}

interface Members {
  readonly config: QuorumConfig;
  /** The key to name in errors about the list as a whole. */
  readonly key: string;
  readonly warnings?: readonly string[];
}

function readMembers(draft: ConfigDraft, source: ConfigSource): Members | undefined {
  const { lines, dynamicConfigFile } = draft.quorum;
  if (dynamicConfigFile !== undefined) return readDynamicFile(dynamicConfigFile, draft, source);
  const keys = lines.map((line) => line.slice(0, line.indexOf("=")));
  const first = keys.find((key) => key.startsWith("server."));
  if (first === undefined) return undefined;
  const config = QuorumConfig.parse(lines.join("\n"));
  if ("error" in config) return source.complain(config.key ?? first, reasonOf(config, lines));
  return { config, key: first };
}

function readDynamicFile(given: string, draft: ConfigDraft, source: ConfigSource): Members | undefined {
  const key = "dynamicConfigFile";
  const complain = (problem: string): never => source.complain(key, problem);
  const misplaced = draft.quorum.lines[0];
  if (misplaced !== undefined) {
    source.complain(misplaced.slice(0, misplaced.indexOf("=")), `belongs in ${given}; move the line there`);
  }
  const file = locate(given, source.file);
  let text: string;
  try {
    text = decodeStoredText(readBounded(file));
  } catch (error) {
    const isMissing = (error as NodeJS.ErrnoException).code === "ENOENT";
    return complain(
      `${file} cannot be read${isMissing ? "; first check that its volume is mounted, and otherwise correct the name" : `: ${describeSystemError(error)}`}`,
    );
  }
  const read = parseProperties(text);
  if (read.kind === "malformed") return complain(`${file}:${read.line}: ${read.reason}`);
  for (const property of read.properties) {
    if (/^(server|group|weight)\./.test(property.key)) continue;
    const remedy =
      property.key === "version"
        ? "the version is the ending of the file's name; remove the line"
        : "only members belong in this file; move the line to zoo.cfg";
    complain(`${file}:${property.line}: ${property.key}: ${remedy}`);
  }
  if (read.properties.length === 0) return undefined;
  const lines = read.properties.map((property) => `${property.key}=${property.value}`);
  // A zxid has up to 53 bits.
  const version = /\.(1?[0-9a-fA-F]{1,13})$/.exec(file)?.[1];
  if (version !== undefined) lines.push(`version=${version}`);
  const config = QuorumConfig.parse(lines.join("\n"));
  if ("error" in config)
    return complain(`${file}: ${config.key === undefined ? "" : `${config.key}: `}${reasonOf(config, lines)}`);
  const warnings = read.properties.flatMap((property) => {
    const problem = misreadLine(property, true);
    return problem === undefined ? [] : [`${source.where(key)}: ${file}:${property.line}: ${property.key}: ${problem}`];
  });
  return { config, key, warnings };
}

function reasonOf({ key, reason }: ConfigError, lines: readonly string[]): string {
  // An error without a key may be about what follows a comma in a line.
  const suspects = lines.filter((line) => line.startsWith(key === undefined ? "server." : `${key}=`));
  return suspects.map((line) => mistakeIn(line.slice(line.indexOf("=") + 1))).find(Boolean) ?? reason;
}

function keyOfLine(id: number, { written }: ConfigSource): string {
  return written(`server.${id}`) || !written("dynamicConfigFile") ? `server.${id}` : "dynamicConfigFile";
}

function clientPortWarning(draft: ConfigDraft, { id }: Member, source: ConfigSource): string[] {
  if (draft.clientPort !== undefined || draft.secureClientPort !== undefined) return [];
  return [
    `${source.where(keyOfLine(id, source))}: this server has no client port, so no client or health check can connect to it; write e.g. clientPort=2181`,
  ];
}

/**
 * A relative name is resolved against the working directory, as in Java. The exception is this configuration file's own
 * `zoo.cfg.dynamic.…`, which is always beside it.
 */
function locate(given: string, configFile: string | undefined): string {
  if (configFile !== undefined && given.startsWith(`${path.basename(configFile)}.dynamic`)) {
    const beside = path.join(path.dirname(configFile), given);
    if (fs.existsSync(beside)) return beside;
  }
  return path.resolve(given);
}

function readText(file: string): string | undefined {
  try {
    return decodeStoredText(readBounded(file));
  } catch {
    return undefined;
  }
}

/** A single voter runs standalone, unless standaloneEnabled is false. */
function isAlone(draft: ConfigDraft, config: QuorumConfig, key: string, { complain }: ConfigSource): boolean {
  const { standaloneEnabled } = draft.ensemble;
  if (config.voters.length > 1 || !standaloneEnabled) return false;
  if (config.observers.length > 0) {
    complain(key, "one participant alone has no observers; add participants or write standaloneEnabled=false");
  }
  return true;
}

function ownMember(
  config: QuorumConfig,
  serverId: number | undefined,
  dataDir: string,
  key: string,
  source: ConfigSource,
): Member {
  const file = path.join(dataDir, "myid");
  const ids = [...config.members.keys()].join(", ");
  if (serverId === undefined) {
    // A command with an id could be pasted on any server, and give two servers the same id.
    const create = isWindowsPath(file)
      ? `create that file with the text ${ids}`
      : `write mkdir -p ${shellQuote(dataDir)} && echo ${ids} > ${shellQuote(file)}`;
    const advice =
      config.members.size === 1
        ? create
        : "create that file with the N of the server.N line that has this server's own address and ports";
    throw new MissingServerIdError(
      `${source.where(key)}: which of the servers ${ids} this is must be in ${file}. First ${CHECK_MOUNTS}. ` +
        `If they are, ${advice}`,
      ExitCode.invocation,
    );
  }
  const own = config.members.get(serverId);
  if (own === undefined) {
    throw new UnlistedServerError(
      `${file}:1: ${serverId} is none of the servers ${ids} of ${source.where(key)}. ` +
        adviceIfUnlisted(serverId, key, source),
      ExitCode.invocation,
    );
  }
  return own;
}

/**
 * A server that waits for a reconfig to add it stores the leader's list, which lacks it. Its line then survives only in
 * an earlier file. That file also has the lines of other servers, so only the address shows whether `myid` is right.
 */
function adviceIfUnlisted(serverId: number, key: string, { file }: ConfigSource): string {
  const checkId = "First check that myid has the N of the server.N line with this server's own address and ports";
  if (key !== "dynamicConfigFile" || file === undefined)
    return `${checkId}. If it has no line, see ${cite("membership")}`;
  const earlier = earlierMemberLine(file, serverId);
  if (earlier === undefined) return `${checkId}. If it has no line, see ${cite("reconfig")}`;
  return (
    `${checkId}. ${earlier.file} has the line "${earlier.line}". Only if that is this server's own line, and ` +
    `a reconfig is adding it or has just added it, edit ${file}: replace the dynamicConfigFile line with the lines ` +
    "of the file that it names, and add the quoted line. Then start the server. If a reconfig has removed it, leave it stopped"
  );
}

/** The client addresses in the `server.N` line take precedence; their keys may repeat them. Java: setupClientPort. */
function takeClientPorts(draft: ConfigDraft, own: Member, { complain }: ConfigSource): void {
  for (const port of ["client", "secureClient"] as const) {
    const listed = own[`${port}Address`];
    if (listed === undefined) continue;
    const { host, port: tcpPort } = splitAddress(listed);
    const address = isWildcard(host) ? undefined : host;
    const { [`${port}Port` as const]: givenPort, [`${port}PortAddress` as const]: givenHost } = draft;
    if (givenPort !== undefined) {
      const given = givenHost === undefined || isWildcard(givenHost) ? undefined : givenHost;
      const sameHost = given === undefined || plainHost(given) === plainHost(address ?? "");
      if (givenPort !== tcpPort || !sameHost) {
        const repeated = `${given ?? "every interface"}, port ${givenPort}`;
        complain(`${port}Port`, `${repeated} differs from server.${own.id}, which says ${listed}; make the two agree`);
      }
    }
    draft[`${port}Port`] = tcpPort;
    if (address === undefined) delete draft[`${port}PortAddress`];
    else draft[`${port}PortAddress`] = address;
  }
}

function isWildcard(host: string): boolean {
  return host === "0.0.0.0" || host === "::" || host === "[::]";
}
function plainHost(host: string): string {
  const bare = host.replace(/^\[|\]$/g, "").toLowerCase();
  return bare === "localhost" ? "127.0.0.1" : bare;
}

function ensembleOf(draft: ConfigDraft, config: QuorumConfig, own: Member, source: ConfigSource): EnsembleConfig {
  const { file } = source;
  const proposed = file === undefined ? undefined : readProposed(`${file}.dynamic.next`, config);
  return {
    ...draft.ensemble,
    peerType: own.role,
    members: config.text(),
    proposedMembers: proposed?.text(),
    configFile: file !== undefined && draft.server.reconfigEnabled ? path.basename(file) : undefined,
    configDirectory: file === undefined ? undefined : path.dirname(file),
  };
}

/** Reads a proposed configuration. As in Java, a torn file is ignored: its proposal was never acknowledged. */
function readProposed(file: string, current: QuorumConfig): QuorumConfig | undefined {
  const read = parseProperties(readText(file) ?? "");
  if (read.kind === "malformed" || read.properties.length === 0) return undefined;
  const config = QuorumConfig.parse(read.properties.map(({ key, value }) => `${key}=${value}`).join("\n"));
  return "error" in config || config.version <= current.version ? undefined : config;
}

function quorumPortsOf(draft: ConfigDraft, config: QuorumConfig, own: Member, source: ConfigSource): QuorumPorts {
  const { quorum } = draft;
  const members = [...config.members.values()];
  const many = members.find(({ quorumAddresses }) => quorumAddresses.length > 1);
  if (many !== undefined && draft.ensemble.multiAddress !== true) {
    source.complain(`server.${many.id}`, "has several addresses; write multiAddress.enabled=true");
  }
  const rewrittenFile = draft.server.reconfigEnabled ? source.file : undefined;
  const tlsWanted = quorum.tlsOn || quorum.plainToo;
  if (tlsWanted && quorum.tls.keyStore === undefined) {
    const key = "ssl.quorum.keyStore.location";
    source.complain(key, `is missing; write e.g. ${key}=/etc/zookeeper/server.pem`);
  }
  const trustError = tlsWanted ? missingTrust(quorum.tls, QUORUM_TLS, quorum.tlsOn ? "client" : "server") : undefined;
  if (trustError !== undefined) source.complain("ssl.quorum.trustStore.location", trustError);
  return {
    key: keyOfLine(own.id, source),
    quorumAddresses: own.quorumAddresses,
    electionAddresses: own.electionAddresses,
    own,
    clientTls: laterClientTls(draft),
    listenOnAllIPs: quorum.listenOnAllIPs,
    bindTries: quorum.bindTries,
    keepAlive: quorum.keepAlive,
    tls: tlsWanted ? quorum.tls : undefined,
    tlsOut: quorum.tlsOn,
    plainToo: quorum.plainToo,
    hosts: hostsOf(members),
    configDirectory: rewrittenFile === undefined ? undefined : path.dirname(rewrittenFile),
    configMode: rewrittenFile === undefined ? undefined : (fs.statSync(rewrittenFile).mode & 0o777) | 0o600,
  };
}

function laterClientTls({ server, tls }: ConfigDraft): TlsSettings | undefined {
  const isComplete =
    tls.keyStore !== undefined && ((tls.clientAuth ?? "need") !== "need" || !missingTrust(tls, CLIENT_TLS));
  return server.reconfigEnabled && isComplete ? tls : undefined;
}

export function hostsOf(members: readonly Member[]): string[] {
  const addresses = members.flatMap((member) => [...member.quorumAddresses, ...member.electionAddresses]);
  return [...new Set(addresses.map((address) => splitAddress(address).host))];
}

function warningsOf(config: QuorumConfig, key: string, { where }: ConfigSource): string[] {
  const count = config.voters.length;
  if (count <= 2) return [`${where(key)}: an ensemble of ${count} tolerates no failure; that takes three participants`];
  if (count % 2 === 0) return [`${where(key)}: ${count} participants tolerate no more failures than ${count - 1}`];
  return [];
}

/** A session id holds only the low byte of its server's id. */
function idWarnings(config: QuorumConfig, key: string, { where }: ConfigSource): string[] {
  const ids = [...config.members.keys()];
  return ids
    .filter((id) => id > 255)
    .map((id) => {
      const colliding = ids.find((other) => other !== id && other % 256 === id % 256);
      const risk = colliding === undefined ? "" : `, so they can collide with those of server ${colliding}`;
      return `${where(key)}: server id ${id} is above 255: its session ids hold only the low byte${risk}`;
    });
}

function peerTypeWarning(draft: ConfigDraft, own: Member, { written, where }: ConfigSource): string[] {
  if (!written("peerType") || draft.ensemble.peerType === own.role) return [];
  return [`${where("peerType")}: server.${own.id} is in the list as ${own.role}, which takes precedence`];
}
