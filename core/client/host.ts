/** What the promise API needs from its platform. */
import type { Context, Facts } from "../actor.ts";
import type { ClientState } from "./events.ts";

/** Calls `f` in the async context that was current when this function was made. */
export type InContext = (f: () => void) => void;

/** Runs one client's actor on a transport. The optional members add what only the platform has. */
export interface HostOf<Owner> {
  /** Runs `f` as an event of the actor. Never called during another one. */
  run(f: (cx: Context) => void): void;
  /** Releases the host's resources. No more events will be run. */
  close(): void;
  /** Runs `f` in a later turn of the event loop, even after {@link close}. */
  yield(f: () => void): void;
  /** The transport is TLS, whose ports the ensemble's configuration does not list. */
  readonly secure?: boolean | undefined;
  /** An IP address for each host name that has been dialled. */
  readonly resolved?: ReadonlyMap<string, string> | undefined;
  /** Receives the lines that the actor does not log: failed connection attempts, and why the client ended. */
  readonly log?: Facts["log"] | undefined;
  /** Captures the current async context, for a listener that is being registered. */
  readonly captureContext?: (() => InContext) | undefined;
  /** A Buffer on the same memory, for the option `buffers`. */
  readonly toBuffer?: ((bytes: Uint8Array) => Uint8Array) | undefined;
  /** Called as a call begins. The function that it may return is called with the outcome, in the caller's context. */
  readonly callStarted?:
    | ((
        client: Owner,
        method: string,
        path: string | undefined,
      ) => ((failure?: { error: unknown }) => void) | undefined)
    | undefined;
  /** Called with every new state, and with the reason for a final one. */
  readonly stateChanged?: ((client: Owner, state: ClientState, error: Error | undefined) => void) | undefined;
}
