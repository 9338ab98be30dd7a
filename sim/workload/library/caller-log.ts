/** What the caller of one library session saw, in order. The verdict checks its listeners against the history. */
import type { Micros } from "../../base/time.ts";
import type { Watch } from "../watches.ts";

/** A watch with a listener of its own. */
export interface Listener extends Watch {
  /** The zxid of the reply that set it. */
  readonly since: number;
  /** Whom the caller had authenticated as by then. */
  readonly users: readonly string[];
}

export type Observation =
  /** A call settled with a reply as of `zxid`. */
  | { readonly kind: "result"; readonly at: Micros; readonly zxid: number }
  /** The connection was lost. */
  | { readonly kind: "disconnected" }
  /** `gap`: the listener was told that it may have missed changes. `ended`: of its removal, or of the session's end. */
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
