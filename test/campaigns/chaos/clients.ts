/**
 * Runs kazoo, Apache's Java client and Curator beside the load. They are self-checking programs in
 * test/interop/clients.
 */
import { compileJava, startJava } from "../../interop/support/java.ts";
import { until } from "../../support/until.ts";
import { Process } from "../../interop/support/processes.ts";
import { CURATOR_JARS, repositoryPath } from "../../interop/support/servers.ts";

const TIMEOUT = 60_000;
/** Each client must get at least this many writes acknowledged. */
const ACKNOWLEDGED_MIN = 50;

/** Compiled once for all ensembles of this process. */
let classPaths: Promise<[string, string]> | undefined;

interface RealClient {
  readonly name: string;
  readonly process: Process;
}

export class RealClients {
  readonly #clients: readonly RealClient[];
  #pauses = 0;

  private constructor(clients: readonly RealClient[]) {
    this.#clients = clients;
  }

  static async start(hosts: string): Promise<RealClients> {
    const kazoo = repositoryPath("test/interop/clients/ensemble_load.py");
    classPaths ??= Promise.all([compileJava("JavaLoad"), compileJava("CuratorLoad", CURATOR_JARS)]);
    const [java, curator] = await classPaths;
    const args = [hosts, `${ACKNOWLEDGED_MIN}`];
    const clients = [
      // Debian's Python, which has Debian's kazoo.
      { name: "kazoo", process: new Process("/usr/bin/python3", [kazoo, ...args]) },
      { name: "Java's client", process: startJava(java, "JavaLoad", args) },
      { name: "Curator", process: startJava(curator, "CuratorLoad", args) },
    ];
    const all = new RealClients(clients);
    await all.#await("is ready", (process) => process.output.includes("ready"));
    return all;
  }

  /** Resolves when none of them has a request under way. */
  async pause(): Promise<void> {
    this.#pauses += 1;
    this.#print("pause");
    await this.#await("pauses", (process) => process.output.split(/^paused$/m).length > this.#pauses);
  }

  resume(): void {
    this.#print("resume");
  }

  /**
   * Waits until each has written enough, ends their sessions, and returns a summary line for each. Throws their
   * problems.
   */
  async stop(): Promise<readonly string[]> {
    await this.#await(`has ${ACKNOWLEDGED_MIN} writes acknowledged`, (process) => /^enough$/m.test(process.output));
    this.#print("stop");
    await Promise.all(this.#clients.map(({ process }) => Promise.race([process.ended, limit()])));
    return this.#clients.map(({ name, process: { code, output } }) => {
      const acknowledged = Number(/^acknowledged (\d+)$/m.exec(output)?.[1]);
      if (code !== 0) throw new Error(`${name} ended with ${code}: ${output}`);
      if (!(acknowledged >= ACKNOWLEDGED_MIN)) {
        throw new Error(`${name} reports fewer than ${ACKNOWLEDGED_MIN} acknowledged writes\n${output}`);
      }
      return `${name}: ${acknowledged} writes acknowledged, none lost`;
    });
  }

  async kill(): Promise<void> {
    await Promise.all(this.#clients.map(({ process }) => process.stop("SIGKILL")));
  }

  #print(line: string): void {
    for (const { process } of this.#clients) process.child.stdin?.write(`${line}\n`);
  }

  async #await(what: string, condition: (process: Process) => boolean): Promise<void> {
    for (const { name, process } of this.#clients) {
      try {
        await until(`${name} ${what}`, () => condition(process) || process.code !== undefined, TIMEOUT);
      } catch (error) {
        throw new Error(`${String(error)}: ${process.output}`, { cause: error });
      }
      if (process.code !== undefined) throw new Error(`${name} ended with ${process.code}: ${process.output}`);
    }
  }
}

function limit(): Promise<void> {
  return new Promise((resolve) => void setTimeout(resolve, TIMEOUT).unref());
}
