/** The source of a client's steps: a fixed list, or a recipe that reacts to replies and events. */
import type { Millis } from "../../core/actor.ts";
import type { Call } from "./history.ts";
import type { Step } from "./steps.ts";

export interface Program {
  readonly done: boolean;
  readonly steps?: readonly Step[];
  /** The next step, which runs once it is due and the client is connected; undefined if there is none yet. */
  next(): Step | undefined;
  /** The client has started that step. */
  taken(now: Millis): void;
  onReply?(call: Call, now: Millis): void;
  onEvent?(type: number, path: string, now: Millis): void;
  /** The client has connected, with a new session unless `resumed`. */
  onSession?(session: bigint, resumed: boolean, now: Millis): void;
  /** The connection was lost. `expired`: a server also reported the session as expired. */
  onLost?(expired: boolean, now: Millis): void;
}

export class Script implements Program {
  readonly steps: readonly Step[];
  readonly #onTaken: (() => void) | undefined;
  #at = 0;

  constructor(steps: readonly Step[], onTaken?: () => void) {
    this.#onTaken = onTaken;
    this.steps = steps;
  }

  get done(): boolean {
    return this.#at === this.steps.length;
  }
  next(): Step | undefined {
    return this.steps[this.#at];
  }
  taken(): void {
    this.#at++;
    this.#onTaken?.();
  }
}
