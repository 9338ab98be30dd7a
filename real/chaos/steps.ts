/** Records what the commands of a run are told, and when they enter critical sections. points.ts makes fault points of it. */
import type { Millis } from "../../core/actor.ts";
import { ENTERS } from "../../sim/faults/when.ts";

export interface Step {
  readonly client: string;
  /** The request that is answered, or `session`, `event` or `enters`. */
  readonly op: string;
  /** Of the node or section; empty if there is none. */
  readonly path: string;
  /** What a trigger matches: its line, without the outcome. */
  readonly says: string;
  /** Since the first step. */
  readonly at: Millis;
  /** How many faults had struck before it. */
  readonly faults: number;
}

export const STEPS_MAX = 100_000;
const PATH_MAX = 200;
const REPLY = /^(\w+)(?: (\/.*))?: [^:]+, zxid \S+$/s;
const EVENT = /^(event \d+ at )(.*)$/s;

export class StepLog {
  readonly steps: Step[] = [];
  #began: Millis | undefined;

  /** The time of the steps, at `now`. */
  since(now: Millis): Millis {
    return Math.round(now - (this.#began ?? now));
  }

  /** `line`: of the transcript, from a server to the client; or that of a section's entry. */
  add(client: string, line: string, now: Millis, faults: number): void {
    const parsed = this.steps.length < STEPS_MAX ? parse(line) : undefined;
    if (parsed === undefined) return;
    this.#began ??= now;
    const { op, path, says } = parsed;
    const at = this.since(now);
    this.steps.push({ client, op, path: path.slice(0, PATH_MAX), says: says.slice(0, PATH_MAX), at, faults });
  }
}

function parse(line: string): Pick<Step, "op" | "path" | "says"> | undefined {
  if (line.startsWith(`${ENTERS} `)) return { op: ENTERS, path: line.slice(ENTERS.length + 1), says: line };
  if (line.startsWith("session ")) return { op: "session", path: "", says: "session" };
  const event = EVENT.exec(line);
  if (event !== null) return { op: "event", path: event[2]!, says: line };
  const [, op, path] = REPLY.exec(line) ?? [];
  return op === undefined ? undefined : { op, path: path ?? "", says: path === undefined ? op : `${op} ${path}:` };
}
