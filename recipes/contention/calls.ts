/** Queues the concurrent calls of one client on one node, so that one transaction serves many of them. */
import { isZooKeeperError, TransactionError } from "../../core/client/index.ts";
import type { ZooKeeper } from "../../core/client/index.ts";
import { perClient } from "../base/per-client.ts";
import { withKnownOutcome } from "./receipts.ts";
import { ABORTS } from "../base/waiting.ts";

export interface Call<Input, Output> {
  readonly input: Input;
  readonly signal: AbortSignal | undefined;
  readonly resolve: (output: Output) => void;
  readonly reject: (error: unknown) => void;
  /** Set once its transaction may be applied. An abort then waits for the outcome. */
  sending?: AbortController | undefined;
  /** Its batch was refused, perhaps because of another call. */
  isAlone?: boolean;
}

/** Settles some of the calls. It runs again while any are left, and its error rejects them all. */
type Serve<Input, Output> = (calls: Calls<Input, Output>) => Promise<void>;

const callsOf = perClient<unknown>();
const NO_CALLS = new Error("no call is left");

export class Calls<Input, Output> {
  readonly #pending: Set<Call<Input, Output>> = new Set();
  readonly #abandoned: AbortController = new AbortController();
  readonly #onEmpty: () => void;

  /** Calls with an equal `key` queue together, and the `serve` of the first serves them all. */
  static submit<Input, Output>(
    zk: ZooKeeper,
    key: string,
    input: Input,
    signal: AbortSignal | undefined,
    serve: Serve<Input, Output>,
  ): Promise<Output> {
    if (signal?.aborted === true) return Promise.reject(signal.reason as Error);
    const running = callsOf(zk).get(key) as Calls<Input, Output> | undefined;
    if (running !== undefined) return running.#add(input, signal);
    const calls = new Calls<Input, Output>(() => callsOf(zk).delete(key));
    callsOf(zk).set(key, calls);
    const result = calls.#add(input, signal);
    void calls.#run(serve);
    return result;
  }

  private constructor(onEmpty: () => void) {
    this.#onEmpty = onEmpty;
  }

  /** Aborts when no call is left. */
  get signal(): AbortSignal {
    return this.#abandoned.signal;
  }

  /** The oldest calls that may share a transaction. */
  batch(countMax: number): Call<Input, Output>[] {
    const batch: Call<Input, Output>[] = [];
    for (const call of this.#pending) if (batch.push(call) === countMax || call.isAlone === true) break;
    return batch;
  }

  /**
   * Runs `commit`, which writes for `batch`. After `applied` the caller must settle the batch. After `conflict` a node was
   * missing or had another version. After `failed` the calls are rejected, or stay for another batch.
   */
  async send(
    batch: readonly Call<Input, Output>[],
    commit: (signal: AbortSignal) => Promise<unknown>,
  ): Promise<"applied" | "conflict" | "failed"> {
    if (!batch.every((call) => this.#pending.has(call))) return "failed";
    const sending = new AbortController();
    for (const call of batch) call.sending = sending;
    try {
      await commit(sending.signal);
      return "applied";
    } catch (error) {
      const isConflict = error instanceof TransactionError && isZooKeeperError(error, "BADVERSION", "NONODE");
      const isRefused = !isConflict && error !== sending.signal.reason;
      for (const call of batch) {
        call.sending = undefined;
        if (isZooKeeperError(error) && error.outcomeUnknown) call.reject(error);
        else if (call.signal?.aborted === true) this.#abort(call);
        else if (isRefused && batch.length === 1) call.reject(error);
        else if (isRefused) call.isAlone = true;
      }
      return isConflict ? "conflict" : "failed";
    }
  }

  #add(input: Input, signal: AbortSignal | undefined): Promise<Output> {
    return new Promise<Output>((resolve, reject) => {
      const stop = signal && ABORTS.on(signal, () => this.#abort(call));
      const settling =
        <T>(settle: (outcome: T) => void) =>
        (outcome: T): void => {
          stop?.();
          if (this.#pending.delete(call) && this.#pending.size === 0) {
            this.#onEmpty();
            this.#abandoned.abort(NO_CALLS);
          }
          settle(outcome);
        };
      const call: Call<Input, Output> = { input, signal, resolve: settling(resolve), reject: settling(reject) };
      this.#pending.add(call);
    }).then(undefined, rethrowToCaller);
  }

  #abort(call: Call<Input, Output>): void {
    if (call.sending !== undefined) return call.sending.abort();
    call.reject(call.signal!.reason);
  }

  async #run(serve: Serve<Input, Output>): Promise<void> {
    try {
      while (this.#pending.size > 0) await serve(this);
    } catch (error) {
      const known = withKnownOutcome(error);
      for (const call of this.#pending) call.reject(known);
    }
  }
}

/** The error's stack ends in the task that serves the calls. This gives it that of a caller. */
function rethrowToCaller(error: unknown): never {
  if (isZooKeeperError(error)) Error.captureStackTrace?.(error, rethrowToCaller);
  throw error;
}
