/** A proxied connection: the socket that a host opened (near), the socket to its target (far), and both directions. */
import type { Socket } from "node:net";
import { connect } from "node:net";
import type { Rewriter } from "./greeting.ts";
import type { Link } from "./direction.ts";
import { Direction, resetSocket } from "./direction.ts";

export interface Destination {
  /** Where the server listens, on loopback. */
  readonly target: number;
  /** Milliseconds for which a refused connection is retried. */
  readonly retryFor: number;
  /** A connection needs both directions open and a listener. */
  readonly canConnect: () => boolean;
  readonly outbound: Link;
  readonly inbound: Link;
  readonly rewrite: Rewriter | undefined;
}

const DIAL_AGAIN_MS = 20;

export class Connection {
  readonly #near: Socket;
  readonly #destination: Destination;
  readonly #onClosed: () => void;
  readonly #since: number = performance.now();
  #far: Socket | undefined;
  #timer: NodeJS.Timeout | undefined;
  #outbound: Direction | undefined;
  #inbound: Direction | undefined;

  /** `near` is accepted and paused. `onClosed` is called when both sockets are closed. */
  constructor(near: Socket, destination: Destination, onClosed: () => void) {
    this.#near = near;
    this.#destination = destination;
    this.#onClosed = onClosed;
    near.setNoDelay(true);
    // Every error is followed by "close".
    near.on("error", () => {});
    near.on("close", () => this.#closed());
    this.flow();
  }

  get isNearOpen(): boolean {
    return this.#near.readable;
  }

  /** Proceeds as far as the current faults allow. */
  flow(): void {
    if (this.#far === undefined) return this.#dial();
    this.#outbound?.flow();
    this.#inbound?.flow();
  }

  reset(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    resetSocket(this.#near);
    resetSocket(this.#far);
  }

  /** Resets one side without notifying the other. `near`: reset the side that connected. */
  sever(near: boolean): void {
    if (this.#outbound === undefined) return this.reset();
    const [losing, other] = near ? [this.#outbound, this.#inbound!] : [this.#inbound!, this.#outbound];
    other.orphan();
    losing.sever();
  }

  #dial(): void {
    const { target, retryFor, canConnect } = this.#destination;
    if (this.#timer !== undefined || this.#near.destroyed || !canConnect()) return;
    const far = connect({ port: target, host: "127.0.0.1", allowHalfOpen: true, noDelay: true });
    this.#far = far;
    far.pause();
    far.on("error", () => {});
    far.on("close", () => this.#closed());
    far.once("connect", () => this.#connected(far));
    far.once("error", () => {
      if (this.#outbound !== undefined) return;
      if (performance.now() - this.#since > retryFor) return resetSocket(this.#near);
      this.#far = undefined;
      this.#timer = setTimeout(() => {
        this.#timer = undefined;
        this.#dial();
      }, DIAL_AGAIN_MS);
    });
  }

  #connected(far: Socket): void {
    const { outbound, inbound, rewrite } = this.#destination;
    this.#outbound = new Direction(this.#near, far, outbound, rewrite);
    this.#inbound = new Direction(far, this.#near, inbound, undefined);
    this.flow();
  }

  #closed(): void {
    // Without a connection yet, the other side has to be notified here.
    if (this.#near.destroyed && this.#outbound === undefined) this.reset();
    if (this.#near.destroyed && this.#far?.destroyed !== false && this.#timer === undefined) this.#onClosed();
  }
}
