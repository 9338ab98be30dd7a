/**
 * Drives a process that runs one workload, and counts its requests at the server. The process prints `ok` at its start.
 * Each trial then takes three lines: `PATH SIZE` prepares, `run` measures, and `verify` checks and closes the sessions.
 * Each is answered with `ok`. `run` is answered at its start, and with `ok CPU STALL` at its end. An error ends the process.
 */
import { createInterface } from "node:readline";
import type { ZooKeeper } from "vivarium/connect";
import { fourLetterWord, type Process } from "../../test/interop/support/processes.ts";
import type { Workload } from "./workloads.ts";

/** Times are milliseconds. */
export type Cost = Readonly<Record<"requests" | "cpu" | "stall" | "elapsed", number>>;

export interface Setting {
  readonly port: number;
  /** Makes the writes that are not measured. */
  readonly writer: ZooKeeper;
  readonly workload: Workload;
  /** For one trial, in milliseconds. */
  readonly limit: number;
}

/** Named as a queue's item and filled as a service's instance, so that every recipe can read it. */
function item(parent: string, i: number, port: number): [path: string, data: string] {
  const id = `qn-${String(i).padStart(10, "0")}`;
  const instance = { name: "items", id, address: "host", port, registrationTimeUTC: 0, serviceType: "STATIC" };
  return [`${parent}/${id}`, JSON.stringify(instance)];
}

export class Side {
  readonly #process: Process;
  readonly #setting: Setting;
  readonly #lines: AsyncIterator<string>;
  #started: Promise<unknown> | undefined;

  constructor(process: Process, setting: Setting) {
    this.#process = process;
    this.#setting = setting;
    this.#lines = createInterface({ input: process.child.stdout! })[Symbol.asyncIterator]();
  }

  /** Undefined if the trial has not finished within the limit, which ends the process. */
  async trial(size: number): Promise<Cost | undefined> {
    const { writer, workload, limit } = this.#setting;
    await (this.#started ??= this.#answer());
    const root = await writer.create("/run-", "", { mode: "persistent_sequential" });
    const path = `${root}/items`;
    if ((workload.before ?? workload.during) !== undefined) await writer.create(path, "");
    if (workload.before === "create") {
      await Promise.all(Array.from({ length: size }, (_, i) => writer.create(...item(path, i, 1))));
    }
    const timer = setTimeout(() => void this.#process.stop("SIGKILL"), limit);
    try {
      const cost = await this.#measure(path, size).finally(() => clearTimeout(timer));
      await writer.delete(root, { recursive: true });
      return cost;
    } catch (error) {
      if (this.#process.child.killed) return undefined;
      throw error;
    }
  }

  async #measure(path: string, size: number): Promise<Cost> {
    await this.#ask(`${path} ${size}`);
    const first = await this.#packets();
    const before = await this.#packets();
    const began = performance.now();
    await this.#ask("run");
    const writes = await this.#write(path, size);
    const [cpu, stall] = (await this.#answer()).split(" ").map(Number) as [number, number];
    const elapsed = performance.now() - began;
    const requests = (await this.#packets()) - before - (before - first) - writes;
    await this.#ask("verify");
    return { requests, cpu, stall, elapsed };
  }

  /** One write at a time, so that a cache cannot handle all as one change. Returns their number. */
  async #write(path: string, size: number): Promise<number> {
    const { writer, workload } = this.#setting;
    if (workload.during === undefined) return 0;
    if (workload.during === "create") {
      for (let i = 0; i < size; i++) await writer.create(...item(path, i, 1));
      return size;
    }
    for (let i = 0; i < size; i++) await writer.setData(...item(path, i, 2));
    await writer.create(...item(path, size, 2));
    return size + 1;
  }

  async #packets(): Promise<number> {
    const count = /Received: (\d+)/.exec((await fourLetterWord(this.#setting.port, "srvr", 30_000)) ?? "");
    if (count === null) throw new Error("the server did not answer srvr");
    return Number(count[1]);
  }

  #ask(line: string): Promise<string> {
    this.#process.child.stdin!.write(`${line}\n`);
    return this.#answer();
  }

  async #answer(): Promise<string> {
    for (let line = await this.#lines.next(); line.done !== true; line = await this.#lines.next()) {
      if (line.value.startsWith("ok ")) return line.value.slice(3);
    }
    const code = await this.#process.ended;
    throw new Error(`exit code ${code}\n${this.#process.output.replace(/^ok .*\n/gm, "").slice(-2000)}`);
  }
}
