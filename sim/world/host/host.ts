import type { Address, CloseCause, ConnId, DiskOp, DiskOutcome, Millis, Port } from "../../../core/actor.ts";
import type { Actor, Context } from "../../../core/own-actor.ts";
import type { Prng } from "../../../core/base/prng.ts";
import { BufferPool } from "../../../core/base/buffer-pool.ts";
import { warnOnce } from "../../../core/base/warnings.ts";
import { invariant } from "../../../core/invariant.ts";
import { CheckedOutbox } from "../../../core/checked-outbox.ts";
import type { Outbox } from "../../../core/outbox.ts";
import type { Clock } from "./clock.ts";
import type { Disk, DiskRequest, DiskUser } from "../disk/disk.ts";
import { formatDiskOutcome, formatDiskRequest } from "../disk/format.ts";
import type { Survival } from "../disk/file-image.ts";
import { Effects } from "./effects.ts";
import type { Micros } from "../../base/time.ts";
import type { Agenda, Subject } from "../kernel/agenda.ts";
import { MICROS_PER_MILLI } from "../../base/time.ts";
import { HostFacts } from "./observer.ts";
import type { Exit, Listening } from "./types.ts";
import { drawFrom } from "../../base/random.ts";
import type { NetworkUser, Side } from "../network/endpoint.ts";
import { PauseQueue } from "./pause.ts";
import type { Trace, Traced } from "../kernel/trace.ts";
import { enterHandler, leaveHandler, takeTripped, watched, withBootTripwires } from "../kernel/tripwires.ts";
import type { Observers } from "./observer.ts";
import type { Network } from "../network/network.ts";
import type { Range } from "../../base/random.ts";

/** Far below a real host's threshold, so that every run has txns on both sides of it. It changes no run's hash. */
const POOLED_FROM = 80;

/** The parts of the world that a host uses. */
export interface HostWorld {
  readonly agenda: Agenda;
  readonly network: Network;
  readonly trace: Trace;
  /** After every event of a host's actor and every operation of its disk; the host may be crashed here. */
  afterEvent(host: SimHost, event: Traced, request?: DiskRequest, outcome?: DiskOutcome): void;
  /** Before the effects of an event are applied: true when the host is to crash with them dropped. */
  crashesInEvent(host: SimHost): boolean;
  exited(host: SimHost, exit: Exit): void;
  /** After every event of an actor that goes on running, once its effects are applied. It must only read. */
  inspect?: (host: SimHost, event: Traced) => void;
}

export interface HostParts {
  readonly name: string;
  readonly number: number;
  readonly clock: Clock;
  /** The monotonic time at which each run begins. Without it, the clock goes on across restarts. */
  readonly originOf: ((run: number) => Millis) | undefined;
  readonly timerSlack: Micros;
  /** The time that a handler takes: the delay before a call or an overdue deadline runs. */
  readonly turn: Range;
  readonly listens: readonly Listening[];
  /** Creates the actor. `run` counts from 1. `alias`: a wrong server id to start with. */
  readonly boot: (seed: number, run: number, alias?: number) => Actor;
  readonly observers: Observers;
  /** Creates the disk, which reports to the host. */
  readonly disk: (user: DiskUser) => Disk;
  readonly prng: Prng;
}

const Kind = { start: 0, deadline: 1, lateDeadline: 2, call: 3, stop: 4, restart: 5 } as const;
interface Call {
  readonly call: (cx: Context) => void;
}

/**
 * A simulated machine that runs one actor (a process as a state machine), event by event. Its disk and clock survive
 * the actor's crashes. `happen` receives the events that this object scheduled for itself. The trace says "disk did"
 * when an operation takes effect, and "disk done" when the actor is notified.
 */
