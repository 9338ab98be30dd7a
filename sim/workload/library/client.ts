/**
 * A client that takes its steps through core/client, as an application would. It waits for a session's first connection,
 * and opens a new session when one ends, with the credentials and the last zxid of the old one. The steps of a `readOnly`
 * client wait for a server with a quorum.
 */
import type { Address, CloseCause, ConnId, Context, Millis } from "../../../core/actor.ts";
import type { SessionId } from "../../../core/base/ids.ts";
import { SESSION_NONE } from "../../../core/base/ids.ts";
import type { Zxid } from "../../../core/base/zxid.ts";
import { ZXID_ZERO } from "../../../core/base/zxid.ts";
import type { ClientConfig } from "../../../core/client/config.ts";
import { DEFAULT_CLIENT_CONFIG } from "../../../core/client/config.ts";
import type { ClientState } from "../../../core/client/events.ts";
import { isFinal } from "../../../core/client/events.ts";
import { ExpiredSession } from "../expired-session.ts";
import type { Program } from "../program.ts";
import type { ScenarioClient, ScenarioClientOptions } from "../scenario-client.ts";
import type { SideConnections } from "../side-connections.ts";
import type { Act, Step } from "../steps.ts";
import { isPossibleUnder } from "./chroot.ts";
import { credentialsFor, LibrarySession } from "./session.ts";
import type { Caller, Traffic } from "./traffic.ts";
import type { Finding } from "../../base/finding.ts";
import { finding } from "../../base/finding.ts";
import type { InvariantId } from "../../base/invariants.ts";
import type { Audit } from "../../../core/verify.ts";

export interface LibraryClientOptions extends ScenarioClientOptions {
  readonly chroot?: string | undefined;
  readonly watchBatch?: number | undefined;
  readonly fastFailover?: boolean | undefined;
  readonly readOnly?: boolean | undefined;
  readonly retry?: boolean | undefined;
  readonly requestTimeout?: Millis | undefined;
  /** When `requestTimeout` ends, on the program's clock. It also ends with the first program. */
  readonly requestTimeoutUntil?: Millis | undefined;
  readonly login?: ClientConfig["saslMechanism"];
}

const REOPEN_DELAY_MAX: Millis = 30;
/** The library's default suits timeouts of 30 s; those of scenarios are a second or so. */
export const RECONNECT_DELAYS_PER_TIMEOUT = 8;
/** These steps wait for a connection. The library queues all others itself. */
const NEED_CONNECTION: ReadonlySet<string> = new Set<Act["op"]>([
  "reconnect",
  "abandon",
  "closeSession",
  "misbehave",
  "backup",
  "restore",
]);

export class LibraryClient implements ScenarioClient {
  answered = 0;
  eventsReceived = 0;
  expired = 0;
  readonly #options: LibraryClientOptions;
  readonly #caller: Caller;
  readonly #expiredSession: ExpiredSession;
  #program: Program;
  #session: LibrarySession | undefined;
  #lastZxidSeen: Zxid = ZXID_ZERO;
  #server = "";
  /** This process's clock at the start of the simulation. */
  #origin: Millis | undefined;
  /** The time of the current event, on the program's clock. */
  #now: Millis = 0;
  #openAt: Millis = 0;
  /** The connection that a `reconnect` step left. Until the next attempt, the library knows only the step's server. */
  #left: Traffic | undefined;

  /** Empty for none. */
  #chroot: string;

  constructor(options: LibraryClientOptions) {
    this.#chroot = options.chroot ?? "";
    const { name, history } = options;
    this.#options = options;
    this.#program = options.program;
    this.#expiredSession = new ExpiredSession(options);
    const report = (invariant: InvariantId, found: Finding | string): void =>
      options.report(invariant, finding`${{ host: name }} ${found}`);
    this.#caller = { name, history, program: options.program, users: [], lastZxid: 0, report };
  }

