/**
 * Runs an Apache ZooKeeper server in place of one of ours. It reports no protocol events (facts), so its role and epoch
 * are polled from the four-letter word `srvr` and its currentEpoch file.
 */
import type { ChildProcess } from "node:child_process";
import { spawn } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { ExitCode, StartError } from "../../net/system/start-error.ts";
import type { Micros } from "../../sim/base/time.ts";
import { MICROS_PER_MILLI } from "../../sim/base/time.ts";
import type { Scenario } from "../../sim/scenario/scenario.ts";
import type { LocalServer } from "./layout.ts";
import type { Launched, ProcessEvents } from "./server-process.ts";
import { monotonicMicros } from "./messages.ts";
import { fourLetterWord, modeOf } from "./four-letter-word.ts";
import type { FactName } from "../../sim/faults/when.ts";
import { ROLE_CODES } from "../../sim/faults/fact-listener.ts";

/** The jars of Debian's libzookeeper-java (whose manifest lists the rest), libslf4j-java and liblog4j1.2-java. */
export const DEBIAN_JARS: readonly string[] = ["zookeeper.jar", "slf4j-log4j12.jar", "log4j-1.2.jar"].map(
  (jar) => `/usr/share/java/${jar}`,
);
export const SMALL_JVM: readonly string[] = ["-Xmx256m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1"];
const MAIN = "org.apache.zookeeper.server.quorum.QuorumPeerMain";
/** Old releases have log4j, newer ones logback. */
const LOG4J = `log4j.rootLogger=WARN, OUT
log4j.appender.OUT=org.apache.log4j.ConsoleAppender
log4j.appender.OUT.layout=org.apache.log4j.PatternLayout
log4j.appender.OUT.layout.ConversionPattern=%d{ISO8601} %-5p [%t:%C{1}@%L] - %m%n
`;
const LOGBACK = `<configuration>
  <appender name="OUT" class="ch.qos.logback.core.ConsoleAppender"><encoder><pattern>%d %-5p [%t:%C{1}@%L] - %m%n</pattern></encoder></appender>
  <root level="WARN"><appender-ref ref="OUT"/></root>
</configuration>
`;
/** Generous limits, since ticks are short here and a JVM starts slowly. */
const LINES: readonly string[] = ["admin.enableServer=false", "initLimit=100", "syncLimit=20"];
const POLL_MS = 50;
const ANSWER_MS = 1000;
const STDERR_MAX = 2000;
/** The exit code of a JVM that has shut down on request. */
const EXIT_SIGTERM = 143;
const NO_EPOCH = { epoch: 0, since: 0 };
/** Kills the process with this id when standard input closes, that is, when the parent exits. */
const WATCHDOG = 'read _; kill -9 "$0"';

/** `directory`: an unpacked release; by default Debian's packages. APACHE_CLASSPATH comes first. Throws if missing. */
export function apacheClassPath(directory: string | undefined = process.env["VIVARIUM_APACHE"]): string {
  const needed = directory === undefined ? DEBIAN_JARS : [path.join(directory, "lib")];
  const missing = needed.find((file) => !fs.existsSync(file));
  if (missing === undefined) {
    const jars = directory === undefined ? needed : needed.map((folder) => `${folder}/*`);
    return [process.env["APACHE_CLASSPATH"], ...jars].filter(Boolean).join(":");
  }
  const how =
    directory === undefined
      ? "install Debian's package zookeeper, or name the directory of a release in VIVARIUM_APACHE"
      : "VIVARIUM_APACHE has to name the directory of an unpacked release";
  throw new StartError(`there is no ${missing}: ${how}`, ExitCode.invocation);
}

/** A scenario's settings as lines of zoo.cfg. The names are the same, but Apache counts `preAllocSize` in kilobytes. */
export function apacheLines({ preAllocSize = 0, ...config }: Scenario["config"]): string[] {
  const settings = Object.entries({ ...config, preAllocSize: Math.ceil(preAllocSize / 1024) });
  const isPlain = (value: unknown): value is number | boolean =>
    typeof value === "number" || typeof value === "boolean";
  return [...LINES, ...settings.flatMap(([key, value]) => (isPlain(value) ? `${key}=${value}` : []))];
}

