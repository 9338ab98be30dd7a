/** Records what the recipes tell the kit: the errors that `onError` receives, and who asks for, gains and loses a lock. */
import type { LockListener, NamedQueue, RecipeListener } from "../../core/client/recipe-listener.ts";
import { DefaultMap } from "../../sim/base/default-map.ts";
import { parentOf } from "../../sim/model/tree-model.ts";
import type { EventLog, RunEvent } from "../../sim/timeline/event-log.ts";
import { printable } from "../../sim/timeline/node-values.ts";
import type { Call } from "../../sim/workload/history.ts";
import type { UnsentCall } from "../../viewer/record/candidates.ts";
import { describeError, isLoss } from "../base/errors.ts";
import { isBelow } from "../base/tree.ts";
import type { ProcessActor } from "../runtime/process-actor.ts";
import { excerptOf } from "../warnings/excerpt.ts";
import type { RequestPlaces } from "./request-places.ts";
import { onServer } from "./request-places.ts";
import { formatPlace } from "./thrown-errors.ts";
import { directCaller } from "./user-places.ts";

/** One attempt to get a lock, a permit or a term. */
export interface Contention {
  readonly process: ProcessActor;
  /** The path that the user gave the recipe, with the chroot. */
  readonly path: string;
  readonly grants: NonNullable<NamedQueue["grants"]>;
  readonly asked: RunEvent;
  /** With the chroot. */
  node?: string;
  acquired?: RunEvent;
  lost?: RunEvent;
  released?: RunEvent;
  /** It has been granted, or given up. */
  isSettled: boolean;
}

export interface ReceivedError {
  readonly process: string;
  readonly event: RunEvent;
  /** The same for the repetitions of an error, even if a number in its message changes. */
  readonly kind: string;
  /** It has a line of the user's code. */
  readonly hasPlace: boolean;
  /** It only reports that no server can be reached. */
  readonly isOutage: boolean;
}

/** So many characters of its text tell one error from another. */
const KIND_MAX = 100;
const OBJECTS: Readonly<Record<Contention["grants"], string>> = {
  lock: "the lock",
  "read lock": "the read lock",
  "write lock": "the write lock",
  term: "the leadership of",
  permit: "a permit of",
  turn: "a permit of",
};

export class RecipeLog {
  /** Both are in order of time. */
  readonly contentions: Contention[] = [];
  readonly errors: ReceivedError[] = [];
  readonly #log: EventLog;
  readonly #places: RequestPlaces;
  /** By process, and then by the parent of the contenders' nodes: the prefixes of their names. */
  readonly #queues = new DefaultMap<string, Map<string, readonly string[]>>(() => new Map());
  /** The places in the user's code that acquire or release a lock. */
  readonly #callers: Set<string | undefined> = new Set([undefined]);
  /** The lines that ask for a lock, and those that create a cache or the like. Their requests inherit these lines. */
  readonly #lockLines: Set<string | undefined> = new Set();
  readonly #backgroundLines: Set<string | undefined> = new Set();
  /** The turns at semaphores that are held, and have not led to a request for a permit yet. */
  readonly #turns: Set<Contention> = new Set();
  #lastError: { readonly error: unknown; readonly process: ProcessActor; readonly at: number } | undefined;

  constructor(log: EventLog, places: RequestPlaces) {
    this.#log = log;
    this.#places = places;
  }

  readonly listenerOf = (process: ProcessActor): RecipeListener => ({
    onError: (error, isNotice) => this.#onError(process, error, isNotice),
    onBackground: () => void this.#backgroundLines.add(this.#places.current()),
    onContend: (chroot, queue) => this.#onContend(process, chroot, queue),
  });

