/** The client library, sending one request at a time at a steady rate. */
import type { Address, Context, Millis } from "../../core/actor.ts";
import { Client } from "../../core/client/client.ts";
import { DEFAULT_CLIENT_CONFIG } from "../../core/client/config.ts";
import { create, getData, setData } from "../../core/client/operations.ts";
import type { Operation } from "../../core/client/operations.ts";

export interface Pace {
  /** From one request to the next. */
  readonly every: Millis;
  /** One in so many requests is a write. */
  readonly writeEvery: number;
}

const NODE = "/speed";
const DATA = new Uint8Array(32).fill(0x78);
const NO_SINK = { stateChanged() {}, watchFired() {} };

export class SteadyClient extends Client {
  readonly #pace: Pace;
  #next: Millis = 0;
  #asked = 0;
  /** Requests that succeeded. */
  served = 0;

  constructor(servers: readonly Address[], seed: number, sessionTimeout: Millis, pace: Pace) {
    super({ ...DEFAULT_CLIENT_CONFIG, servers, sessionTimeout, reconnectDelayMax: 20 }, seed, NO_SINK);
    this.#pace = pace;
  }

  override deadline(): Millis {
    return Math.min(super.deadline(), this.#next);
  }
  override onDeadline(cx: Context): void {
    super.onDeadline(cx);
    if (cx.now < this.#next) return;
    this.#next = cx.now + this.#pace.every;
    // Requests made while disconnected would all be sent at once later.
    if (this.state === "connected") this.#ask(cx, this.#asked++);
  }

  #ask(cx: Context, number: number): void {
    const operation: Operation<unknown> =
      number === 0 ? create(NODE, DATA) : number % this.#pace.writeEvery === 0 ? setData(NODE, DATA) : getData(NODE);
    this.submit(cx, operation, { resolve: () => void this.served++, reject() {} });
  }
}