export class SimHost implements Subject, NetworkUser, DiskUser {
  /** Its host name. */
  readonly name: string;
  /** Its monotonic and wall clocks. */
  readonly clock: Clock;
  /** The address and certificate subject that its connections present, if overridden. */
  identity: NetworkUser["identity"] = undefined;
  /** The longest series of deadline events that neither moved the deadline nor had an effect. */
  longestSpin = 0;
  /** @internal The time of the first event of that series. */
  longestSpinBeganAt: Micros = 0;
  /** @internal By how much faults delay the close of a connection, the end of a dial and the outcome of a disk operation. */
  readonly lateness: Record<"close" | "dial" | "disk", Micros> = { close: 0, dial: 0, disk: 0 };
  /** @internal False from a power loss until the next start. */
  hasPower = true;
  #spin = 0;
  #spinBeganAt: Micros = 0;
  readonly #world: HostWorld;
  readonly #parts: HostParts;
  readonly #facts: HostFacts;
  /** The host's simulated disk. */
  readonly disk: Disk;

  #listens: HostParts["listens"];
  #actor: Actor | undefined;
  #outbox: Outbox;
  #secrets: Prng | undefined;
  #run = 0;
  readonly #pauseQueue: PauseQueue;
  /** The myid of its next runs, if overridden. */
  #myidOverride: number | undefined;
  #exit: Exit | undefined;
  /** The time of the scheduled restart; Infinity if there is none. */
  #restartAt: Micros = Infinity;
  /** The time of the one valid deadline event in the queue; Infinity if there is none. */
  #wakeAt: Micros = Infinity;
  /** The actor's deadline after its last event. */
  #dueAt: Micros = Infinity;
  #lastCall: Micros = 0;
  readonly #effects: Effects;

  /** @internal */
  constructor(world: HostWorld, parts: HostParts) {
    this.#world = world;
    this.#parts = parts;
    this.name = parts.name;
    this.clock = parts.clock;
    this.#listens = parts.listens;
    this.#facts = new HostFacts(parts.name, parts.observers);
    this.disk = parts.disk(this);
    this.#effects = new Effects(this, world.network, this.disk, world.trace, (exit) => this.#halted(exit));
    this.#pauseQueue = new PauseQueue(world.agenda, () => this.#resumed());
    this.#outbox = this.#newOutbox();
  }

  /** Whether its actor is running, even if paused. */
  get running(): boolean {
    return this.#actor !== undefined;
  }
  /** @internal Whether it runs a server that has read its files. */
  get hasRecovered(): boolean {
    return this.#facts.hasRecovered;
  }
  get reachable(): boolean {
    return this.#actor !== undefined;
  }
  get paused(): boolean {
    return this.#pauseQueue.isQueueing;
  }
  /** Paused by a fault, and not just busy with a slow event. */
  get stopped(): boolean {
    return this.#pauseQueue.stopped;
  }
  /** When its last pause ended; -Infinity if it was never paused. */
  get resumedAt(): Micros {
    return this.#pauseQueue.resumedAt;
  }
  /** Time until the restart: 0 while it runs, Infinity if none is scheduled. */
  get downFor(): Micros {
    return this.running ? 0 : this.#restartAt - this.#world.agenda.now;
  }
  /** How often it has been started. */
  get runs(): number {
    return this.#run;
  }
  /** How the last run ended; undefined while running. */
  get exit(): Exit | undefined {
    return this.#exit;
  }
  /** The running actor, for checkers that look inside. */
  get actor(): Actor | undefined {
    return this.#actor;
  }

  /** @internal What the actor has asked for and not seen the end of. */
  get pending(): Pick<Effects, "sides" | "diskOperations" | "logSyncs"> {
    return this.#effects;
  }

  // Control of the process, for faults and tests.

