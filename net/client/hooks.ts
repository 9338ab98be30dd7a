/** What Node adds to a client on any host: async contexts, Buffers and `diagnostics_channel`. */
import { AsyncResource } from "node:async_hooks";
import { channel } from "node:diagnostics_channel";
import type { Channel } from "node:diagnostics_channel";
import { DELAYS_FAILOVER } from "../../core/client/backoff.ts";
import type { ClientState } from "../../core/client/events.ts";
import type { ClientHost } from "../../core/client/zookeeper.ts";
import type { ZooKeeper } from "../../core/client/zookeeper.ts";

/** The message of `vivarium:request:start`, and again of `vivarium:request:end`. It holds no data or credentials. */
export interface RequestMessage {
  /** The client that was called. */
  readonly client: ZooKeeper;
  /** The client's method, such as `getData`. */
  readonly method: string;
  /** As the caller spelled it. A transaction has none. */
  readonly path: string | undefined;
  /** What the call rejects with. Set before the end is published. */
  error?: unknown;
}

/** The message of `vivarium:session:state`. */
export interface StateMessage {
  /** The client whose state has changed. */
  readonly client: ZooKeeper;
  /** Its new state. */
  readonly state: ClientState;
  /** The reason for a final state, unless that is `close`. */
  readonly error: Error | undefined;
}

const START = channel("vivarium:request:start");
const END = channel("vivarium:request:end");
const STATE = channel("vivarium:session:state");
/** Tells the testing kit that a client's session timeout is the default, which the handshake does not show. */
export const DEFAULT_TIMEOUT: Channel = channel("vivarium:testing:default-timeout");

export function captureContext(): (f: () => void) => void {
  const resource = new AsyncResource("ZooKeeperListener");
  return (f) => resource.runInAsyncScope(f);
}

/** Adds the option that the testing kit sets for a replay. It is a global, since code may load its own copy of the client. */
export function withReplayOption<T extends object>(options: T): T {
  return Reflect.get(globalThis, DELAYS_FAILOVER) === true ? { ...options, [DELAYS_FAILOVER]: true } : options;
}

export const NODE_HOOKS: Pick<ClientHost, "captureContext" | "toBuffer" | "callStarted" | "stateChanged"> = {
  captureContext,
  toBuffer: ({ buffer, byteOffset, length }) => Buffer.from(buffer, byteOffset, length),
  callStarted(client, method, path) {
    if (!START.hasSubscribers && !END.hasSubscribers) return undefined;
    const message: RequestMessage = { client, method, path };
    START.publish(message);
    return (failure) => END.publish(Object.assign(message, failure));
  },
  stateChanged(client, state, error) {
    if (STATE.hasSubscribers) STATE.publish({ client, state, error } satisfies StateMessage);
  },
};
