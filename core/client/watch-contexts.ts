/** The async context in which each watch was set, by listener and server path. */
import type { WatchListener } from "./events.ts";
import type { InContext } from "./host.ts";
import { parentOf } from "./paths.ts";

export class WatchContexts {
  readonly #contexts: WeakMap<WatchListener, Map<string, InContext>> = new WeakMap();

  set(listener: WatchListener, path: string, context: InContext): void {
    const byPath = this.#contexts.get(listener);
    if (byPath === undefined) this.#contexts.set(listener, new Map([[path, context]]));
    else byPath.set(path, context);
  }

  /** For an event on `path`, which a recursive watch above it may have reported. Without a path, any of them. */
  get(listener: WatchListener, path: string | undefined): InContext | undefined {
    const byPath = this.#contexts.get(listener);
    if (byPath === undefined) return undefined;
    for (let at = path; at !== undefined; at = parentOf(at)) if (byPath.has(at)) return byPath.get(at);
    return byPath.values().next().value;
  }

  delete(listener: WatchListener, path: string): void {
    this.#contexts.get(listener)?.delete(path);
  }
}
