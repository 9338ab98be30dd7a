/** Tells the application about a client's connection: its first one, its states, and attempts that fail. */
import type { Address } from "../actor.ts";
import { warnOnce } from "../base/warnings.ts";
import { Code } from "../protocol/codes.ts";
import { Aborts } from "./aborting.ts";
import type { AbortSignalLike } from "./aborting.ts";
import { later, Listeners } from "./delivery.ts";
import { ZooKeeperError } from "./errors.ts";
import { isFinal } from "./events.ts";
import type { ClientState } from "./events.ts";
import type { HostOf } from "./host.ts";

/** Shares one listener per signal among the clients that connect, because Node warns above ten. */
const ABORTS = new Aborts();

const SIGNAL_IGNORED =
  'The client option "signal" has aborted, but it limits only the first connection of a Sessions, which keeps ' +
  "connecting. Call sessions.close() to stop it, or limit one wait with sessions.current({ signal }).";

export class Lifecycle<Owner> {
  /** Resolves with the first connection; rejects when the client ends without one. */
  readonly connected: Promise<void>;
  readonly states: Listeners<ClientState> = new Listeners();
  readonly unreachable: Listeners<ZooKeeperError> = new Listeners();
  readonly closing: Listeners<void> = new Listeners();
  readonly #zk: Owner;
  readonly #host: () => HostOf<Owner>;
  #resolve!: () => void;
  #reject!: (error: unknown) => void;
  #stopWatchingSignal: (() => void) | undefined;
  /** The attempts that have failed since the last connection or report, and each server's latest cause. */
  #failures = 0;
  readonly #causes: Map<Address, string> = new Map();

  /** `host` is not called before the client's constructor has returned. */
  constructor(zk: Owner, host: () => HostOf<Owner>) {
    this.#zk = zk;
    this.#host = host;
    this.connected = new Promise<void>((resolve, reject) => {
      this.#resolve = resolve;
      this.#reject = reject;
    }).then();
    // Awaiting the connection is optional: every call reports the failure too.
    this.connected.catch(() => {});
  }

  /**
   * If `signal` aborts before the first connection, rejects `connected` with its reason and calls `abandon`. A client that
   * replaces an earlier session only warns: for the application, it reconnects.
   */
  connectUnless(signal: AbortSignalLike, isSuccessor: boolean, abandon: () => void): void {
    const giveUp = (): void => {
      if (isSuccessor) return warnOnce(SIGNAL_IGNORED);
      this.#reject(signal.reason);
      abandon();
    };
    if (signal.aborted) giveUp();
    else this.#stopWatchingSignal = ABORTS.on(signal, giveUp);
  }

  stateChanged(state: ClientState, error: ZooKeeperError | undefined): void {
    if (error !== undefined) this.#reject(error);
    else if (state !== "connecting") this.#resolve();
    this.#stopWatchingSignal?.();
    this.#stopWatchingSignal = undefined;
    this.#startRound();
    // `close` is no failure.
    const cause = state === "closed" && error?.code === "SESSIONEXPIRED" ? undefined : error;
    later(() => {
      const host = this.#host();
      if (cause !== undefined) host.log?.("error", "the client has ended", { state, why: cause.detail });
      host.stateChanged?.(this.#zk, state, cause);
      this.states.emit(state);
      if (isFinal(state)) host.close();
    });
  }

  attemptFailed(server: Address, why: string, servers: number, isExtra = false): void {
    later(() => this.#host().log?.("warn", "connection attempt failed", { server, why }));
    this.#causes.set(server, why);
    if (isExtra || ++this.#failures < servers) return;
    const causes = [...this.#causes].map(([each, cause]) => `${each}: ${cause}`).join("; ");
    this.#startRound();
    const detail = `no server could be reached, and the client keeps trying; ${causes}`;
    later(() => this.unreachable.emit(new ZooKeeperError(Code.CONNECTIONLOSS, undefined, detail)));
  }

  #startRound(): void {
    this.#failures = 0;
    this.#causes.clear();
  }
}
