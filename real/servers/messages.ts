/**
 * The line protocol between a server process and its parent. The server reports each protocol event in the form of a
 * `FactListener`, and blocks at a fault's trigger until the parent has injected the fault. Writes are synchronous, so a
 * report survives an immediate SIGKILL.
 */
import fs from "node:fs";
import type { Micros } from "../../sim/base/time.ts";
import type { ScheduledFault } from "../../sim/faults/table.ts";
import type { FactName, When } from "../../sim/faults/when.ts";
import type { Scenario } from "../../sim/scenario/scenario.ts";
import { CHANNEL_FD } from "./member.ts";
import { methodOf } from "../../sim/faults/fact-listener.ts";
import type { FactListener, Observer } from "../../sim/faults/fact-listener.ts";
import { ROLE_CODES, SYNC_CODES } from "../../sim/faults/fact-listener.ts";

/** The settings that the parent sends to start a server. */
export interface StartOptions {
  readonly name: string;
  readonly configFile: string;
  readonly config: Scenario["config"];
  readonly ensemble: Scenario["ensemble"];
  readonly points: readonly Point[];
  /** The server gives only Apache's guarantees. */
  readonly likeApache: boolean;
  /** Another server's id to use instead of its own, as after an operator's mistake. */
  readonly alias?: number;
}

/** A trigger: the fact after which a fault is injected. */
export interface Point {
  readonly fault: number;
  readonly when: Extract<When, { readonly fact: FactName }>;
  /** How many more times the fact must occur. */
  left: number;
  /** The fault kills this server, so it must block before it sends anything for the current event. */
  readonly killsServer: boolean;
}

/** A message from the server. `at`: by the monotonic clock that all processes share. */
export type Message =
  | { readonly kind: "ready" }
  /** The server is blocked until this fault has been injected. */
  | { readonly kind: "waits"; readonly fault: number }
  /** A call of an observer's method that no trigger can name. */
  | { readonly kind: "report"; readonly at: Micros; readonly call: readonly [method: Reported, ...args: never[]] }
  | Fact;
export interface Fact {
  readonly kind: "fact";
  readonly at: Micros;
  readonly name: FactName;
  readonly a: number | bigint;
  readonly b: number;
}
const REPORTED = ["onLeftRole", "onDroppedClient", "onDroppedLearner", "onMark", "onRefused"] as const;
type Reported = (typeof REPORTED)[number];

/** Calls the observer's method for a protocol event, if it has one. */
export function deliverFact(observer: Observer, host: string, { name, a, b }: Pick<Fact, "name" | "a" | "b">): void {
  const keyIn = <Key extends string>(codes: Record<Key, number>): Key =>
    (Object.keys(codes) as Key[]).find((key) => codes[key] === a)!;
  if (name === "role") observer.onRole?.(host, keyIn(ROLE_CODES), b);
  else if (name === "synced") observer.onSynced?.(host, keyIn(SYNC_CODES), b);
  else observer[methodOf(name)]?.(host, a as never, b);
}

export function monotonicMicros(): Micros {
  return Number(process.hrtime.bigint() / 1000n);
}

export function pointOf({ when, fault }: ScheduledFault, index: number): Point | undefined {
  if (!("fact" in when)) return undefined;
  return { fault: index, when, left: when.nth, killsServer: fault.kind === "crash" && fault.host === when.host };
}

/** Counts a fact against a trigger. True if the trigger fires. */
export function reaches(point: Pick<Point, "when" | "left">, name: FactName, a: number | bigint): boolean {
  const { fact, value } = point.when;
  if (fact !== name || (value !== undefined && BigInt(value) !== BigInt(a))) return false;
  return --point.left === 0;
}

export function parseMessage(text: string): Message {
  const [kind, ...words] = text.split(" ");
  if (kind === "ready") return { kind };
  if (kind === "waits") return { kind, fault: Number(words[0]) };
  const at = Number(words[0]);
  if (kind === "report") return { kind, at, call: JSON.parse(words.slice(1).join(" ")) as [Reported] };
  const [, name, a, b] = words as [string, FactName, string, string];
  const isSession = name === "sessionOpened" || name === "sessionClosed";
  return { kind: "fact", at, name, a: isSession ? BigInt(a) : Number(a), b: Number(b) };
}

export class ParentChannel implements FactListener {
  /** Register it beside the channel itself. */
  readonly reports: Observer = Object.fromEntries(
    REPORTED.map((method) => [
      method,
      (_host: string, ...args: readonly unknown[]) => {
        const call = [method, ...args.filter((one) => one !== undefined)];
        this.#send(`report ${monotonicMicros()} ${JSON.stringify(call)}`);
      },
    ]),
  );
  #points: readonly Point[] = [];

  /** Reports that the modules are loaded, and blocks until the parent starts the server. Exits if the parent is gone. */
  ready(): StartOptions {
    const answer = this.#ask("ready");
    if (answer === undefined) process.exit(0);
    const startOptions = JSON.parse(answer) as StartOptions;
    this.#points = startOptions.points;
    return startOptions;
  }

  fact(_host: string, name: FactName, a: number | bigint, b: number): void {
    this.#send(`fact ${monotonicMicros()} ${name} ${a} ${b}`);
    for (const point of this.#points) {
      if (!reaches(point, name, a)) continue;
      if (point.killsServer) this.#ask(`waits ${point.fault}`);
      // Block only after the host has flushed this event's output, which it does in an immediate.
      else process.nextTick(() => setImmediate(() => this.#ask(`waits ${point.fault}`)));
    }
  }

  /** Blocks for one line. Undefined if the parent has exited; the server then stops (supervision.ts). */
  #ask(question: string): string | undefined {
    if (!this.#send(question)) return undefined;
    const chunk = Buffer.alloc(CHUNK_BYTES);
    for (let answer = ""; ;) {
      const length = fs.readSync(CHANNEL_FD, chunk);
      if (length === 0) return undefined;
      answer += chunk.toString("utf8", 0, length);
      if (answer.endsWith("\n")) return answer;
    }
  }
  /** False if the parent has exited. */
  #send(line: string): boolean {
    try {
      fs.writeSync(CHANNEL_FD, `${line}\n`);
      return true;
    } catch {
      return false;
    }
  }
}

/** The parent's messages are ASCII, so a chunk never ends inside a character. */
const CHUNK_BYTES = 4096;