  get session(): SessionId {
    return this.#session?.client.session.id ?? SESSION_NONE;
  }
  get server(): string {
    return this.#server;
  }
  get side(): SideConnections | undefined {
    return this.#options.side;
  }
  get timeout(): Millis {
    return this.#isConnected ? this.#session!.client.sessionTimeout : 0;
  }
  /** The library pings after a third of the timeout, and needs the reply before two thirds have passed. */
  get pauseMax(): Millis {
    return Math.floor(this.timeout / 6);
  }
  get settled(): boolean {
    return this.#isConnected && this.#session!.unsettled === 0 && this.#program.done;
  }
  get #isConnected(): boolean {
    return this.#session?.state === "connected";
  }

  /** A healthy ensemble may need longer than the scenario's timeout, so the requests that check liveness have none. */
  get #requestTimeout(): Millis {
    const { program, requestTimeout = Infinity, requestTimeoutUntil = Infinity } = this.#options;
    return this.#program === program && this.#now < requestTimeoutUntil ? requestTimeout : Infinity;
  }

  setProgram(program: Program): void {
    this.#program = program;
  }
  wake(cx: Context): void {
    this.#handle(cx, () => {});
  }

  /** After a restart the client continues its program with a new session. */
  onStarted(cx: Context): void {
    this.#expiredSession.isInUse = false;
    if (this.#origin === undefined) this.#origin = this.#openAt = cx.now;
    else this.#forgetSession(cx);
  }
  onConnected(cx: Context, conn: ConnId): void {
    this.#handle(cx, (session) => session.run(cx, (tapped) => session.client.onConnected(tapped, conn)));
  }
  onReceived(cx: Context, conn: ConnId, bytes: Uint8Array): void {
    this.#handle(cx, (session) => session.onReceived(cx, conn, bytes));
  }
  onClosed(cx: Context, conn: ConnId, cause: CloseCause): void {
    this.#handle(cx, (session) => session.onClosed(cx, conn, cause));
  }
  onDeadline(cx: Context): void {
    if (this.#session === undefined) this.#open(cx);
    this.#handle(cx, (session) => {
      if (cx.now >= session.client.deadline()) session.onDeadline(cx);
    });
  }
  onAccepted(): void {}
  onDrained(): void {}
  onDiskDone(): void {}
  onStopRequested(cx: Context): void {
    cx.halt(0, "asked to");
  }
  deadline(): Millis {
    const rejectAt = Math.ceil(this.#expiredSession.dueAt(this.#program) + (this.#origin ?? 0));
    if (this.#session === undefined) return Math.min(rejectAt, this.#openAt);
    return Math.min(
      rejectAt,
      this.#session.client.deadline(),
      Math.ceil((this.#nextStep()?.at ?? Infinity) + this.#origin!),
    );
  }

  /** Passes an event to the session, and then runs the steps that are due. */
  #handle(cx: Context, event: (session: LibrarySession) => void): void {
    const session = this.#session;
    if (session === undefined) return;
    this.#now = cx.now - this.#origin!;
    event(session);
    this.#server = session.traffic!.server;
    if (isFinal(session.state)) return this.#forgetSession(cx);
    if (this.#left !== undefined && this.#left !== session.traffic) {
      this.#left = undefined;
      session.updateServers(cx, [...this.#options.servers.values()]);
    }
    this.#expiredSession.rejectDueSteps(this.#program, this.#now);
    for (let step = this.#nextStep(); step !== undefined && step.at <= this.#now; step = this.#nextStep()) {
      this.#expiredSession.isInUse = false;
      if (!isPossibleUnder(this.#chroot, step)) {
        this.#chroot = "";
        return this.#runStep(cx, session, { op: "abandon" });
      }
      this.#program.taken(this.#now);
      this.#options.history.requests?.onTaken(this.#options.name, step, this.#now);
      this.#runStep(cx, session, step);
    }
  }

  /** Undefined while the next step waits for a session, a connection or room in the pipeline. */
  #nextStep(): Step | undefined {
    const session = this.#session;
    if (session?.id === undefined || session.isClosing || session.unsettled >= this.#options.pipeline) return undefined;
    const step = this.#program.next();
    if (step === undefined || this.#isConnected) return step;
    // A recipe starts over on each connection. The library could send a queued step to a read-only server.
    if (this.#program.onSession !== undefined || this.#options.readOnly === true) return undefined;
    return NEED_CONNECTION.has(step.op) || !isPossibleUnder(this.#chroot, step) ? undefined : step;
  }

  #runStep(cx: Context, session: LibrarySession, act: Act): void {
    switch (act.op) {
      case "reconnect":
        return this.#reconnect(cx, session, this.#options.servers.get(act.to ?? ""));
      case "abandon":
        cx.close(session.traffic!.conn);
        return this.#forgetSession(cx);
      case "misbehave":
        return this.#options.side?.take(cx, act, this.#server);
      case "backup":
      case "restore":
        return this.#options.admin?.ask(act.op, this.#options.name, this.#server);
      default:
        return session.call(cx, act, this.#options.retry === true);
    }
  }

  /** Uses `updateServers` if the step names another server, and else resets the connection under the library. */
  #reconnect(cx: Context, session: LibrarySession, to: Address | undefined): void {
    if (to !== undefined) {
      this.#left = session.traffic;
      session.updateServers(cx, [to]);
    }
    if (!this.#isConnected) return;
    const { conn } = session.traffic!;
    cx.close(conn);
    session.onClosed(cx, conn, "reset");
  }

  #open(cx: Context): void {
    const { servers, sessionTimeout, prng, readOnly = false, login } = this.#options;
    const requestTimeout = (): Millis => this.#requestTimeout;
    const config: ClientConfig = {
      ...DEFAULT_CLIENT_CONFIG,
      servers: [...servers.values()],
      watchBatchCharacters: this.#options.watchBatch,
      delaysFailover: this.#options.fastFailover !== true,
      chroot: this.#chroot || "/",
      sessionTimeout,
      readOnly,
      get requestTimeout() {
        return requestTimeout();
      },
      saslMechanism: login,
      connectTimeout: Infinity,
      reconnectDelayMax: this.#options.reconnectDelayMax ?? Math.ceil(sessionTimeout / RECONNECT_DELAYS_PER_TIMEOUT),
      // The server's limit decides, as for other clients.
      requestBytesMax: Infinity,
      lastZxidSeen: this.#lastZxidSeen,
      credentials: this.#caller.users.map(credentialsFor),
    };
    let isResumed = false;
    const session = new LibrarySession(config, prng.next(), servers, this.#caller, {
      onState: (state: ClientState) => {
        if (state === "expired") {
          this.expired++;
          this.#expiredSession.isInUse = true;
        }
        if (state !== "connected") return this.#program.onLost?.(state === "expired", this.#now);
        this.#program.onSession?.(this.session, isResumed, this.#now);
        isResumed = true;
      },
      onResult: (call) => {
        this.answered++;
        if (call !== undefined) this.#program.onReply?.(call, this.#now);
      },
      onEvent: (type, path) => {
        this.eventsReceived++;
        this.#program.onEvent?.(type, path, this.#now);
      },
    });
    this.#session = session;
    session.run(cx, (tapped) => session.client.onStarted(tapped));
  }

  #forgetSession(cx: Context): void {
    this.#lastZxidSeen = this.#session?.client.lastZxidSeen ?? this.#lastZxidSeen;
    this.#session?.abandon();
    this.#session = this.#left = undefined;
    this.#openAt = cx.now + this.#options.prng.below(REOPEN_DELAY_MAX);
  }

  verify(audit: Audit): void {
    this.#session?.client.verify(audit);
  }
}
