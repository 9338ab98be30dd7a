// The parent's end of a worker. One process makes many searches, so that V8 compiles the simulator once.
import { fork } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync } from "node:fs";
import path from "node:path";

/** A passing test prints its warnings, so only the end of the output can explain a crash. */
const STDERR_KEPT = 2000;

/**
 * A worker is idle while the other builds have their turn. V8 would then discard compiled code, and compile it again in a
 * measured search. The large young generation only saves time.
 */
const V8_FLAGS = ["--no-memory-reducer", "--no-flush-bytecode", "--max-semi-space-size=32", "--no-parallel-scavenge"];

export class Searcher {
  #child;
  #closed;
  #stderr = "";

  /** `worker` is a bundle. The kit saves its failures in a new directory beside it. */
  constructor(worker) {
    // Variables such as VIVARIUM_RUNS would override the cells' options.
    const variables = Object.entries(process.env).filter(([name]) => !name.startsWith("VIVARIUM_"));
    this.#child = fork(worker, {
      cwd: mkdtempSync(path.join(path.dirname(worker), "work-")),
      env: Object.fromEntries(variables),
      execArgv: V8_FLAGS,
      stdio: ["ignore", "ignore", "pipe", "ipc"],
    });
    this.#child.stderr.on("data", (chunk) => (this.#stderr = `${this.#stderr}${chunk}`.slice(-STDERR_KEPT)));
    this.#closed = new Promise((resolve) => this.#child.once("close", resolve));
  }

  /** Resolves with the outcome that worker.mjs describes. One search at a time. */
  async search(cell, seed) {
    // If the worker has ended, its output says more than the error of this call.
    this.#child.send({ cell, seed }, () => {});
    const [outcome] = await Promise.race([once(this.#child, "message"), this.#closed.then(() => [])]);
    if (outcome === undefined) throw new Error(`a worker ended in ${cell.name}, seed ${seed}:\n${this.#stderr}`);
    return outcome;
  }

  async close() {
    this.#child.kill();
    await this.#closed;
  }
}
