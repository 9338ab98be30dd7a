/** The answers to four-letter words (Java: FourLetterCommands and org.apache.zookeeper.server.command). */
import { describeFullTree } from "../../pipeline/tree-bound.ts";
import type { Address, Context, Millis } from "../../actor.ts";
import type { SessionId } from "../../base/ids.ts";
import { formatSession, SESSION_NONE } from "../../base/ids.ts";
import { printable } from "../../base/printable.ts";
import { formatZxid, zxidHex } from "../../base/zxid.ts";
import type { ServerConfig } from "../../config.ts";
import { decodeUtf8 } from "../../jute/utf8.ts";
import type { ServerState } from "../../pipeline/state.ts";
import { portOf } from "../../quorum/config.ts";
import type { QuorumView } from "../../quorum/view.ts";
import type { Word } from "../../protocol/words.ts";
import { ASK_WHY } from "../../protocol/words.ts";
import { dumpGlobalSessions, dumpSessions, formatJavaDate } from "../../session/dump.ts";
import type { ZxidDigest } from "../../tree/digest-log.ts";
import { wchc, wchp, wchs } from "../../watch/dump.ts";
import type { Watcher } from "../../watch/watch-table.ts";
import type { ClientLink } from "../clients/connection.ts";
import { describeAcceptedLoss } from "../data-loss/loss-report.ts";
import type { ServerStatus } from "./monitor.ts";
import { connectionLine } from "./connection-line.ts";
import { formatAverage, metricLines, reportedNodeCount } from "./metrics.ts";

export interface WordSource extends ServerStatus {
  /** Bytes in the data and log directories, for the commands that measure them. */
  readonly directorySizes: readonly [data: number, log: number];
}

/** Words that answer even while the server does not serve. */
const ALWAYS: ReadonlySet<Word> = new Set<Word>(["ruok", "envi", "gtmk", "stmk", "isro"]);
const NOT_SERVING = "This ZooKeeper instance is not currently serving requests\n";

/** Whether `word` may be answered: srvr always, isro when read-only mode may occur. */
export function isWhitelisted(word: Word, { fourLetterWords, readOnlyModeEnabled }: ServerConfig): boolean {
  if (word === "srvr" || fourLetterWords.includes("*") || fourLetterWords.includes(word)) return true;
  return word === "isro" && readOnlyModeEnabled;
}

/** What `isro` reports. */
export function isReadOnly({ mode, refusesWrites }: ServerStatus): boolean {
  return mode === "read-only" || refusesWrites === true;
}

/** The answer to `srvr why`. */
function troubleOf(source: WordSource): string {
  const { waiting, refused, acceptedLoss, passwords = [], unprotected = [], config, state } = source;
  const lines =
    waiting === undefined ? [] : [`Waiting: ${waiting.reason}`, `Command: ${waiting.command}`, `Name: ${waiting.name}`];
  for (const problem of config.description.unboundPorts?.() ?? []) lines.push(`Warning: ${problem}`);
  for (const problem of [config.description.descriptorShortage?.(), refused, state && describeFullTree(state)])
    if (problem !== undefined) lines.push(`Warning: ${problem}`);
  if (acceptedLoss !== undefined) lines.push(`Note: ${describeAcceptedLoss(acceptedLoss)}`);
  return [...lines, ...passwords, ...unprotected].map((line) => `${printable(line)}\n`).join("");
}

/**
 * The answer's text; undefined closes the connection without a byte. `rest` is what followed the word. An answer that
 * grows with the server's load is a generator, and the server may change between its pieces.
 */
export function answerWord(
  cx: Context,
  source: WordSource,
  asking: ClientLink,
  word: Word,
  rest: Uint8Array,
): string | Generator<string> | undefined {
  const trouble = word === "srvr" && decodeUtf8(rest, 0, rest.length) === ASK_WHY ? troubleOf(source) : "";
  if (trouble !== "") return trouble;
  if (source.state === undefined && !ALWAYS.has(word)) return NOT_SERVING;
  const state = source.state!;
  switch (word) {
    case "ruok":
      return "imok";
    case "isro":
      return source.state === undefined ? "null" : isReadOnly(source) ? "ro" : "rw";
    case "gtmk":
      return String(source.trace.mask);
    case "stmk":
      source.trace.mask = maskOf(rest);
      return String(source.trace.mask);
    case "envi":
      return environment(source);
    case "srvr":
      return `${version(source, state)}${summary(source, state)}`;
    case "stat":
      return connections(`${version(source, state)}Clients:\n`, source, asking, "brief", summary(source, state));
    case "cons":
      return connections("", source, asking, "full", "");
    case "crst":
      for (const link of source.port.links()) link.resetStats();
      return "Connection stats reset.\n";
    case "srst":
      state.stats.reset();
      return "Server stats reset.\n";
    case "conf":
      return configuration(source, state);
    case "dirs":
      return `datadir_size: ${source.directorySizes[0]}\nlogdir_size: ${source.directorySizes[1]}\n`;
    case "dump":
      return dump(cx.wall - cx.now, source, state);
    case "wchs":
      return wchs(state.watches);
    case "wchc":
      return wchc(state.watches, sessionOf);
    case "wchp":
      return wchp(state.watches, sessionOf);
    case "mntr":
      return metricLines(source, cx.now);
    case "hash":
      return state.tree.digestLog.entries.map(digestLine).join("");
    case "telnet close":
      return undefined;
  }
}

function digestLine({ zxid, digest }: ZxidDigest): string {
  return `${zxidHex(zxid)}: ${BigInt.asIntN(64, digest.toBigInt())}\n`;
}

