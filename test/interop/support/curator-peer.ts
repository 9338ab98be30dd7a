/** Controls a Java process that runs Curator's recipes on command: clients/CuratorPeer.java. */
import * as readline from "node:readline";
import { compileJava, startJava } from "./java.ts";
import type { Process } from "./processes.ts";
import { CURATOR_JARS } from "./servers.ts";

export type Verb =
  | "lock"
  | "write"
  | "permit"
  | "lead"
  | "join"
  | "members"
  | "release"
  | "offer"
  | "take"
  | "enter"
  | "leave"
  | "add"
  | "count";

export class CuratorPeer {
  readonly #process: Process;
  readonly #waiting: Map<string, { resolve: (value: string) => void; reject: (error: Error) => void }> = new Map();
  #asked = 0;

  private constructor(process: Process) {
    this.#process = process;
    readline.createInterface({ input: process.child.stdout! }).on("line", (line) => {
      const [, id, outcome, value] = /^(\d+) (ok|failed) ?(.*)$/.exec(line) ?? [];
      const waiting = this.#waiting.get(id ?? "");
      if (waiting === undefined) return;
      this.#waiting.delete(id!);
      if (outcome === "ok") waiting.resolve(value!);
      else waiting.reject(new Error(value));
    });
  }

  static async start(connectString: string): Promise<CuratorPeer> {
    return new CuratorPeer(startJava(await compileJava("CuratorPeer", CURATOR_JARS), "CuratorPeer", [connectString]));
  }

  /** Resolves with its answer, or rejects with the Java exception. */
  ask(verb: Verb, path: string, argument: string | number = ""): Promise<string> {
    const id = String(++this.#asked);
    return new Promise((resolve, reject) => {
      this.#waiting.set(id, { resolve, reject });
      this.#process.child.stdin!.write(`${id} ${verb} ${path} ${argument}\n`);
    });
  }

  async kill(): Promise<void> {
    await this.#process.stop("SIGKILL");
  }
}
