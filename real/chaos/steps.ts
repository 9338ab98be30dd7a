/** Records where later chaos runs can inject faults: replies, watch events, and entries to critical sections. */
import type { Millis } from "../../core/actor.ts";
import { ENTERS } from "../../sim/faults/when.ts";
import { COPY } from "../control/records.ts";

export interface Step {
  readonly client: string;
  /** The `to` of a trigger for it: its client, or `copy` if that is one of several copies. */
  readonly owner: string;
  /** After it, the client has a watch. */
  readonly isWatching: boolean;
  /** The request that is answered, or `session`, `event` or `enters`. */
  readonly op: string;
  /** The node's path or the section's name; empty if there is none. */
  readonly path: string;
  /** The text that a trigger matches: the decoded reply, without its result. */
  readonly says: string;
  /** The reply is an error, so the request has changed nothing. A `multi` that fails has no such reply. */
  readonly isRefused: boolean;
  /** The time since the first step. */
  readonly at: Millis;
  /** How many faults had been injected before it. */
  readonly faults: number;
}

export const STEPS_MAX = 100_000;
const PATH_MAX = 200;
/** The prefix of a getEphemerals may be empty or null, which counts as no path. */
const REPLY = /^(\w+)(?: (\/.*)| | null)?: ([^:]+), zxid \S+$/s;
/** The result in the line of a reply that is no error. */
export const DONE = "done";
const EVENT = /^(event \d+ at )(.*)$/s;

export class StepLog {
  readonly steps: Step[] = [];
  readonly #copies: readonly string[];
  #began: Millis | undefined;

  constructor(copies: readonly string[] = []) {
    this.#copies = copies.length > 1 ? copies : [];
  }

  /** Converts `now` to milliseconds since the first step. */
  since(now: Millis): Millis {
    return Math.round(now - (this.#began ?? now));
  }

  /** `line`: a decoded packet from a server to the client, or the entry to a section. */
  add(client: string, line: string, now: Millis, faults: number, isWatching: boolean = false): void {
    const parsed = this.steps.length < STEPS_MAX ? parse(line) : undefined;
    if (parsed === undefined) return;
    this.#began ??= now;
    const { op, path, says, isRefused = false } = parsed;
    const [at, owner] = [this.since(now), this.#copies.includes(client) ? COPY : client];
    this.steps.push({
      client,
      owner,
      isWatching,
      op,
      path: path.slice(0, PATH_MAX),
      says: says.slice(0, PATH_MAX),
      isRefused,
      at,
      faults,
    });
  }
}

/** Whether a trigger with this text counts the step. */
export function isCounted({ says, isRefused }: Step, text: string): boolean {
  return (isRefused ? says : `${says} ${DONE}`).startsWith(text);
}

function parse(line: string): (Pick<Step, "op" | "path" | "says"> & { isRefused?: boolean }) | undefined {
  if (line.startsWith(`${ENTERS} `)) return { op: ENTERS, path: line.slice(ENTERS.length + 1), says: line };
  if (line.startsWith("session ")) return { op: "session", path: "", says: "session" };
  const event = EVENT.exec(line);
  if (event !== null) return { op: "event", path: event[2]!, says: line };
  const [, op, path, result] = REPLY.exec(line) ?? [];
  if (op === undefined) return undefined;
  return { op, path: path ?? "", says: path === undefined ? op : `${op} ${path}:`, isRefused: result !== DONE };
}
