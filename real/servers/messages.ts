/**
 * What a server of a scenario that is played for real and its starter say to each other. The server tells every fact as
 * it is decided, and waits at the points of the protocol where something is to go wrong until it has. All of it goes
 * through one descriptor that blocks: what a process has told is told, even when it is killed in the next moment.
 */
import fs from "node:fs";
import type { FactListener } from "../../sim/faults/simulator.ts";
import type { FactName } from "../../sim/world/host/facts.ts";
import type { Micros } from "../../sim/base/time.ts";
import type { ScheduledFault } from "../../sim/faults/table.ts";
import type { When } from "../../sim/faults/when.ts";
import type { Scenario } from "../../sim/scenario/scenario.ts";
import { TALK } from "./member.ts";

/** With what a server process starts. */
export interface Orders {
  readonly name: string;
  readonly configFile: string;
  readonly config: Scenario["config"];
  readonly ensemble: Scenario["ensemble"];
  readonly points: readonly Point[];
  /** The id of the server that it takes itself for, where an operator made that mistake. */
  readonly alias?: number;
}

/** A fact after which a fault strikes. */
export interface Point {
  /** Which of the scenario's faults. */
  readonly fault: number;
  readonly when: Extract<When, { readonly fact: FactName }>;
  /** How many times the fact is still to come. */
  left: number;
  /** The fault is the process's end: nothing that is decided in the same event may leave it. */
  readonly deadly: boolean;
}

/** `at`: by a clock that all processes of a machine share. */
export type Line =
  | { readonly kind: "ready" }
  /** Until this fault has struck. */
  | { readonly kind: "waits"; readonly fault: number }
  | { readonly kind: "log"; readonly at: Micros; readonly line: readonly [string, string, Fields | undefined] }
  | Fact;
export interface Fact {
  readonly kind: "fact";
  readonly at: Micros;
  readonly name: FactName;
  readonly a: number | bigint;
  readonly b: number;
}
type Fields = Readonly<Record<string, unknown>>;

export function monotonicMicros(): Micros {
  return Number(process.hrtime.bigint() / 1000n);
}

/** The point that a fault waits for, if a server can tell of it. */
export function pointOf({ when, fault }: ScheduledFault, index: number): Point | undefined {
  if (!("fact" in when)) return undefined;
  return { fault: index, when, left: when.nth, deadly: fault.kind === "crash" && fault.host === when.host };
}

/** Whether this fact is the last that a point waited for. */
export function reaches(point: Pick<Point, "when" | "left">, name: FactName, a: number | bigint): boolean {
  const { fact, value } = point.when;
  if (fact !== name || (value !== undefined && BigInt(value) !== BigInt(a))) return false;
  return --point.left === 0;
}

export function readLine(text: string): Line {
  const [kind, ...words] = text.split(" ");
  if (kind === "ready") return { kind };
  if (kind === "waits") return { kind, fault: Number(words[0]) };
  const at = Number(words[0]);
  if (kind === "log") return { kind, at, line: JSON.parse(words.slice(1).join(" ")) as [string, string, Fields] };
  const [, name, a, b] = words as [string, FactName, string, string];
  const isSession = name === "sessionOpened" || name === "sessionClosed";
  return { kind: "fact", at, name, a: isSession ? BigInt(a) : Number(a), b: Number(b) };
}

/** The server's side. */
export class Talker implements FactListener {
  #points: readonly Point[] = [];

  /** Everything is loaded. Returns when the server is to start; the process ends when its starter is gone. */
  ready(): Orders {
    const answer = this.#ask("ready");
    if (answer === undefined) process.exit(0);
    const orders = JSON.parse(answer) as Orders;
    this.#points = orders.points;
    return orders;
  }

  fact(_host: string, name: FactName, a: number | bigint, b: number): void {
    this.#say(`fact ${monotonicMicros()} ${name} ${a} ${b}`);
    for (const point of this.#points) {
      if (!reaches(point, name, a)) continue;
      if (point.deadly) this.#ask(`waits ${point.fault}`);
      // Once what this event sends has left, which is when the turn ends that the host asks for behind the event.
      else process.nextTick(() => setImmediate(() => this.#ask(`waits ${point.fault}`)));
    }
  }
  log(_host: string, ...line: readonly unknown[]): void {
    const text = JSON.stringify(line, (_key, value: unknown) => (typeof value === "bigint" ? String(value) : value));
    this.#say(`log ${monotonicMicros()} ${text}`);
  }

  /** Blocks for one line. Undefined if the parent has exited; the server then stops (supervision.ts). */
  #ask(question: string): string | undefined {
    if (!this.#say(question)) return undefined;
    const piece = Buffer.alloc(ANSWER_PIECE);
    for (let answer = ""; ;) {
      const length = fs.readSync(TALK, piece);
      if (length === 0) return undefined;
      answer += piece.toString("utf8", 0, length);
      if (answer.endsWith("\n")) return answer;
    }
  }
  /** False if the parent has exited. */
  #say(line: string): boolean {
    try {
      fs.writeSync(TALK, `${line}\n`);
      return true;
    } catch {
      return false;
    }
  }
}

/** Orders are ASCII, so that none of it is cut within a character. */
const ANSWER_PIECE = 4096;