  /** Boots the actor on the existing disk. Throws if it is already running. */
  start(): void {
    invariant(this.#actor === undefined, "a host runs one actor at a time");
    this.#run++;
    this.hasPower = true;
    this.#restartAt = Infinity;
    this.#exit = undefined;
    this.#outbox = this.#newOutbox();
    if (this.#parts.originOf !== undefined) this.clock.restart(this.#world.agenda.now, this.#parts.originOf(this.#run));
    this.#actor = this.#boot();
    for (const { address, port } of this.#listens) this.#world.network.listen(address, this, port);
    this.#schedule(this.#world.agenda.now, Kind.start);
  }

  /** The first start is usually outside a run, where no trap is installed. */
  #boot(): Actor {
    const seed = this.#parts.prng.fork(`run ${this.#run}`).next();
    const boot = (parts: HostParts): Actor => parts.boot(seed, this.#run, this.#myidOverride);
    return withBootTripwires(() => watched("boot", this.name, boot, this.#parts));
  }

  /** @internal Replaces the listeners of a process that runs or boots. Accepted connections stay open. */
  listenAt(listens: HostParts["listens"]): void {
    for (const { address } of this.#listens) this.#world.network.unlisten(address);
    for (const { address, port } of listens) this.#world.network.listen(address, this, port);
    this.#listens = listens;
  }

  /** Restarts after `delay`, unless it is running by then. */
  startLater(delay: Micros): void {
    this.#restartAt = this.#world.agenda.now + delay;
    this.#world.agenda.schedule(this.#restartAt, this, Kind.restart, this.#run);
  }

  /** Runs `call` as an event of the actor, as an application calls its client. */
  run(call: (cx: Context) => void): void {
    const what: Call = { call };
    // Calls keep their order.
    this.#lastCall = Math.max(this.#lastCall, this.#afterHandlerDelay());
    this.#schedule(this.#lastCall, Kind.call, what);
  }

  /** Asks the actor to shut down gracefully, as SIGTERM does. */
  requestStop(): void {
    this.#schedule(this.#world.agenda.now, Kind.stop);
  }

  /** Kills the actor. With `survival` the power fails too, and the disk keeps only that part of unsynced writes. */
  crash(survival: Survival | undefined, prng: Prng): void {
    this.#restartAt = Infinity;
    this.hasPower &&= survival === undefined;
    if (this.#actor !== undefined) {
      this.#note("crashed", survival ?? "process only");
      return this.#finish({ kind: "crashed" }, survival, prng);
    }
    // The process is down, but its unsynced writes can still be lost.
    if (survival === undefined) return;
    this.disk.crash(survival, prng);
    for (const one of this.#parts.observers.onExit) one.onExit(this.name, true, { kind: "crashed" });
  }

  /** Freezes the actor for `lasts` microseconds. */
  pause(lasts: Micros): void {
    if (this.#actor === undefined || this.#pauseQueue.stopped) return;
    this.#note("paused", `for ${lasts / MICROS_PER_MILLI} ms`);
    this.#pauseQueue.stop(lasts);
  }
  /** Adds `by` microseconds, which may be negative, to the time that each event takes. */
  slow(by: Micros): void {
    this.#pauseQueue.slow(by);
  }
  /** Adds `by` parts per million to the rate of its clocks. */
  drift(by: number): void {
    this.clock.drift(this.#world.agenda.now, by);
    this.#wakeAt = Infinity;
    if (this.#actor !== undefined) this.#scheduleDeadline();
  }
  /** Restarts it with another server's id, or with its own if `as` is undefined. */
  pose(as: number | undefined): void {
    this.#myidOverride = as;
    if (this.#actor === undefined) return;
    this.crash(undefined, this.#parts.prng);
    this.startLater(0);
  }
  /** Ends the faults of its process, disk and clock rate. */
  heal(): void {
    this.disk.heal();
    this.#pauseQueue.heal();
    this.lateness.close = this.lateness.dial = this.lateness.disk = 0;
    if (this.clock.driftAdded !== 0) this.drift(-this.clock.driftAdded);
    if (this.#myidOverride !== undefined) this.pose(undefined);
  }

  /** @internal */
  defer(subject: Subject, kind: number, n: number, what?: object): void {
    this.#pauseQueue.wait(subject, kind, n, what);
  }

  /** @internal */
  happen(kind: number, run: number, what: object | undefined): void {
    if (run !== this.#run) return;
    if (kind === Kind.restart) {
      if (this.#actor === undefined && this.#world.agenda.now === this.#restartAt) this.start();
      return;
    }
    if (this.#actor === undefined) return;
    if (this.paused) return this.#keepWaiting(kind, run, what);
    switch (kind) {
      case Kind.start:
        return this.#onStarted();
      case Kind.deadline:
        return this.#onDeadline();
      case Kind.call:
        return this.#onCall((what as Call).call);
      case Kind.stop:
        return this.#onStop();
      case Kind.lateDeadline:
        this.#wakeAt = this.#world.agenda.now;
        return this.#onDeadline();
      default:
        invariant(false, "a host knows every kind of event it schedules");
    }
  }

  /** A paused process checks its deadline on resuming; a slow one queues it. */
  #keepWaiting(kind: number, run: number, what: object | undefined): void {
    if (kind !== Kind.deadline) return this.defer(this, kind, run, what);
    if (!this.#pauseQueue.stopped && this.#world.agenda.now === this.#wakeAt) this.defer(this, Kind.lateDeadline, run);
  }
  #resumed(): void {
    this.#note("resumed", "");
    this.#wakeAt = Infinity;
    this.#scheduleDeadline();
  }

  // The events of the actor. Each calls `#begin`, the actor's handler and `#end`.

  #onStarted(): void {
    this.#deliver("started", "onStarted", this.#run, `run ${this.#run}`, (actor, cx) => actor.onStarted(cx));
  }

  #onDeadline(): void {
    const { agenda } = this.#world;
    // Left over from before the deadline was moved forward.
    if (agenda.now !== this.#wakeAt) return;
    this.#wakeAt = Infinity;
    const due = watched("deadline()", this.name, deadlineOf, this.#actor!);
    if (this.clock.monotonic(agenda.now) < due) return this.#scheduleDeadline();
    const actor = this.#begin("deadline", "onDeadline", due, 0);
    if (this.#isRecording) this.#world.trace.detail(`of ${due}`);
    const { progress } = this.#facts;
    try {
      actor.onDeadline(this.#outbox);
    } catch (error) {
      return this.#threw(error);
    }
    const didNothing = this.#outbox.isEmpty && this.#facts.progress === progress;
    this.#spin = didNothing && actor.deadline() === due ? this.#spin + 1 : 0;
    if (this.#spin === 1) this.#spinBeganAt = agenda.now;
    if (this.#spin > this.longestSpin) {
      this.longestSpin = this.#spin;
      this.longestSpinBeganAt = this.#spinBeganAt;
    }
    this.#end("deadline");
  }

  #onCall(call: (cx: Context) => void): void {
    this.#deliver("called", "a call", 0, "", (_actor, cx) => call(cx));
  }

  #onStop(): void {
    this.#deliver("asked to stop", "onStopRequested", 0, "", (actor, cx) => actor.onStopRequested(cx));
  }

  /** @internal */
  accepted(side: Side, port: Port, from: Address, subject?: string): ConnId {
    const conn = this.#outbox.nextConn();
    // The handler may already send on it.
    side.conn = conn;
    this.#effects.adopt(side);
    const details = this.#isRecording ? `conn ${conn} on ${port} from ${from}` : "";
    this.#deliver("accepted", "onAccepted", conn, details, (actor, cx) =>
      actor.onAccepted(cx, conn, port, from, subject),
    );
    return conn;
  }

  /** @internal */
  connected({ conn, to }: Side): void {
    const details = this.#isRecording ? `conn ${conn} to ${to}` : "";
    this.#deliver("connected", "onConnected", conn, details, (actor, cx) => actor.onConnected(cx, conn));
  }

  /** @internal */
  received(side: Side, bytes: Uint8Array): void {
    const actor = this.#begin("received", "onReceived", side.conn, bytes.length);
    const { trace } = this.#world;
    trace.bytes(bytes, 0, bytes.length);
    if (trace.wordy) trace.detail(`conn ${side.conn} ${bytes.length} bytes${trace.payload(bytes)}`);
    try {
      actor.onReceived(this.#outbox, side.conn, bytes);
    } catch (error) {
      return this.#threw(error);
    }
    this.#end("received");
  }

  /** @internal */
  drained({ conn }: Side): void {
    const details = this.#isRecording ? `conn ${conn}` : "";
    this.#deliver("drained", "onDrained", conn, details, (actor, cx) => actor.onDrained(cx, conn));
  }

  /** @internal */
  closed(side: Side, cause: CloseCause): void {
    if (!this.#effects.release(side)) return;
    const { conn } = side;
    const details = this.#isRecording ? `conn ${conn} by ${cause}` : "";
    this.#world.trace.text(cause);
    this.#deliver("closed", "onClosed", conn, details, (actor, cx) => actor.onClosed(cx, conn, cause));
  }

  /** @internal */
  diskDid(request: DiskRequest, outcome: DiskOutcome): void {
    const { trace } = this.#world;
    trace.begin(this.#world.agenda.now, this.name, this.#parts.number, "disk did", request.op, request.length);
    trace.text(request.name);
    if (request.bytes !== undefined) trace.bytes(request.bytes, 0, request.bytes.length);
    if (trace.wordy) trace.detail(formatDiskRequest(request));
    trace.end();
    this.#world.afterEvent(this, "disk did", request, outcome);
  }

  /** @internal */
  diskDone(op: DiskOp, outcome: DiskOutcome): void {
    if (this.#actor === undefined) return;
    this.#effects.diskOperations--;
    const actor = this.#begin("disk done", "onDiskDone", op, outcome.kind.length);
    const { trace } = this.#world;
    if (outcome.kind === "read") trace.bytes(outcome.bytes, 0, outcome.bytes.length);
    if (trace.wordy) {
      const payload = outcome.kind === "read" ? trace.payload(outcome.bytes) : "";
      trace.detail(`op ${op} ${formatDiskOutcome(outcome)}${payload}`);
    }
    try {
      actor.onDiskDone(this.#outbox, op, outcome);
    } catch (error) {
      return this.#threw(error);
    }
    this.#end("disk done");
  }

  /** For the rarer events. The three most frequent ones inline this, to avoid a closure. */
  #deliver(
    event: Traced,
    handler: string,
    a: number,
    details: string,
    handle: (actor: Actor, cx: Context) => void,
  ): void {
    const actor = this.#begin(event, handler, a, 0);
    this.#world.trace.detail(details);
    try {
      handle(actor, this.#outbox);
    } catch (error) {
      return this.#threw(error);
    }
    this.#end(event);
  }

  #begin(event: Traced, handler: string, a: number, b: number): Actor {
    const { trace, agenda } = this.#world;
    const { now } = agenda;
    trace.begin(now, this.name, this.#parts.number, event, a, b);
    this.#outbox.begin(this.clock.monotonic(now), this.clock.wall(now));
    enterHandler(handler, this.name);
    return this.#actor!;
  }

  #end(event: Traced): void {
    leaveHandler();
    const tripped = takeTripped();
    if (tripped !== undefined) throw tripped;
    const crashes = this.#world.crashesInEvent(this);
    try {
      if (crashes) this.#outbox.discard();
      else this.#outbox.drain(this.#effects);
      this.#effects.flush();
    } finally {
      // A halt calls `onExit`, which may throw to fail the test. The transcript then needs this event most.
      this.#world.trace.end();
    }
    if (this.#actor !== undefined && !crashes) {
      this.#scheduleDeadline();
      this.#world.inspect?.(this, event);
    }
    this.#world.afterEvent(this, event);
    if (this.#actor !== undefined) this.#pauseQueue.passed(this.name);
  }

  /** A handler threw: its effects are dropped, and the process ends. */
  #threw(error: unknown): void {
    leaveHandler();
    const tripped = takeTripped();
    if (tripped !== undefined) throw tripped;
    this.#outbox.discard();
    this.#world.trace.end();
    this.#note("threw", error instanceof Error ? error.message : String(error));
    this.#finish({ kind: "threw", error }, undefined, this.#parts.prng);
  }

  #halted(exit: Exit & { readonly kind: "halted" }): void {
    this.#finish(exit, undefined, this.#parts.prng);
  }

  #finish(exit: Exit, survival: Survival | undefined, prng: Prng): void {
    const power = survival !== undefined;
    this.#actor = undefined;
    this.#exit = exit;
    this.#facts.hasRecovered = false;
    this.#pauseQueue.end();
    this.#wakeAt = Infinity;
    this.#effects.clear();
    for (const { address } of this.#listens) if (!power) this.#world.network.unlisten(address);
    this.#world.network.abandon(this, power);
    this.disk.crash(survival, prng);
    for (const one of this.#parts.observers.onExit) one.onExit(this.name, power, exit);
    this.#world.exited(this, exit);
  }

  /** Schedules an event for the actor's deadline. An event that turns out to be early calls this again. */
  #scheduleDeadline(): void {
    const deadline = watched("deadline()", this.name, deadlineOf, this.#actor!);
    if (deadline === Infinity) return;
    invariant(deadline === deadline, "a deadline is a number");
    if (typeof deadline !== "number") warnOfDeadline(this.name, deadline);
    const { now } = this.#world.agenda;
    const when = this.clock.whenMonotonic(deadline);
    const isKnown = this.disk.isReportingFingerprint && when === this.#dueAt;
    this.#dueAt = when;
    // Stored runs were made without that file, so its completions draw no new delay for the same deadline.
    if (when >= this.#wakeAt || (isKnown && this.#wakeAt !== Infinity)) return;
    const { timerSlack, prng } = this.#parts;
    // An overdue deadline fires after pending input, and time advances in a busy process too.
    const at = when <= now ? this.#afterHandlerDelay() : when + (timerSlack === 0 ? 0 : prng.below(timerSlack + 1));
    if (at >= this.#wakeAt) return;
    this.#wakeAt = at;
    this.#schedule(at, Kind.deadline);
  }

  #afterHandlerDelay(): Micros {
    return this.#world.agenda.now + drawFrom(this.#parts.prng, this.#parts.turn);
  }
  #schedule(at: Micros, kind: number, what?: object): void {
    this.#world.agenda.schedule(at, this, kind, this.#run, what);
  }
  get #isRecording(): boolean {
    return this.#world.trace.wordy;
  }

  /** Traces something that is not an event of the actor. */
  #note(event: Traced, text: string): void {
    const { trace } = this.#world;
    trace.begin(this.#world.agenda.now, this.name, this.#parts.number, event, 0, 0);
    trace.text(text);
    trace.detail(text);
    trace.end();
  }

  #newOutbox(): Outbox {
    const outbox = new CheckedOutbox(this.#facts, (conn) => this.#effects.queued(conn));
    outbox.pool = new BufferPool(POOLED_FROM);
    outbox.randomBytes = (count) => (this.#secrets ??= this.#parts.prng.fork("secrets")).bytes(count);
    return outbox;
  }
}

const deadlineOf = (actor: Actor): Millis => actor.deadline();

/** Only a warning, because released simulators have run such actors. */
function warnOfDeadline(host: string, deadline: unknown): void {
  const problem = `deadline() of host "${host}" must return a time or Infinity, not ${String(deadline)}.`;
  warnOnce(`${problem} Under startActor, that is a crash.`, "a deadline that is no number");
}
