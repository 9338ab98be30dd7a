/** Lays out a local ensemble: a directory, a zoo.cfg, an id and three loopback ports for each server. */
import fs from "node:fs";
import path from "node:path";
import { ExitCode, StartError } from "../../net/system/start-error.ts";
import { freePort, isFree } from "./free-port.ts";
import type { OutputKind } from "../../net/system/output-file.ts";
import { whyProtected } from "../../net/system/output-file.ts";

export interface LocalServer {
  readonly id: number;
  readonly observer: boolean;
  readonly clientPort: number;
  /** The client port that `basePort` asked for, if it was left to a proxy. */
  readonly proxyPort?: number;
  readonly quorumPort: number;
  readonly electionPort: number;
  /** Its zoo.cfg and log file are in here, its data in `data` below. */
  readonly directory: string;
  readonly configFile: string;
  readonly logFile: string;
}

export interface LayoutOptions {
  readonly servers: number;
  readonly observers: number;
  /** Undefined: 2181, or the next free range. 0: any free ports. */
  readonly basePort: number | undefined;
  readonly dataDir: string;
  readonly admin?: boolean;
  /** Leave the client ports to a proxy; the servers listen on free ones. */
  readonly proxied?: boolean;
  /** Further lines for every zoo.cfg, as `key=value`. */
  readonly lines: readonly string[];
  /** The ports at which one server reaches another, such as a proxy's. Default: the real ones. */
  readonly routes?: (from: LocalServer, to: LocalServer) => Promise<PeerPorts>;
}

const HOST = "127.0.0.1";
const DEFAULT_BASE = 2181;
/** From the first client port to the first quorum port, and to the first election port: 2181, 2888, 3888. */
const TO_QUORUM = 707;
const TO_ELECTION = 1707;
/** 8181 and up: on a developer's machine, 8080 belongs to the application. */
const TO_ADMIN = 6000;
/** How many higher base ports are tried when the default ones are taken. */
const BASES_TRIED = 50;
const BASE_STEP = 10;
/** A larger log file is rotated at the next start, and one old file is kept. */
const LOG_FILE_MAX = 10 * 1024 * 1024;
const CONFIG_FILE: OutputKind = {
  name: "a zoo.cfg that vivarium ensemble wrote",
  head: /^# Written by `vivarium ensemble`/m,
};

/** Chooses ports, creates the directories, and writes myid and zoo.cfg. Throws {@link StartError}. */
export async function layOut(options: LayoutOptions): Promise<LocalServer[]> {
  const dataDir = path.resolve(options.dataDir);
  checkEarlier(dataDir, options.servers);
  const ports = await choosePorts(options.servers + options.observers, options.basePort);
  if (options.proxied)
    for (const [i, port] of ports.entries())
      ports[i] = { ...port, proxyPort: port.clientPort, clientPort: await freePort() };
  const servers = ports.map((port, index): LocalServer => {
    const id = index + 1;
    const directory = path.join(dataDir, `server-${id}`);
    const files = { configFile: path.join(directory, "zoo.cfg"), logFile: path.join(directory, "server.log") };
    return { id, observer: id > options.servers, ...port, directory, ...files };
  });
  for (const { id, directory, configFile } of servers) {
    requireOwnFile(configFile, CONFIG_FILE);
    const myid = { name: `the myid of server ${id}`, head: new RegExp(`^\\s*${id}\\s*$`) };
    requireOwnFile(path.join(directory, "data", "myid"), myid);
  }
  const admin = options.admin ? await adminLines(servers, options) : [];
  try {
    for (const [i, server] of servers.entries()) {
      const seen: LocalServer[] = [];
      for (const other of servers) {
        const ports = other === server ? undefined : await options.routes?.(server, other);
        seen.push({ ...other, ...ports });
      }
      writeServer(server, seen, [...(admin[i] ?? []), ...options.lines]);
    }
  } catch (error) {
    const reason = (error as Error).message;
    throw new StartError(`--data-dir: ${dataDir} cannot be used: ${reason}`, ExitCode.dataDirectory);
  }
  return servers;
}

/** Throws a {@link StartError} if writing this file of an ensemble would replace a user's file. */
export function requireOwnFile(file: string, kind: OutputKind): void {
  const reason = whyProtected(file, kind);
  if (reason === undefined) return;
  throw new StartError(`--data-dir: ${reason}; choose another --data-dir for a new ensemble`, ExitCode.dataDirectory);
}

export function connectString(servers: readonly LocalServer[]): string {
  return servers.map(({ clientPort }) => `${HOST}:${clientPort}`).join(",");
}

/**
 * Refuses to change the number of voters of an existing data directory. A quorum of the new ensemble need not overlap a
 * quorum of the old one, so acknowledged writes could be lost.
 */
function checkEarlier(dataDir: string, servers: number): void {
  const before = earlierConfig(path.join(dataDir, "server-1")).match(/^server\.\d+=.*:participant$/gm)?.length ?? 0;
  if (before === 0 || before === servers) return;
  throw new StartError(
    `--servers: ${dataDir} holds an ensemble of ${before}; write --servers ${before}, or choose another --data-dir for a new ensemble`,
    ExitCode.invocation,
  );
}

