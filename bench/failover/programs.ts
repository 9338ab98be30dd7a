/**
 * Builds and runs the programs in clients/, one for each library, and collects what their clients report.
 *
 * A program takes the arguments HOSTS GROUPS SESSION_TIMEOUT INTERVAL, with times in ms, and prints `ready` when its
 * clients are connected. The first line on its standard input starts the writers, and the second stops them. It then
 * prints `stopped`, and keeps its sessions until its input ends. A writer creates the sequential nodes
 * /writes/GROUP/KIND-NUMBER- one at a time, waits INTERVAL after each, and repeats none. A client reports with the line
 * `WHAT KIND GROUP TIME DETAIL`: see {@link Report}.
 */
import path from "node:path";
import { createInterface } from "node:readline";
import { compileJava, startJava } from "../../test/interop/support/java.ts";
import { Process, run, temporaryDirectory } from "../../test/interop/support/processes.ts";
import { CURATOR_JARS, repositoryPath } from "../../test/interop/support/servers.ts";
import { until } from "../../test/support/until.ts";
import { SESSION_TIMEOUT, TIME_LIMIT } from "./setup.ts";
import { type Client, type Kind, KINDS, type Report } from "./tally.ts";

/** A group has one client of each kind. */
export const GROUPS = 12;
const WRITE_INTERVAL = 100;
const FOLDER = "bench/failover/clients";
const REPORT = /^(session|disconnected|written|failed|revoked|event) (\w+) (\d+) (\d+) (\S+)$/;

/** Starts the program of each library, by the library's name. */
export type Programs = Readonly<Record<string, (args: readonly string[]) => Process>>;

export async function buildPrograms(): Promise<Programs> {
  const classPath = await compileJava("CuratorClients", CURATOR_JARS, FOLDER);
  const binary = path.join(temporaryDirectory("c"), "clients");
  const source = repositoryPath(FOLDER, "c-clients.c");
  const built = await run("gcc", [
    "-std=gnu11",
    "-Wall",
    "-Wextra",
    "-o",
    binary,
    source,
    "-lzookeeper_mt",
    "-lpthread",
  ]);
  if (built.code !== 0) throw new Error(`gcc cannot build the C client's program; run .ci/packages\n${built.output}`);
  return {
    Curator: (args) => startJava(classPath, "CuratorClients", args),
    kazoo: (args) => new Process("/usr/bin/python3", [repositoryPath(FOLDER, "kazoo_clients.py"), ...args]),
    "the C client": (args) => new Process(binary, args),
    "our client": (args) => new Process(process.execPath, [repositoryPath(FOLDER, "vivarium-clients.ts"), ...args]),
  };
}

/** The running programs of one round. */
export class Clients {
  readonly all: readonly Client[] = KINDS.flatMap((kind) =>
    Array.from({ length: GROUPS }, (_, group) => ({ kind, group, reports: [] })),
  );
  readonly #running: { readonly library: string; readonly child: Process; readonly said: Set<string> }[] = [];

  constructor(programs: Programs, hosts: string) {
    for (const [library, start] of Object.entries(programs)) {
      const child = start([hosts, GROUPS, SESSION_TIMEOUT, WRITE_INTERVAL].map(String));
      const said = new Set<string>();
      createInterface({ input: child.child.stdout! }).on("line", (line) => {
        const [, what, kind, group, at, detail] = REPORT.exec(line) ?? [];
        if (what === undefined) return void said.add(line);
        const client = this.all[KINDS.indexOf(kind as Kind) * GROUPS + Number(group)]!;
        client.reports.push({ what: what as Report["what"], at: Number(at), detail: detail! });
      });
      this.#running.push({ library, child, said });
    }
  }

  /** Resolves when every latch leads, every watch is set, and the writers have been told to begin. */
  async start(): Promise<void> {
    await this.#awaitLine("ready");
    this.#tell("start");
  }

  /** Resolves when no write is under way. */
  async stopWriters(): Promise<void> {
    this.#tell("stop");
    await this.#awaitLine("stopped");
  }

  /** Waits for a condition, and fails at once if a program ends. */
  async until(what: string, holds: () => boolean | Promise<boolean>): Promise<void> {
    const ask = (): boolean | Promise<boolean> => {
      for (const { library, child } of this.#running) {
        if (child.code === undefined) continue;
        throw new Error(`the program of ${library} ended with ${child.code}\n${child.output.slice(-2000)}`);
      }
      return holds();
    };
    await until(what, ask, TIME_LIMIT);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#running.map(({ child }) => child.stop("SIGKILL")));
  }

  #tell(line: string): void {
    for (const { child } of this.#running) child.child.stdin!.write(`${line}\n`);
  }

  async #awaitLine(line: string): Promise<void> {
    for (const { library, said } of this.#running)
      await this.until(`the program of ${library} prints "${line}"`, () => said.has(line));
  }
}
