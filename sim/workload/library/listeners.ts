/**
 * The watch listeners of one library session. Logs their calls, and checks their life cycle (K2): a listener is called only
 * while its watch is set, and is told of its removal or of the session's end.
 */
import type { WatchEvent, WatcherType, WatchListener } from "../../../core/client/events.ts";
import { isFinal } from "../../../core/client/events.ts";
import { EventType } from "../../../core/protocol/headers.ts";
import { Groups } from "../../base/groups.ts";
import type { Watch } from "../steps.ts";
import { isPersistent, mentionWatch, REMOVES } from "../watches.ts";
import type { Listener, Observation } from "./caller-log.ts";
import type { ServerWatches } from "./server-watches.ts";
import type { Caller } from "./traffic.ts";
import { finding } from "../../base/finding.ts";

export class Listeners {
  readonly #caller: Caller;
  readonly #log: Observation[];
  /** With the function that the library was given for each. */
  readonly #active: Map<Listener, WatchListener> = new Map();
  readonly #byPath = new Groups<string, Listener>();
  /** The connection of the last check of the server's watches, and the paths that have got a listener since. */
  #checked: ServerWatches | undefined;
  readonly #unchecked: string[] = [];
  /** The listeners that a removeWatches in progress covers, once per call. */
  readonly #leaving: Listener[] = [];

  constructor(caller: Caller, log: Observation[]) {
    this.#caller = caller;
    this.#log = log;
  }

  add(listener: Listener, given: WatchListener): void {
    this.#active.set(listener, given);
    this.#byPath.add(listener.path, listener);
    this.#unchecked.push(listener.path);
    this.#log.push({ kind: "set", listener });
  }

  /** Returns the type of a node's event. `listener` is undefined until the call that sets the watch has succeeded. */
  onEvent(listener: Listener | undefined, { type, state, path, zxid }: WatchEvent): number | undefined {
    const caller = this.#caller;
    if (listener === undefined || !this.#active.has(listener)) {
      const watch =
        listener === undefined ? "a watch that is not set" : finding`its ${mentionWatch(listener)}, which has ended`;
      caller.report("K2", finding`got ${type} for ${watch}`);
      return undefined;
    }
    if (type === "none" && !isFinal(state)) {
      if (!isPersistent(listener)) caller.report("K2", finding`was told of a gap in its ${mentionWatch(listener)}`);
      return void this.#log.push({ kind: "gap", listener });
    }
    const isRemoval = type.endsWith("WatchRemoved");
    if (isRemoval && !this.#leaving.includes(listener))
      caller.report("K2", finding`got ${type} for its ${mentionWatch(listener)}, which it has not removed`);
    if (isRemoval || type === "none") {
      this.#end(listener);
      return void this.#log.push({ kind: "ended", listener });
    }
    if (!isPersistent(listener)) this.#end(listener);
    this.#log.push({ kind: "event", at: caller.history.now, listener, type: EventType[type], path: path!, zxid });
    return EventType[type];
  }

  /** The caller removes watches: those of `only`, if that is defined. Call `settled` when the call has settled. */
  remove(
    path: string,
    type: WatcherType,
    oldest: boolean,
  ): { only: WatchListener | undefined; settled: (isRemoved: boolean) => void } {
    const all = this.#byPath.get(path).filter((one) => REMOVES[type].includes(one.kind));
    const named = oldest ? all.slice(0, 1) : all;
    this.#leaving.push(...named);
    const settled = (isRemoved: boolean): void => {
      for (const one of named) this.#leaving.splice(this.#leaving.indexOf(one), 1);
      const left = named.find((one) => this.#active.has(one));
      if (left !== undefined)
        this.#caller.report("K2", finding`removed its ${mentionWatch(left)}, but the listener was not told`);
      if (isRemoved && named.length === 0)
        this.#caller.report("K2", finding`removed a watch on ${{ watch: path }} that it does not have`);
    };
    return { only: oldest ? named[0] && this.#active.get(named[0]) : undefined, settled };
  }

  /** A watch that the server lacks is wrong at once, although a later call may set it again before any change. */
  checkAllSet(watches: ServerWatches): void {
    const paths = new Set([...watches.update(), ...this.#unchecked.splice(0)]);
    const affected =
      watches === this.#checked ? [...paths].flatMap((path) => this.#byPath.get(path)) : [...this.#active.keys()];
    this.#checked = watches;
    const missing = affected.find((listener) => !watches.serves(listener));
    if (missing !== undefined)
      this.#caller.report("K2", finding`has a ${mentionWatch(missing)} that its server does not have`);
  }

  has({ kind, path }: Watch): boolean {
    return this.#byPath.get(path).some((one) => one.kind === kind);
  }

  checkAllEnded(): void {
    const [left] = this.#active.keys();
    if (left !== undefined)
      this.#caller.report("K2", finding`ended its session, but its ${mentionWatch(left)} was not told`);
  }

  #end(listener: Listener): void {
    this.#active.delete(listener);
    this.#byPath.remove(listener.path, (one) => one === listener);
  }
}
