/**
 * Tells which line of the user's code has led to the code that is running. That is the innermost such line on the stack. A
 * library that works in the background has none there, so each async resource inherits the line that created it.
 * The hook is slow, so only a recorded run has it.
 */
import { createHook, executionAsyncResource } from "node:async_hooks";
import type { AsyncHook } from "node:async_hooks";
import { RUNNING } from "../platform/context.ts";
import { sitesOf } from "../platform/frames.ts";
import { Origin, placeIn } from "../runtime/origin.ts";
import { callers, isOfTorture, isOwnFile, isUserSite } from "../platform/platform.ts";

/** Enough to get from the simulated network through a client library to its caller. */
const REQUEST_FRAMES = 60;
const RESOURCE_FRAMES = 16;
/** Further resources only inherit their lines, so that the replay of a long run stays fast. */
const RESOURCE_STACKS_MAX = 50_000;
/** The frames beyond this file's await the whole run. */
const RUN_FILE = /[/\\]testing[/\\]run[/\\]run\.[jt]s:/;

/** A line at which a process has started something, such as an `await` or a timer. */
interface Start {
  readonly process: object;
  readonly place: string;
}

export class UserPlaces {
  /** From a position in the running code to its place in the source. */
  readonly #places: Map<string, string | undefined> = new Map();
  readonly #inherited: WeakMap<object, string> = new WeakMap();
  /** By resource, unless it has only inherited its line. */
  readonly #starts: WeakMap<object, Start> = new WeakMap();
  /** By process. */
  readonly #resumedAt: WeakMap<object, string> = new WeakMap();
  readonly #hook: AsyncHook;
  #stacks = 0;

  constructor() {
    this.#hook = createHook({
      init: (_id, type, _trigger, resource) => {
        const process = RUNNING.getStore();
        // What arrives on a socket does not come from the line that connected it.
        if (process === undefined || type === "SimulatedSocket") return;
        const own = this.#stacks++ < RESOURCE_STACKS_MAX ? this.#onStack(RESOURCE_FRAMES) : undefined;
        const place = own ?? this.#inherited.get(executionAsyncResource());
        if (place !== undefined) this.#inherited.set(resource, place);
        if (own !== undefined) this.#starts.set(resource, { process, place: own });
      },
      before: () => {
        const start = this.#starts.get(executionAsyncResource());
        if (start !== undefined) this.#resumedAt.set(start.process, start.place);
      },
    }).enable();
  }

  /** `file:line`. */
  current(): string | undefined {
    return this.#onStack(REQUEST_FRAMES) ?? this.#inherited.get(executionAsyncResource());
  }

  /** `file:line` of the promise that has just been rejected, or else of the `await` or timer that last resumed `process`. */
  resumedAt(process: object): string | undefined {
    if (this.#stacks > RESOURCE_STACKS_MAX) return undefined;
    const start = this.#starts.get(executionAsyncResource());
    return start?.process === process ? start.place : this.#resumedAt.get(process);
  }

  stop(): void {
    this.#hook.disable();
  }

  #onStack(frames: number): string | undefined {
    const sites = callers(frames);
    const site = sites.find((one) => isOfRun(one) || isApplication(one));
    if (site === undefined || isOwnFile(site) || isOfTorture(site)) return undefined;
    if (!this.#places.has(site))
      this.#places.set(site, placeIn(new Origin(undefined, frames + 2).stack)?.replace(/:\d+$/, ""));
    return this.#places.get(site);
  }
}

/** `file:line` of the innermost frame of the user's code in the stack of an error. Libraries come last. */
export function lineIn(stack: string): string | undefined {
  const frames = stack.split("\n");
  const end = frames.findIndex((frame) => sitesOf(frame).some(isOfRun));
  return placeIn(frames.slice(0, end < 0 ? undefined : end).join("\n"))?.replace(/:\d+$/, "");
}

/** `file:line:column` of the user's code on the stack, without those that only await. Undefined if there is none. */
export function directCaller(): string | undefined {
  return callers(REQUEST_FRAMES, "synchronous").find((site) => isUserSite(site) || isOfTorture(site));
}

function isOfRun(site: string): boolean {
  return RUN_FILE.test(site) && isOwnFile(site);
}

function isApplication(site: string): boolean {
  return !site.includes("node_modules") && isUserSite(site);
}