  /** Whether a lock or an election has made this call. The user's own calls on the same nodes do not count. */
  isOfLock(call: Call | UnsentCall): boolean {
    const origin = this.#places.origins.get(call);
    if (origin === undefined || !this.#callers.has(origin.caller)) return false;
    // The operations of a transaction that was not sent are unknown. A heartbeat has the line that asked for its lock.
    if ("op" in call && call.op === "multi") return origin.place !== undefined && this.#lockLines.has(origin.place);
    const process = "request" in call ? call.client : call.lane;
    const request = "request" in call ? call.request : call;
    const steps = "ops" in request ? request.ops : [request];
    return (
      steps.length > 0 &&
      steps.every((step) => this.#isAtQueue(process, step.op, "path" in step ? step.path : undefined))
    );
  }

  /** Whether a recipe has made this call to keep a cache or a node up to date. */
  isInBackground(call: Call | UnsentCall): boolean {
    const { caller, place } = this.#places.origins.get(call) ?? {};
    return caller === undefined && place !== undefined && this.#backgroundLines.has(place);
  }

  /** Another recipe may keep its data in the parent of a lock's nodes, or beside them. */
  #isAtQueue(process: string, op: string, path: string | undefined): boolean {
    if (path === undefined || op === "setData") return false;
    const queues = this.#queues.of(process);
    const name = path.slice(path.lastIndexOf("/"));
    if (queues.get(parentOf(path))?.some((prefix) => name.includes(prefix)) === true) return true;
    if (queues.has(path)) return op !== "getData";
    // A lock creates its missing parents.
    return ["create", "check", "exists"].includes(op) && [...queues.keys()].some((parent) => isBelow(parent, path));
  }

  #onError(process: ProcessActor, error: unknown, isNotice: boolean): void {
    const last = this.#lastError;
    // Each recipe of a `Sessions` gets the error of an outage.
    if (!process.alive || (last?.process === process && last.error === error && last.at === process.now)) return;
    this.#lastError = { error, process, at: process.now };
    const { text, place, isLost } = describe(error);
    const event = this.#say(process, `gets an error in onError: ${text}${place}`);
    const kind = `${process.name} ${text.replace(/\d+/g, "").slice(0, KIND_MAX)}${place}`;
    this.errors.push({ process: process.name, event, kind, hasPlace: place !== "", isOutage: isNotice && isLost });
  }

  #onContend(process: ProcessActor, chroot: string, { parent, prefixes, grants = "lock" }: NamedQueue): LockListener {
    if (!process.alive) return () => {};
    const queue = onServer(chroot, parent);
    this.#queues
      .of(process.name)
      .set(queue, [...new Set([...prefixes, ...(this.#queues.of(process.name).get(queue) ?? [])])]);
    this.#callers.add(directCaller());
    const path = grants === "permit" || grants === "turn" ? parentOf(queue) : queue;
    const object = `${OBJECTS[grants]} ${path}`;
    const turn = [...this.#turns].find((one) => grants === "permit" && one.process === process && one.path === path);
    if (turn !== undefined) this.#turns.delete(turn);
    const place = this.#places.current();
    this.#lockLines.add(place);
    const at = place === undefined ? "" : `, at ${place}`;
    const asked = turn?.asked ?? this.#say(process, `asks for ${object}${at}`);
    const contention: Contention = { process, path, grants, asked, isSettled: false };
    this.contentions.push(contention);
    return (step, detail = "") => {
      if (!process.alive) return;
      contention.isSettled = true;
      if (step === "releases") this.#callers.add(directCaller());
      if (grants === "turn")
        return void (step === "acquires" ? this.#turns.add(contention) : this.#turns.delete(contention));
      if (step === "acquires") {
        contention.node = onServer(chroot, detail);
        contention.acquired = this.#say(process, `gains ${object}${at}`);
      } else if (step === "loses") contention.lost = this.#say(process, `loses ${object}: ${detail}`);
      else if (step === "releases") contention.released = this.#say(process, `releases ${object}`);
    };
  }

  #say({ name }: ProcessActor, text: string): RunEvent {
    return this.#log.said(name, printable(text), "recipe");
  }
}

/** A getter of the user's error may throw, which must not reach the recipe. */
function describe(error: unknown): { readonly text: string; readonly place: string; readonly isLost: boolean } {
  try {
    return { text: excerptOf(describeError(error)), place: formatPlace({ error }), isLost: isLoss(error) };
  } catch {
    return { text: "a value that cannot be shown", place: "", isLost: false };
  }
}
