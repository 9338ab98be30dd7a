/** Runs one client in its own process, on its parent's commands: `load.js SUBJECT HOSTS DIRECTORY`. */
import { performance } from "node:perf_hooks";
import { SUBJECTS } from "./subjects.ts";
import type { Answered } from "./subjects.ts";

export interface Round {
  readonly kind: "read" | "write";
  /** Requests under way at any time. */
  readonly depth: number;
  readonly seconds: number;
}
/** Reads, one after the other, until one fails and then one succeeds. */
export interface Outage {
  readonly kind: "outage";
}
export interface Result {
  /** Per second. */
  readonly rate: number;
  /** Microseconds of CPU time per operation. */
  readonly cost: number;
  /** Milliseconds without an answer. */
  readonly outage: number;
}

const PATH = "/speed";
const DATA = Buffer.alloc(100, "x");
const PAUSE = 1;

const [name, hosts, directory] = process.argv.slice(2);
const subject = await SUBJECTS[name!]!(hosts!, directory!);

function ask(kind: string, answered: Answered): void {
  if (kind === "write") subject.write(PATH, DATA, answered);
  else subject.read(PATH, answered);
}

function load({ kind, depth, seconds }: Round): Promise<Result> {
  const began = performance.now();
  const processor = process.cpuUsage();
  const end = began + seconds * 1000;
  let [operations, underWay] = [0, depth];
  return new Promise((resolve) => {
    const answered = (failed: boolean): void => {
      if (failed) throw new Error(`${name} got an error for an answer`);
      operations++;
      if (performance.now() < end) return ask(kind, answered);
      if (--underWay > 0) return;
      const { user, system } = process.cpuUsage(processor);
      const rate = operations / ((performance.now() - began) / 1000);
      resolve({ rate, cost: (user + system) / operations, outage: 0 });
    };
    for (let i = 0; i < depth; i++) ask(kind, answered);
  });
}

/** There is always a read under way, so that one fails. */
function outage(): Promise<Result> {
  let last = performance.now();
  let lost = false;
  return new Promise((resolve) => {
    const answered = (failed: boolean): void => {
      if (failed) {
        lost = true;
        return void setTimeout(() => ask("read", answered), PAUSE);
      }
      const now = performance.now();
      if (lost) return resolve({ rate: 0, cost: 0, outage: now - last });
      last = now;
      ask("read", answered);
    };
    ask("read", answered);
  });
}

process.on("message", (what: Round | Outage) => {
  void (what.kind === "outage" ? outage() : load(what)).then((result) => process.send!(result));
});
process.once("disconnect", () => process.exit());
process.send!("ready");