/** As this command wrote it. With `reconfigEnabled`, the server takes the members out of zoo.cfg, and keeps the original. */
function earlierConfig(directory: string): string {
  const read = (name: string): string => fs.readFileSync(path.join(directory, name), "utf8");
  try {
    const text = read("zoo.cfg");
    return /^dynamicConfigFile=/m.test(text) ? read("zoo.cfg.bak") : text;
  } catch {
    return "";
  }
}

export type PeerPorts = Pick<LocalServer, "quorumPort" | "electionPort">;
type Ports = PeerPorts & Pick<LocalServer, "clientPort" | "proxyPort">;

async function choosePorts(count: number, basePort: number | undefined): Promise<Ports[]> {
  if (basePort === 0) return anyPorts(count);
  const wanted = basePort ?? DEFAULT_BASE;
  if (wanted + TO_ELECTION + count > 65_536) {
    const most = 65_536 - TO_ELECTION - count;
    throw new StartError(
      `--base-port: ${wanted} leaves no room for further ports; at most ${most}`,
      ExitCode.invocation,
    );
  }
  const taken = await firstTaken(portsFrom(wanted, count));
  if (taken === undefined) return portsFrom(wanted, count);
  for (let tried = 1; tried <= BASES_TRIED; tried++) {
    const base = wanted + tried * BASE_STEP;
    if (base + TO_ELECTION + count > 65_536) break;
    const ports = portsFrom(base, count);
    if ((await firstTaken(ports)) !== undefined) continue;
    if (basePort === undefined) return ports;
    const complaint = `port ${taken} is in use; stop what listens there or write e.g. --base-port ${base}`;
    throw new StartError(`--base-port: ${complaint}`, ExitCode.unexpected);
  }
  throw new StartError(
    `--base-port: port ${taken} is in use, and so are those above; write --base-port 0`,
    ExitCode.unexpected,
  );
}

function portsFrom(base: number, count: number): Ports[] {
  return Array.from({ length: count }, (_, i) => ({
    clientPort: base + i,
    quorumPort: base + TO_QUORUM + i,
    electionPort: base + TO_ELECTION + i,
  }));
}

async function firstTaken(ports: readonly Ports[]): Promise<number | undefined> {
  for (const { clientPort, quorumPort, electionPort } of ports) {
    for (const port of [clientPort, quorumPort, electionPort]) {
      if (!(await isFree(port))) return port;
    }
  }
  return undefined;
}

async function anyPorts(count: number): Promise<Ports[]> {
  const ports: Ports[] = [];
  while (ports.length < count) {
    ports.push({ clientPort: await freePort(), quorumPort: await freePort(), electionPort: await freePort() });
  }
  return ports;
}

/** For each server, the lines of its AdminServer. Its status page knows the others, so it outlives its server. */
async function adminLines(servers: readonly LocalServer[], { basePort, lines }: LayoutOptions): Promise<string[][]> {
  const ports: number[] = [];
  const pages: string[] = [];
  for (const { id, proxyPort, clientPort } of servers) {
    const usual = (proxyPort ?? clientPort) + TO_ADMIN;
    const port = basePort === 0 || usual > 65_535 ? await freePort() : usual;
    ports.push(port);
    // A server whose port is busy runs without an AdminServer.
    if (await isFree(port)) pages.push(`${id}=http://${HOST}:${port}`);
  }
  const isMoved = lines.some((line) => /^(zookeeper\.)?admin\.(serverPort|forceHttps|enableServer=false)/.test(line));
  const shared = isMoved || pages.length < 2 ? [] : [`admin.memberPages=${pages.join(",")}`];
  return ports.map((port) => [`admin.serverAddress=${HOST}`, `admin.serverPort=${port}`, ...shared]);
}

function writeServer(server: LocalServer, all: readonly LocalServer[], lines: readonly string[]): void {
  const dataDir = path.join(server.directory, "data");
  fs.mkdirSync(dataDir, { recursive: true });
  fs.writeFileSync(path.join(dataDir, "myid"), `${server.id}\n`);
  fs.writeFileSync(server.configFile, configText(server, all, dataDir, lines));
  const size = fs.statSync(server.logFile, { throwIfNoEntry: false })?.size ?? 0;
  if (size > LOG_FILE_MAX) fs.renameSync(server.logFile, `${server.logFile}.old`);
}

function configText(
  server: LocalServer,
  all: readonly LocalServer[],
  dataDir: string,
  lines: readonly string[],
): string {
  const voters = all.filter(({ observer }) => !observer);
  return [
    "# Written by `vivarium ensemble`, at every start.",
    "tickTime=2000",
    "initLimit=10",
    "syncLimit=5",
    `dataDir=${dataDir.replaceAll("\\", "\\\\")}`,
    `clientPort=${server.clientPort}`,
    `clientPortAddress=${HOST}`,
    "4lw.commands.whitelist=*",
    ...(server.observer ? ["peerType=observer"] : []),
    ...(voters.length === 1 ? ["standaloneEnabled=false"] : []),
    ...all.map(
      ({ id, quorumPort, electionPort, observer }) =>
        `server.${id}=${HOST}:${quorumPort}:${electionPort}:${observer ? "observer" : "participant"}`,
    ),
    ...lines,
    "",
  ].join("\n");
}
