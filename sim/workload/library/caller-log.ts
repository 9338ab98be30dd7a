/** What the caller of one client-library session observed, in order. Its watch events are checked after the run. */
import type { Micros } from "../../base/time.ts";
import type { Watch } from "../steps.ts";

/** A watch with a listener of its own. */
export interface Listener extends Watch {
  /** The zxid of the reply that set it. */
  readonly since: number;
  readonly users: readonly string[];
}

export type Observation =
  /** A call settled with a reply as of `zxid`. */
  | { readonly kind: "result"; readonly at: Micros; readonly zxid: number }
  | { readonly kind: "disconnected" }
  /** `gap`: the listener was notified that it may have missed changes. `ended`: of its removal or the session's end. */
  | { readonly kind: "set" | "gap" | "ended"; readonly listener: Listener }
  | ListenerCall;

export interface ListenerCall {
  readonly kind: "event";
  readonly at: Micros;
  readonly listener: Listener;
  readonly type: number;
  readonly path: string;
  /** Undefined for a change that was reported when the watch was set again. */
  readonly zxid: number | undefined;
}

export interface CallerLog {
  readonly client: string;
  readonly observations: Observation[];
}
