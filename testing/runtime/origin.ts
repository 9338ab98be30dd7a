/** The place in the code under test where something was started. Its stack is formatted only if a report needs it. */
import path from "node:path";
import { sitesOf, withPath } from "../platform/frames.ts";
import { isOwnFile, isUserSite } from "../platform/platform.ts";
import { mapStack } from "./modules/source-maps.ts";

const FRAMES = 10;
const CALLER_FRAMES = 21;
/** The frames between the caller and the kit's timer. */
const KIT_FILE = /[/\\](testing[/\\](platform|runtime|process|world|properties|run)[/\\][\w-]+|tripwires)\.[cjt]+s:/;
const NODE_WRAPPER = /^node:(internal\/)?(process|async_hooks|async_local_storage|util|timers)/;

export class Origin {
  /** What was started, if the timer is only its means, as for `world.until`. */
  readonly label: string | undefined;
  readonly #error: Error | undefined;

  constructor(label?: string, frames: number = FRAMES) {
    this.label = label;
    if (frames === 0) return;
    const { stackTraceLimit } = Error;
    Error.stackTraceLimit = frames;
    this.#error = new Error("origin");
    Error.stackTraceLimit = stackTraceLimit;
  }

  get stack(): string {
    return this.#error?.stack ?? "";
  }
  /** Node, the client and the recipes start timers for themselves, as in `fetch` or for a lease. */
  get isOfUser(): boolean {
    const site = sitesOf(this.stack).find((one) => !(isOwnFile(one) ? KIT_FILE : NODE_WRAPPER).test(one));
    return site === undefined || !(site.startsWith("node:") || isOwnFile(site));
  }
}

/** `file:line:column` of the innermost frame of the user's code, from the working directory. Libraries come last. */
export function placeIn(stack: string): string | undefined {
  const sites = sitesOf(mapStack(stack)).filter(isUserSite);
  const site = sites.find((one) => !one.includes("node_modules")) ?? sites[0];
  return site && placeOf(site);
}

/** As {@link placeIn}, for the innermost caller that is not Node, the test kit or the test runner. It may be a library. */
export function userLine(): string | undefined {
  const site = sitesOf(mapStack(new Origin(undefined, CALLER_FRAMES).stack)).find(isUserSite);
  return site && placeOf(site);
}

function placeOf(site: string): string {
  const file = withPath(site);
  const relative = path.relative("", file);
  return (relative.startsWith("..") ? file : relative).replaceAll(path.sep, "/");
}
