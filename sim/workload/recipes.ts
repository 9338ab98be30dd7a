/**
 * Client programs that follow ZooKeeper's recipes: a lock, an election, a queue and a watched configuration. They
 * generate realistic traffic, and each must finish. The recipes for applications are in recipes/.
 */
import type { Millis } from "../../core/actor.ts";
import { Reader } from "../../core/jute/reader.ts";
import { Code } from "../../core/protocol/codes.ts";
import { readStat, readStringVector } from "../../core/protocol/data.ts";
import type { Schema } from "../base/schema.ts";
import { count, exactly, instant, millis, oneOf } from "../base/schema.ts";
import type { Call } from "./history.ts";
import type { Program } from "./program.ts";
import type { Act, Step } from "./steps.ts";

export const RECIPE_NAMES = ["lock", "election", "queue", "config"] as const;
export interface RecipePlan {
  /**
   * Each recipe repeats `times` times. `lock`: acquires and releases. `election`: the same, with a conditional write as
   * the leader. `queue`: enqueues and dequeues an item. `config`: changes a value, and rereads it when its watch fires.
   */
  readonly recipe: (typeof RECIPE_NAMES)[number];
  readonly times: number;
  /** How long it holds the lock or leads, or waits between two rounds. */
  readonly holds: Millis;
  readonly from: Millis;
}
export const recipeSchema: Schema<RecipePlan> = exactly({
  recipe: oneOf(RECIPE_NAMES),
  times: count,
  holds: millis,
  from: instant,
});

/** When the recipe ends if it waits for no other client. A queue pauses only between its rounds. */
export function earliestEndOf({ recipe, times, holds, from }: RecipePlan): Millis {
  return from + holds * (recipe === "queue" ? times - 1 : times);
}

export function programOf(plan: RecipePlan): Program {
  if (plan.recipe === "queue") return new Queue(plan);
  return plan.recipe === "config" ? new Config(plan) : new Lock(plan);
}

/** A standalone server refuses writes while its disk is full. A recipe then repeats its request at this interval. */
const REFUSED_RETRY: Millis = 1000;

/** Sends one request at a time, and rereads its state after a lost connection. */
abstract class Recipe implements Program {
  protected readonly plan: RecipePlan;
  protected left: number;
  protected prefix = "";
  #waits = false;
  #at: Millis;

  constructor(plan: RecipePlan) {
    this.plan = plan;
    this.left = plan.times;
    this.#at = plan.from;
  }

  get done(): boolean {
    return this.left === 0;
  }
  next(): Step | undefined {
    const act = this.#waits || this.done ? undefined : this.ask();
    return act === undefined ? undefined : { ...act, at: this.#at };
  }
  taken(): void {
    this.#waits = true;
  }
  onReply(call: Call, now: Millis): void {
    this.#waits = false;
    if (call.err === Code.NOTREADONLY) return this.pause(now + REFUSED_RETRY);
    this.#at = now;
    this.answered(call, now);
  }
  onSession(session: bigint, resumed: boolean, now: Millis): void {
    // A recipe that waited for a reply or an event had no request due.
    if (this.next() === undefined) this.#at = Math.max(this.#at, now);
    this.prefix = `${BigInt.asUintN(64, session).toString(16)}-`;
    this.#waits = false;
    this.begin(resumed);
  }

  protected pause(at: Millis): void {
    this.#at = at;
  }
  /** The next request; undefined to wait for a watch event. */
  protected abstract ask(): Act | undefined;
  protected abstract answered(call: Call, now: Millis): void;
  protected abstract begin(resumed: boolean): void;
}

/** The children in a reply, sorted by their ten-digit sequence number. */
function inOrder(body: Uint8Array): string[] {
  const names = (readStringVector(new Reader(body)) ?? []) as string[];
  const sequence = (name: string): string => name.slice(-10);
  return names.sort((a, b) => (sequence(a) < sequence(b) ? -1 : 1));
}

/** Each client creates a sequential node and watches its predecessor (recipes.mdx, Locks). */
class Lock extends Recipe {
  #stage: "parent" | "list" | "enter" | "watch" | "wait" | "hold" | "read" | "write" = "parent";
  #node: string | undefined;
  #before = "";
  #version = 0;

