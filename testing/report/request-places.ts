/**
 * Finds the line of the user's code behind each request on the wire. Vivarium's client may send a request long after the
 * call, or several times, so its calls are noted as they begin. Another library's request gets the line that sends it.
 */
import { subscribe, unsubscribe } from "node:diagnostics_channel";
import type { ZooKeeperError } from "../../core/client/errors.ts";
import type { RequestMessage } from "../../net/client/hooks.ts";
import type { Micros } from "../../sim/base/time.ts";
import { printable } from "../../sim/timeline/node-values.ts";
import type { Call } from "../../sim/workload/history.ts";
import type { UnsentCall } from "../../viewer/record/candidates.ts";
import { RUNNING } from "../platform/context.ts";
import { isBelow } from "../base/tree.ts";
import { directCaller, UserPlaces } from "./user-places.ts";

const START = "vivarium:request:start";
const END = "vivarium:request:end";
/** The methods that are not named after their request. */
const OPS: Readonly<Record<string, string>> = { create2: "create", getConfig: "getData" };
const WRITES: ReadonlySet<string> = new Set(["create", "delete", "setData", "setACL", "multi"]);
const UNSENT_CODES: ReadonlySet<string> = new Set(["CONNECTIONLOSS", "SESSIONEXPIRED"]);

/** A call of Vivarium's client that has not ended. */
interface OpenCall {
  readonly process: string;
  readonly client: RequestMessage["client"];
  readonly op: string;
  /** With the chroot. */
  readonly path: string | undefined;
  readonly place: string | undefined;
  /** See {@link directCaller}. */
  readonly caller: string | undefined;
  /** Its latest request. */
  sent?: Call;
}

export class RequestPlaces {
  readonly #places: UserPlaces = new UserPlaces();
  /** By process, oldest first. */
  readonly #open: WeakMap<object, Map<unknown, OpenCall>> = new WeakMap();
  readonly #owners: WeakMap<object, Map<unknown, OpenCall>> = new WeakMap();

  #placeOfEvent: string | undefined;
  readonly #now: () => Micros;
  /** The calls that failed before they were sent, for lack of a connection or a session. */
  readonly unsent: UnsentCall[] = [];
  /** Where each call of Vivarium's client comes from. */
  readonly origins: Map<Call | UnsentCall, Pick<OpenCall, "caller" | "place">> = new Map();

  constructor(now: () => Micros) {
    this.#now = now;
    subscribe(START, this.#onStart);
    subscribe(END, this.#onEnd);
  }

  stop(): void {
    unsubscribe(START, this.#onStart);
    unsubscribe(END, this.#onEnd);
    this.#places.stop();
  }

  current(): string | undefined {
    return this.#places.current();
  }

  readonly resumedAt = (process: object): string | undefined => this.#places.resumedAt(process);

  /** A host runs the event later, when its caller is no longer on the stack. */
  readonly withPlace = <T>(event: (cx: T) => void): ((cx: T) => void) => {
    const place = this.#places.current();
    return (cx) => {
      this.#placeOfEvent = place;
      try {
        event(cx);
      } finally {
        this.#placeOfEvent = undefined;
      }
    };
  };

  /** Call it while the request is being sent. */
  readonly placeOf = (call: Call): string | undefined => {
    const open = call.request.op === "closeSession" ? undefined : this.#openCallOf(call);
    if (open === undefined) return this.#placeOfEvent;
    this.origins.set(call, open);
    return open.place;
  };

  #openCallOf(call: Call): OpenCall | undefined {
    const { request, session } = call;
    const process = RUNNING.getStore();
    const all = (process && this.#open.get(process)?.values()) ?? [];
    const path = "path" in request ? request.path : undefined;
    let retried: OpenCall | undefined;
    let related: OpenCall | undefined;
    for (const open of all) {
      if (open.client.session.id !== session) continue;
      const isSame = open.op === request.op && open.path === path;
      if (isSame && open.sent === undefined) return ((open.sent = call), open);
      if (isSame && open.sent!.asked < call.asked) retried ??= open;
      // A recursive call, and the check before a retry, also make requests for the nodes above and below.
      if (open.path !== undefined && (path === undefined || isBelow(path, open.path) || isBelow(open.path, path)))
        related ??= open;
    }
    if (retried !== undefined) retried.sent = call;
    return retried ?? related;
  }

  readonly #onStart = (message: unknown): void => {
    const process = RUNNING.getStore();
    if (process === undefined) return;
    const { client, method, path } = message as RequestMessage;
    const calls = this.#open.get(process) ?? new Map<unknown, OpenCall>();
    this.#open.set(process, calls);
    this.#owners.set(message as object, calls);
    calls.set(message, {
      process: process.name,
      client,
      op: OPS[method] ?? method,
      path: typeof path === "string" ? onServer(client.chroot, path) : undefined,
      place: this.#places.current(),
      caller: directCaller(),
    });
  };

  readonly #onEnd = (message: unknown): void => {
    const calls = this.#owners.get(message as object);
    const open = calls?.get(message);
    if (open === undefined) return;
    calls!.delete(message);
    const { method, error } = message as RequestMessage;
    const { code = "", outcomeUnknown } = (error ?? {}) as Partial<ZooKeeperError>;
    if (open.sent !== undefined || outcomeUnknown === true || !UNSENT_CODES.has(code)) return;
    const call = [method, open.path].filter(Boolean).join(" ");
    const label = `calls ${call}: ${code}, and the request is not sent${open.place ? `, at ${open.place}` : ""}`;
    const { process: lane, op, path } = open;
    this.unsent.push({ lane, at: this.#now(), label: printable(label), op, path, isWrite: WRITES.has(op) });
    this.origins.set(this.unsent.at(-1)!, open);
  };
}

export function onServer(chroot: string, path: string): string {
  if (chroot === "" || chroot === "/") return path;
  return path === "/" ? chroot : chroot + path;
}
