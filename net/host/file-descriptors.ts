/** Keeps connections from using up this process's file descriptors. Linux only: elsewhere nothing is reserved. */
import fs from "node:fs";
import type { Socket } from "node:net";
import type { Millis } from "../../core/actor.ts";

/** How long the limit is cached. It can be changed from outside the process. */
const LIMIT_KEPT: Millis = 1000;
const WARNED_EVERY: Millis = 60_000;

/** The last limit that was read. With no descriptor left, it cannot be read again. */
let limit: number | undefined;
let refused = 0;

/** The soft limit on open files, or -1 if unlimited. */
function readLimit(): number | undefined {
  try {
    limit = Number(/^Max open files +(\d+)/m.exec(fs.readFileSync("/proc/self/limits", "utf8"))?.[1] ?? -1);
  } catch {
    // Not Linux, or too many are open.
  }
  return limit;
}

/** The number of open descriptors, and the limit. */
export function fileDescriptors(): readonly [open: number, max: number] | undefined {
  const max = readLimit();
  if (max === undefined) return undefined;
  try {
    // Reading it takes a descriptor.
    return [fs.readdirSync("/proc/self/fd").length - 1, max];
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === "EMFILE" ? [max, max] : undefined;
  }
}

export type ConnectionKind = "client" | "http" | "peer";

/**
 * An accepted connection of `kind` is kept only if its descriptor number is below this. From the top of `max`, a share
 * is reserved for files and outgoing connections, the next for the quorum and election ports, and the next for HTTP
 * probes. Together they are 416 descriptors, or about a third of a small limit.
 */
export function descriptorCeiling(max: number, kind: ConnectionKind): number {
  const share = (part: number, most: number): number => Math.min(Math.ceil(max / part), most);
  const peer = max - share(8, 64);
  const http = peer - share(8, 320);
  return { peer, http, client: http - share(16, 32) }[kind];
}

/** `_handle` is internal to Node. Without it nothing is refused. */
function numberOf(socket: object): number {
  return (socket as { _handle?: { fd?: number } | null })._handle?.fd ?? -1;
}

/** The number of connections that this process has refused for lack of descriptors. */
export function refusedForDescriptors(): number {
  return refused;
}

/**
 * Refuses connections before descriptors run out, because a server that cannot open its next log file has to exit. The
 * kernel assigns the lowest free number, so a new connection's number shows that all below it are in use. That also
 * counts lingering sockets, and whatever else the process has open.
 */
export class DescriptorReserve {
  readonly #warn: (message: string, fields: Readonly<Record<string, unknown>>) => void;
  #readAt: Millis = -Infinity;
  readonly #warnedAt: Record<ConnectionKind, Millis> = { client: -Infinity, http: -Infinity, peer: -Infinity };

  constructor(warn: (message: string, fields: Readonly<Record<string, unknown>>) => void) {
    this.#warn = warn;
  }

  /** False if the caller has to close `socket`, which it has just accepted. `open` is its descriptor. */
  admits(socket: Pick<Socket, "remoteAddress">, kind: ConnectionKind, open: number = numberOf(socket)): boolean {
    const now = performance.now();
    if (now >= this.#readAt + LIMIT_KEPT) {
      this.#readAt = now;
      readLimit();
    }
    if (limit === undefined || limit < 0 || open < descriptorCeiling(limit, kind)) return true;
    refused++;
    if (now >= this.#warnedAt[kind] + WARNED_EVERY) {
      this.#warnedAt[kind] = now;
      const message = "running out of file descriptors: refusing new connections; raise `ulimit -n`";
      this.#warn(message, { kind, from: socket.remoteAddress, open, max: limit, refused });
    }
    return false;
  }
}
