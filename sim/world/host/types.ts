/** Types that a simulated host and the simulator (`World`) share. */
import type { Address, Port } from "../../../core/actor.ts";

/** How the last run of a host's actor ended. */
export type Exit =
  | { readonly kind: "halted"; readonly code: number; readonly reason: string }
  | { readonly kind: "threw"; readonly error: unknown }
  | { readonly kind: "crashed" };

/** An address that a host accepts connections on. */
export interface Listening {
  /** As `host:port`. */
  readonly address: Address;
  /** The kind of port, which the actor receives with each accepted connection. */
  readonly port: Port;
}
