/**
 * Starts the servers under test on loopback: ours, or Apache ZooKeeper 3.9, from the same settings. The
 * interop tests run against ours unless INTEROP_SERVER=apache, which is how the tests themselves are tested.
 * APACHE_CLASSPATH and VIVARIUM_APACHE put another version of Apache's in its place: see real/servers/apache.ts.
 */
import { existsSync, mkdirSync, writeFileSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";
import { modeOf } from "../../../real/servers/four-letter-word.ts";
import { apacheClassPath, DEBIAN_JARS, prepareApache, SMALL_JVM } from "../../../real/servers/apache.ts";
import { COMMAND, ROOT } from "../../support/project.ts";
import { until } from "../../support/until.ts";
import { fourLetterWord, freePort, Process, temporaryDirectory } from "./processes.ts";

export type ServerKind = "vivarium" | "apache";

export type Settings = Readonly<Record<string, string | number | boolean>>;

export interface LaunchOptions {
  /** Flags for the JVM of an Apache server. */
  readonly javaFlags?: readonly string[];
  /** Use Debian's 3.8 as the Apache server. */
  readonly apache38?: boolean;
  /** Further lines of an Apache server's log settings. */
  readonly log4j?: string;
  /** The dist/cli/main.js of our server. Default: INTEROP_PROGRAM, or this checkout's. */
  readonly program?: string | undefined;
  /** A command that becomes the server's, such as `ip netns exec NAME`. */
  readonly prefix?: readonly string[];
}

export interface ServerOptions extends Pick<LaunchOptions, "apache38"> {
  readonly port?: number;
  /** Where configuration, logs and (unless `dataDir` is given) data go; a temporary directory by default. */
  readonly directory?: string;
  readonly dataDir?: string;
  /** Lines of zoo.cfg over the defaults below. */
  readonly config?: Settings;
  /** Settings that Apache takes only as Java system properties, and ours as keys of zoo.cfg. */
  readonly properties?: Settings;
  /** How long it may take to serve, ms. */
  readonly startTimeout?: number;
}

export interface RunningServer {
  readonly kind: ServerKind;
  readonly port: number;
  /** `host:port`, for clients. */
  readonly address: string;
  readonly dataDir: string;
  readonly pid: number;
  /** What it printed and logged. */
  log(): string;
  /** SIGTERM, and the exit code. */
  stop(): Promise<number>;
  /** Sends SIGKILL, and waits for the exit. */
  kill(): Promise<void>;
}

/** Where .ci/packages puts Apache ZooKeeper 3.9 and Curator. */
const INSTALLED = join(homedir(), ".cache/vivarium/apache-3.9.4");
export const CURATOR_JARS: readonly string[] = [join(INSTALLED, "curator/*")];

/** Super is `super:adm`. */
const SUPER_DIGEST = "super:r6E2C++zNwVMDz3XvPehmL0jqnY=";

export const DEFAULTS: Settings = {
  tickTime: 2000,
  clientPortAddress: "127.0.0.1",
  maxClientCnxns: 0,
  "4lw.commands.whitelist": "*",
  "admin.enableServer": false,
  "DigestAuthenticationProvider.superDigest": SUPER_DIGEST,
  preAllocSize: 64,
};

/** An Apache server that is still starting may accept `srvr` and never answer, so it is asked again after this many ms. */
const WORD_TIMEOUT = 500;

export function repositoryPath(...parts: readonly string[]): string {
  return join(ROOT, ...parts);
}

/** The server the interop tests are about. */
export function serverUnderTest(): ServerKind {
  const kind = process.env["INTEROP_SERVER"] ?? "vivarium";
  if (kind !== "vivarium" && kind !== "apache") throw new Error(`INTEROP_SERVER=${kind}: vivarium or apache`);
  return kind;
}

/** Starts a server and waits until it serves. */
export async function startServer(kind: ServerKind, options: ServerOptions = {}): Promise<RunningServer> {
  const port = options.port ?? (await freePort());
  const directory = options.directory ?? temporaryDirectory(kind);
  const dataDir = options.dataDir ?? join(directory, "data");
  mkdirSync(dataDir, { recursive: true });
  const { properties = {} } = options;
  const config = { ...DEFAULTS, ...options.config, dataDir, clientPort: port, ...(kind === "vivarium" && properties) };
  writeFileSync(join(directory, "zoo.cfg"), [...linesOf(config), ""].join("\n"));
  const javaFlags = [...SMALL_JVM, "-Xmx512m", ...linesOf(properties).map((line) => `-D${line}`)];
  const process_ = launchServer(kind, directory, { ...options, javaFlags });
  const log = (): string => process_.output;
  try {
    await until(
      `${kind} serves on port ${port}`,
      async () => {
        if (process_.code !== undefined) throw new Error(`${kind} ended with ${process_.code} at start`);
        return modeOf(await fourLetterWord(port, "srvr", WORD_TIMEOUT));
      },
      options.startTimeout ?? 60_000,
    );
  } catch (error) {
    await process_.stop("SIGKILL");
    throw new Error(`${String(error)}\n${log().slice(-4000)}`, { cause: error });
  }
  return {
    kind,
    port,
    address: `127.0.0.1:${port}`,
    dataDir,
    pid: process_.child.pid!,
    log,
    stop: () => process_.stop(),
    kill: async () => void (await process_.stop("SIGKILL")),
  };
}

/** Starts a server on the zoo.cfg in `directory`, as an operator would. Its output is appended to the file `out` there. */
export function launchServer(kind: ServerKind, directory: string, options: LaunchOptions = {}): Process {
  const { javaFlags, apache38, log4j, prefix = [], program = process.env["INTEROP_PROGRAM"] ?? COMMAND } = options;
  const configFile = join(directory, "zoo.cfg");
  const start = ([command, ...args]: readonly string[]): Process =>
    new Process(command!, args, { outputFile: join(directory, "out") });
  if (kind === "vivarium") return start([...prefix, process.execPath, program, "serve", configFile]);
  const classPath = apache38 === true ? DEBIAN_JARS.join(":") : classPathWith();
  return start([...prefix, "java", ...prepareApache({ directory, configFile }, classPath, javaFlags, log4j)]);
}

/** The directory of the release that `apache` stands for. */
export function apacheRelease(): string {
  const named = process.env["VIVARIUM_APACHE"];
  if (named !== undefined || existsSync(INSTALLED)) return named ?? INSTALLED;
  throw new Error(
    `${INSTALLED} is missing: run .ci/packages, which needs micromamba, or name an unpacked release of Apache ZooKeeper 3.9 in VIVARIUM_APACHE`,
  );
}

/** Class path of Apache's server, client and tools; `extra` come first. Fails when a jar is missing. */
export function classPathWith(...extra: readonly string[]): string {
  const missing = extra.find((file) => !existsSync(file.replace(/\*$/, "")));
  if (missing !== undefined) throw new Error(`${missing} is missing: run .ci/packages`);
  return [...extra, apacheClassPath(apacheRelease())].join(":");
}

export function linesOf(settings: Settings): string[] {
  return Object.entries(settings).map(([key, value]) => `${key}=${value}`);
}