  get #path(): string {
    return `/${this.plan.recipe}`;
  }

  protected begin(): void {
    this.#node = undefined;
    this.#stage = "parent";
  }

  protected ask(): Act | undefined {
    const path = this.#path;
    switch (this.#stage) {
      case "parent":
        return { op: "create", path };
      case "list":
        return { op: "getChildren", path };
      case "enter":
        return { op: "create", path: `${path}/${this.prefix}`, mode: "ephemeralSequential" };
      case "watch":
        return { op: "exists", path: `${path}/${this.#before}`, watch: true };
      case "read":
        return { op: "exists", path };
      case "write":
        return { op: "setData", path, data: this.prefix, version: this.#version };
      case "hold":
        return { op: "delete", path: `${path}/${this.#node}` };
      case "wait":
        return undefined;
    }
  }

  protected answered({ err, body }: Call, now: Millis): void {
    switch (this.#stage) {
      case "parent":
      case "enter":
        this.#stage = "list";
        return;
      case "list":
        return this.#onListed(inOrder(body), now);
      case "watch":
        this.#stage = err === Code.NONODE ? "list" : "wait";
        return;
      case "read":
        this.#version = readStat(new Reader(body)).version;
        this.#stage = "write";
        return;
      case "write":
        this.#stage = "hold";
        return this.pause(now + this.plan.holds);
      case "hold":
        this.left--;
        this.#stage = "enter";
        return;
      case "wait":
    }
  }

  onEvent(_type: number, _path: string, now: Millis): void {
    if (this.#stage !== "wait") return;
    this.#stage = "list";
    this.pause(now);
  }

  #onListed(names: readonly string[], now: Millis): void {
    this.#node = names.find((name) => name.startsWith(this.prefix));
    if (this.#node === undefined) {
      this.#stage = "enter";
      return;
    }
    const place = names.indexOf(this.#node);
    if (place > 0) {
      this.#before = names[place - 1]!;
      this.#stage = "watch";
    } else if (this.plan.recipe === "election") this.#stage = "read";
    else {
      this.#stage = "hold";
      this.pause(now + this.plan.holds);
    }
  }
}

/** Every client is both producer and consumer (recipes.mdx, Queues). */
class Queue extends Recipe {
  #stage: "parent" | "put" | "list" | "take" = "parent";
  #first = "";

  protected begin(): void {
    this.#stage = "parent";
  }
  protected ask(): Act {
    const path = "/queue";
    if (this.#stage === "parent") return { op: "create", path };
    if (this.#stage === "put") return { op: "create", path: `${path}/item-`, mode: "persistentSequential" };
    return this.#stage === "list" ? { op: "getChildren", path } : { op: "delete", path: `${path}/${this.#first}` };
  }
  protected answered({ err, body }: Call, now: Millis): void {
    if (this.#stage === "parent") this.#stage = "put";
    else if (this.#stage === "put") this.#stage = "list";
    else if (this.#stage === "list") {
      // The queue can be empty if a client dequeued twice after a lost reply.
      const [first] = inOrder(body);
      this.#first = first ?? "";
      this.#stage = first === undefined ? "put" : "take";
    } else if (err === Code.OK) {
      this.left--;
      this.#stage = "put";
      this.pause(now + this.plan.holds);
    } else this.#stage = "list";
  }
}

/** Changes a value repeatedly, and rereads it whenever its watch fires. */
class Config extends Recipe {
  #stage: "parent" | "read" | "write" = "parent";

  protected begin(): void {
    this.#stage = "parent";
  }
  protected ask(): Act {
    const path = "/config";
    if (this.#stage === "parent") return { op: "create", path };
    return this.#stage === "read" ? { op: "getData", path, watch: true } : { op: "setData", path, data: this.prefix };
  }
  protected answered({ request }: Call, now: Millis): void {
    if (request.op === "setData") this.left--;
    this.#stage = request.op === "getData" ? "write" : "read";
    if (this.#stage === "write") this.pause(now + this.plan.holds);
  }
  onEvent(): void {
    this.#stage = "read";
  }
}
