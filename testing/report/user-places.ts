/**
 * Tells which line of the user's code has led to the code that is running. That is the innermost such line on the stack. A
 * library that works in the background has none there, so each async resource inherits the line that created it.
 * The hook is slow, so only a recorded run has it.
 */
import { createHook, executionAsyncResource } from "node:async_hooks";
import type { AsyncHook } from "node:async_hooks";
import { RUNNING } from "../platform/context.ts";
import { Origin, placeIn } from "../runtime/origin.ts";
import { callers, isOfTorture, isOwnFile, isUserSite } from "../platform/platform.ts";

/** Enough to get from the simulated network through a client library to its caller. */
const REQUEST_FRAMES = 60;
const RESOURCE_FRAMES = 16;
/** Further resources only inherit their lines, so that the replay of a long run stays fast. */
const RESOURCE_STACKS_MAX = 50_000;
/** The frames beyond this file's await the whole run. */
const RUN_FILE = /[/\\]testing[/\\]run[/\\]run\.[jt]s:/;

export class UserPlaces {
  /** From a position in the running code to its place in the source. */
  readonly #places: Map<string, string | undefined> = new Map();
  readonly #inherited: WeakMap<object, string> = new WeakMap();
  readonly #hook: AsyncHook;
  #stacks = 0;

  constructor() {
    this.#hook = createHook({
      init: (_id, type, _trigger, resource) => {
        // What arrives on a socket does not come from the line that connected it.
        if (RUNNING.getStore() === undefined || type === "SimulatedSocket") return;
        const own = this.#stacks++ < RESOURCE_STACKS_MAX ? this.#onStack(RESOURCE_FRAMES) : undefined;
        const place = own ?? this.#inherited.get(executionAsyncResource());
        if (place !== undefined) this.#inherited.set(resource, place);
      },
    }).enable();
  }

  /** `file:line`. */
  current(): string | undefined {
    return this.#onStack(REQUEST_FRAMES) ?? this.#inherited.get(executionAsyncResource());
  }

  stop(): void {
    this.#hook.disable();
  }

  #onStack(frames: number): string | undefined {
    const sites = callers(frames);
    const site = sites.find((one) => (RUN_FILE.test(one) && isOwnFile(one)) || isApplication(one));
    if (site === undefined || isOwnFile(site) || isOfTorture(site)) return undefined;
    if (!this.#places.has(site))
      this.#places.set(site, placeIn(new Origin(undefined, frames + 2).stack)?.replace(/:\d+$/, ""));
    return this.#places.get(site);
  }
}

function isApplication(site: string): boolean {
  return !site.includes("node_modules") && isUserSite(site);
}
