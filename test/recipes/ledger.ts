/** Disturbs one request of the simulated process `ann`, and lists what its recipes hold. */
import type { ZooKeeper } from "../../core/client/index.ts";
import type { Sessions } from "../../recipes/index.ts";
import { parentPath } from "../../recipes/base/paths.ts";
import type { World } from "../../testing/index.ts";
import { REQUESTS } from "./cost.ts";

interface Plan {
  readonly nth: number;
  /** The connection breaks before the request arrives, or after a server has carried it out. */
  readonly loses: "request" | "reply" | undefined;
  /** Called while the request is under way. */
  readonly during: () => void;
}

export class Ledger {
  readonly #world: World;
  readonly #zk: ZooKeeper;
  readonly #paths = new Set<string>();
  readonly #listeners = new Set<{ kind: string }>();
  /** Where an ephemeral node may still appear, because its create got no reply. */
  readonly #awaited = new Set<string>();
  requests = 0;

  constructor(world: World, zk: ZooKeeper, sessions: Sessions, { nth, loses, during }: Plan) {
    this.#world = world;
    this.#zk = zk;
    for (const method of [...REQUESTS, "addWatch", "removeWatches"]) {
      const call = zk[method].bind(zk);
      zk[method] = (...args) => {
        if (typeof args[0] === "string") this.#paths.add(args[0]);
        if (++this.requests === nth) {
          if (loses !== undefined) this.#lose(loses);
          queueMicrotask(during);
        }
        const result = call(...args);
        result.catch((error) => error?.outcomeUnknown && this.#noteLost(method, args));
        return result;
      };
    }
    for (const method of ["onState", "onClosing", "onUnreachable"]) this.#track(zk, method);
    this.#track(sessions.outages, "subscribe");
  }

  /** The kinds of the listeners on the client and on its `Sessions`. */
  get listeners(): string[] {
    return [...this.#listeners].map(({ kind }) => kind);
  }

  /**
   * The watches on the servers, those in the client, and the session's nodes, which include its receipts. It leaves out
   * one watch for each path with a lost create.
   */
  async held(): Promise<{ watches: string[]; watchListeners: string[]; nodes: string[] }> {
    const { id } = this.#zk.session;
    const excused = new Set(this.#awaited);
    const watches = this.#world
      .watches()
      .flatMap(({ session, kind, path }) => (session === id && !excused.delete(path) ? `${kind} ${path}` : []));
    const owned = [...this.#world.tree()].filter(([, node]) => node.ephemeralOwner === id);
    const watchListeners: string[] = [];
    for (const path of this.#paths) {
      if (this.#awaited.has(path) && !excused.has(path)) continue;
      await this.#zk.removeAllWatches(path).then(
        () => watchListeners.push(path),
        () => {},
      );
    }
    return { watches, watchListeners, nodes: owned.map(([path]) => path) };
  }

  #noteLost(method: string, args): void {
    for (const { path, mode } of method === "multi" ? args[0] : [{ path: args[0], mode: args[2]?.mode }]) {
      if (mode === "ephemeral") this.#awaited.add(path);
      if (mode === "ephemeral_sequential") this.#awaited.add(parentPath(path));
    }
  }

  #lose(what: "request" | "reply"): void {
    const server = this.#zk.server?.split(":")[0];
    if (server === undefined) return;
    const [from, to] = what === "request" ? ["ann", server] : [server, "ann"];
    this.#world.strike({ kind: "block", from, to, lasts: 40 });
    setTimeout(() => this.#world.cut("ann", server), 35);
  }

  #track(object: object, kind: string): void {
    const subscribe = object[kind].bind(object);
    object[kind] = (listener) => {
      const [entry, unsubscribe] = [{ kind }, subscribe(listener)];
      if (listener !== undefined) this.#listeners.add(entry);
      return () => (this.#listeners.delete(entry), unsubscribe());
    };
  }
}