function version(source: WordSource, state: ServerState): string {
  const warning = source.mode === "read-only" ? "READ-ONLY mode; serving only read-only clients\n" : "";
  return `Zookeeper version: ${state.config.description.version}\n${warning}`;
}

function summary(source: WordSource, state: ServerState): string {
  const { stats, tree } = state;
  const { latencies } = stats;
  return [
    `Latency min/avg/max: ${latencies.min}/${formatAverage(latencies.average)}/${latencies.max}`,
    `Received: ${stats.packetsReceived}`,
    `Sent: ${stats.packetsSent}`,
    `Connections: ${source.port.connectionCount}`,
    `Outstanding: ${stats.inProcess}`,
    `Zxid: ${formatZxid(tree.lastProcessedZxid)}`,
    `Mode: ${source.mode}`,
    `Node count: ${reportedNodeCount(state)}`,
    source.mode === "leader" ? `Proposal sizes last/min/max: ${proposalSizes(state)}\n` : "",
  ].join("\n");
}

function proposalSizes({ stats }: ServerState): string {
  return `${stats.proposalSizeLast}/${stats.proposalSizeMin}/${stats.proposalSizeMax}`;
}

function* connections(
  head: string,
  { port }: WordSource,
  asking: ClientLink,
  form: "brief" | "full",
  tail: string,
): Generator<string> {
  yield head;
  for (const link of Array.from(port.links())) yield `${connectionLine(link, form, link === asking)}\n`;
  yield `\n${tail}`;
}

function environment(source: WordSource): string {
  return `Environment:\n${source.config.description.environment.map(([key, value]) => `${key}=${value}\n`).join("")}`;
}

function configuration(source: WordSource, { config }: ServerState): string {
  const { description } = config;
  const [dataSize, logSize] = source.directorySizes;
  const entries: [string, string | number][] = [
    ["clientPort", description.clientPort],
    ["secureClientPort", description.secureClientPort],
    ["dataDir", `${description.dataDir}/version-2`],
    ["dataDirSize", dataSize],
    ["dataLogDir", `${description.dataLogDir}/version-2`],
    ["dataLogSize", logSize],
    ["tickTime", config.tickTime],
    ["maxClientCnxns", config.maxClientCnxns],
    ["minSessionTimeout", config.minSessionTimeout],
    ["maxSessionTimeout", config.maxSessionTimeout],
    ["clientPortListenBacklog", description.clientPortListenBacklog],
    ["serverId", config.serverId],
  ];
  const text = entries.map(([key, value]) => `${key}=${value}\n`).join("");
  return `${text}${source.view === undefined ? "" : ensembleConfiguration(source.view, config)}`;
}

/** Ends with the text of the active configuration, without a line feed. */
function ensembleConfiguration(view: QuorumView, { ensemble }: ServerState["config"]): string {
  const me = view.current.members.get(view.myId) ?? view.lastSeen.members.get(view.myId);
  const ports = (addresses: readonly Address[] = []): string => addresses.map(portOf).join("|");
  const entries: [string, string | number][] = [
    ["initLimit", ensemble?.initLimit ?? 0],
    ["syncLimit", ensemble?.syncLimit ?? 0],
    ["electionAlg", 3],
    ["electionPort", ports(me?.electionAddresses)],
    ["quorumPort", ports(me?.quorumAddresses)],
    ["peerType", (me?.role ?? ensemble?.peerType) === "observer" ? 1 : 0],
  ];
  return `${entries.map(([key, value]) => `${key}=${value}\n`).join("")}membership: \n${view.current.text()}`;
}

/** `wallOffset` turns a monotonic time into one of the wall clock. */
function* dump(wallOffset: Millis, source: WordSource, { config, sessions, tree }: ServerState): Generator<string> {
  const wallOf = (at: Millis): Millis => at + wallOffset;
  const learns = source.mode === "follower" || source.mode === "observer" || source.mode === "read-only";
  const hasLocal = config.ensemble?.localSessionsEnabled === true;
  yield "SessionTracker dump:\n";
  if (hasLocal) {
    yield "Local ";
    yield* dumpSessions(sessions.local, wallOf);
    if (!learns) yield "Global ";
  }
  yield* learns ? dumpGlobalSessions(sessions) : dumpSessions(sessions, wallOf);
  const owners = [...tree.sessionsWithEphemerals()];
  yield `ephemeral nodes dump:\nSessions with Ephemerals (${owners.length}):\n`;
  for (const owner of owners) {
    yield `${formatSession(owner as SessionId)}:\n`;
    for (const path of tree.listEphemerals(owner)) yield `\t${path}\n`;
  }
  const buckets = [...source.port.deadlines()];
  const count = buckets.reduce((sum, [, links]) => sum + links.length, 0);
  yield `Connections dump:\nConnections Sets (${buckets.length})/(${count}):\n`;
  for (const [at, links] of buckets) {
    yield `${links.length} expire at ${formatJavaDate(wallOf(at))}:\n`;
    for (const link of links) yield `\tip: /${link.remote} sessionId: ${formatSession(link.session)}\n`;
  }
}

export function sessionOf(watcher: Watcher): ClientLink["session"] {
  return (watcher as Partial<ClientLink>).session ?? SESSION_NONE;
}

function maskOf(bytes: Uint8Array): bigint {
  let mask = 0n;
  for (let i = 0; i < 8; i++) mask = (mask << 8n) | BigInt(bytes[i] ?? 0);
  return BigInt.asIntN(64, mask);
}