/** Writes the log settings into `directory`, and returns the arguments of `java`. `log4j`: further lines of settings. */
export function prepareApache(
  { directory, configFile }: Pick<LocalServer, "directory" | "configFile">,
  classPath: string,
  flags: readonly string[] = SMALL_JVM,
  log4j = "",
): string[] {
  fs.writeFileSync(path.join(directory, "log4j.properties"), LOG4J + log4j);
  fs.writeFileSync(path.join(directory, "logback.xml"), LOGBACK);
  return [...flags, "-cp", `${directory}:${classPath}`, MAIN, configFile];
}

export class ApacheProcess implements Launched {
  readonly ready = true;
  readonly #server: LocalServer;
  readonly #classPath: string;
  readonly #flags: readonly string[];
  readonly #events: ProcessEvents;
  #child: ChildProcess | undefined;
  #gone: Promise<void> = Promise.resolve();
  #ending = false;
  #role = "";

  /** `flags`: further arguments of the JVM. */
  constructor(classPath: string, server: LocalServer, events: ProcessEvents, flags: readonly string[] = []) {
    this.#flags = [...SMALL_JVM, ...flags];
    this.#server = server;
    this.#classPath = classPath;
    this.#events = events;
  }

  get pid(): number | undefined {
    return this.#child?.pid;
  }
  signal(signal: NodeJS.Signals): void {
    this.#child?.kill(signal);
  }
  /** Starts the JVM. An Apache server never waits for a fault to be injected, so later calls do nothing. */
  answer(): void {
    if (this.#child !== undefined) return;
    const log = fs.openSync(this.#server.logFile, "a");
    const child = spawn("java", prepareApache(this.#server, this.#classPath, this.#flags), {
      stdio: ["ignore", log, log],
      detached: true,
    });
    fs.closeSync(log);
    this.#child = child;
    const watchdog =
      child.pid === undefined
        ? undefined
        : spawn("sh", ["-c", WATCHDOG, String(child.pid)], { stdio: ["pipe", "ignore", "ignore"], detached: true });
    const polling = setInterval(() => void this.#poll(), POLL_MS);
    this.#gone = new Promise((resolve) => {
      const ended = (code: number | null, signal: NodeJS.Signals | null, why?: string): void => {
        clearInterval(polling);
        // End the watchdog before another process can reuse the id.
        if (watchdog?.kill("SIGKILL") === true) watchdog.once("exit", () => resolve());
        else resolve();
        if (!this.#ending) this.#events.ended({ code, signal, stderr: why ?? this.#stderr() });
      };
      child.once("exit", (code, signal) => ended(code === EXIT_SIGTERM ? 0 : code, signal));
      child.once("error", (error) => child.pid === undefined && ended(null, null, error.message));
    });
  }
  async end(now: boolean): Promise<void> {
    this.#ending = true;
    this.signal(now ? "SIGKILL" : "SIGTERM");
    await this.#gone;
  }

  #stderr(): string {
    return fs.readFileSync(this.#server.logFile, "utf8").slice(-STDERR_MAX).trim();
  }

  async #poll(): Promise<void> {
    const answer = await fourLetterWord(this.#server.clientPort, "srvr", ANSWER_MS);
    // An answer can be read after the server's exit, when its role is void and its files may be gone.
    const hasExited = (this.#child?.exitCode ?? this.#child?.signalCode) !== null;
    if (answer === undefined || hasExited || this.#ending) return;
    const mode = modeOf(answer);
    const code = { leader: ROLE_CODES.leading, follower: ROLE_CODES.following, observer: ROLE_CODES.observing }[
      mode ?? ""
    ];
    const { epoch, since } = code === undefined ? NO_EPOCH : this.#epoch();
    const role = `${code} ${epoch}`;
    if (role === this.#role) return;
    const emit = (at: Micros, name: FactName, a: number, b: number): void =>
      this.#events.message({ kind: "fact", at, name, a, b });
    const now = monotonicMicros();
    if (this.#role === "") emit(now, "recovered", 0, 0);
    this.#role = role;
    // Report the leader before its followers, whichever was polled first.
    const leads = code === ROLE_CODES.leading;
    if (leads) emit(since, "established", epoch, 0);
    emit(leads ? since : now, "role", code ?? ROLE_CODES.looking, epoch);
  }
  /** Its current epoch, and when it wrote that. */
  #epoch(): typeof NO_EPOCH {
    const file = path.join(this.#server.directory, "data", "version-2", "currentEpoch");
    const { mtimeMs } = fs.statSync(file);
    return {
      epoch: Number(fs.readFileSync(file, "utf8")),
      since: monotonicMicros() - Math.round((Date.now() - mtimeMs) * MICROS_PER_MILLI),
    };
  }
}
