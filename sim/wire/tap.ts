/** A read-only view of a network's traffic. The simulated network and the proxy of real runs both offer it. */
import type { Micros } from "../base/time.ts";
import type { End } from "../world/network/impairments.ts";

/** Every server listens on these ports, on a host of its own. */
export const PORTS = { client: 2181, quorum: 2888, election: 3888 } as const;
/** The ports to which generated reconfigurations move a server. */
export const MOVED_PORTS = { client: 2182, quorum: 2889, election: 3889 } as const;

export interface TappedEnd {
  readonly host: { readonly name: string };
  /** The listener's address, on both ends. */
  readonly to: string;
  /** That listener's kind. A reconfiguration can give a quorum or election port any number. */
  readonly port: string;
  readonly peer: TappedEnd | undefined;
  /** Only in a simulation: whether its process still takes it for open, and how many bytes that has read from it. */
  readonly open?: boolean;
  readonly received?: number;
  /** @internal Only in a simulation: what its process has last asked for. */
  readonly asked?: "open" | "paused" | "closed";
  /** @internal Only in a simulation: when it last had nothing left to send while its process did not read from it. */
  readonly drainedWhilePausedAt?: Micros;
}

export interface Tappable {
  /** Calls `tap` with all bytes that are sent from now on. `to` names the receiving host. */
  overhear(tap: (from: TappedEnd, to: string, bytes: Uint8Array, start: number, end: number) => void): End;
  /** The ends of all connections that are open or connecting. */
  standing(): Iterable<TappedEnd>;
}

/** The server's host name if `address` is a server's client port; otherwise undefined. */
export function serverAt(address: string, port: "client"): string | undefined {
  const suffix = `:${PORTS[port]}`;
  return address.endsWith(suffix) || address.endsWith(`:${MOVED_PORTS[port]}`)
    ? address.slice(0, -suffix.length)
    : undefined;
}

export function isInitiator({ to, host }: TappedEnd): boolean {
  return !to.startsWith(`${host.name}:`);
}
