/** Checks the rules of the host contract that concern the events of one run of one actor. It knows no program. */
import type { Actor, ConnId, Context, DiskOp, Millis } from "../../../core/actor.ts";
import { QUEUED_HIGH_WATER } from "../../../core/outbox.ts";

export type Check = (holds: boolean, rule: string) => void;

interface Watched {
  phase: "connecting" | "open" | "closing" | "closed";
  isPaused: boolean;
  isDrainDue: boolean;
}

export class Monitor implements Actor {
  readonly #actor: Actor;
  readonly #check: Check;
  readonly #conns = new Map<ConnId, Watched>();
  /** The file or directory of each pending operation, oldest first. */
  readonly #pending = new Map<DiskOp, string>();
  readonly #ops = new Set<DiskOp>();
  #phase: "new" | "idle" | "inEvent" | "ended" = "new";
  #now: Millis = -Infinity;

  constructor(actor: Actor, check: Check) {
    this.#actor = actor;
    this.#check = check;
  }

  get hasEnded(): boolean {
    return this.#phase === "ended";
  }
  /** The host has been told to kill the actor. */
  killed(): void {
    this.#phase = "ended";
  }

  deadline(): Millis {
    return this.#actor.deadline();
  }
  onStarted(cx: Context): void {
    this.#check(this.#phase === "new", "onStarted is the first event");
    this.#phase = "idle";
    this.#event(cx, (watched) => this.#actor.onStarted(watched));
  }
  onAccepted(...[cx, conn, ...rest]: Parameters<Actor["onAccepted"]>): void {
    this.#add(conn, "open");
    this.#event(cx, (watched) => this.#actor.onAccepted(watched, conn, ...rest));
  }
  onConnected(cx: Context, conn: ConnId): void {
    const state = this.#stateOf(conn);
    this.#check(state.phase === "connecting", `rule 4: onConnected comes while the connection is ${state.phase}`);
    state.phase = "open";
    this.#event(cx, (watched) => this.#actor.onConnected(watched, conn));
  }
  onReceived(cx: Context, conn: ConnId, bytes: Uint8Array): void {
    const { phase, isPaused } = this.#stateOf(conn);
    this.#check(phase === "open", `rule 4: bytes come while the connection is ${phase}`);
    this.#check(!isPaused, "bytes come while the connection is paused");
    this.#check(bytes.length > 0, "rule 4: a chunk is empty");
    this.#event(cx, (watched) => this.#actor.onReceived(watched, conn, bytes));
  }
  onDrained(cx: Context, conn: ConnId): void {
    const state = this.#stateOf(conn);
    this.#check(state.phase === "open", `rule 10: onDrained comes while the connection is ${state.phase}`);
    this.#check(state.isDrainDue, "rule 10: onDrained comes although the queue has not passed the mark");
    this.#check(cx.queued(conn) === 0, "rule 10: onDrained comes although bytes are queued");
    state.isDrainDue = false;
    this.#event(cx, (watched) => this.#actor.onDrained(watched, conn));
  }
  onClosed(...[cx, conn, cause]: Parameters<Actor["onClosed"]>): void {
    const state = this.#stateOf(conn);
    this.#check(state.phase !== "closed", "rule 4: onClosed comes twice");
    this.#check(cause !== "local" || state.phase === "closing", "the cause is local without a close");
    state.phase = "closed";
    this.#event(cx, (watched) => this.#actor.onClosed(watched, conn, cause));
  }
  onDiskDone(...[cx, op, outcome]: Parameters<Actor["onDiskDone"]>): void {
    const name = this.#pending.get(op);
    const oldest = [...this.#pending].find(([, other]) => other === name)?.[0];
    this.#check(op === oldest, "rule 5: an outcome comes twice, or out of order");
    this.#pending.delete(op);
    this.#event(cx, (watched) => this.#actor.onDiskDone(watched, op, outcome));
  }
  onDeadline(cx: Context): void {
    this.#check(cx.now >= this.#actor.deadline(), "rule 3: onDeadline comes early");
    this.#event(cx, (watched) => this.#actor.onDeadline(watched));
  }
  onStopRequested(cx: Context): void {
    this.#event(cx, (watched) => this.#actor.onStopRequested(watched));
  }

  #event(cx: Context, handle: (watched: Context) => void): void {
    this.#check(this.#phase === "idle", `rules 1 and 6: an event comes in the phase ${this.#phase}`);
    this.#check(cx.now >= this.#now, "rule 2: now goes backwards");
    this.#now = cx.now;
    this.#phase = "inEvent";
    try {
      handle(this.#watch(cx));
    } catch (error) {
      this.#phase = "ended";
      throw error;
    }
    this.#check(cx.now === this.#now, "rule 2: now changes during an event");
    if (this.#phase === "inEvent") this.#phase = "idle";
  }

  /** Notes the effects that the rules depend on. */
  #watch(cx: Context): Context {
    const watched: Partial<Context> = {
      connect: (to) => this.#add(cx.connect(to), "connecting"),
      send: (conn, ...bytes) => {
        cx.send(conn, ...bytes);
        this.#stateOf(conn).isDrainDue ||= cx.queued(conn) > QUEUED_HIGH_WATER;
      },
      close: (conn, within) => {
        cx.close(conn, within);
        const state = this.#stateOf(conn);
        if (state.phase !== "closed") state.phase = "closing";
      },
      pause: (conn) => {
        cx.pause(conn);
        this.#stateOf(conn).isPaused = true;
      },
      resume: (conn) => {
        cx.resume(conn);
        this.#stateOf(conn).isPaused = false;
      },
      sync: (file) => this.#began(cx.sync(file), file),
      syncDirectory: (directory) => this.#began(cx.syncDirectory(directory), directory),
      readAt: (file, offset, length) => this.#began(cx.readAt(file, offset, length), file),
      halt: (code, reason) => {
        cx.halt(code, reason);
        this.#phase = "ended";
      },
    };
    return new Proxy(cx, {
      get(_cx, key: keyof Context): unknown {
        const member = watched[key] ?? cx[key];
        return typeof member === "function" ? member.bind(cx) : member;
      },
    });
  }

  #add(conn: ConnId, phase: Watched["phase"]): ConnId {
    this.#check(!this.#conns.has(conn), "rule 7: the id of a connection is reused");
    this.#conns.set(conn, { phase, isPaused: false, isDrainDue: false });
    return conn;
  }
  #began(op: DiskOp, name: string): DiskOp {
    this.#check(!this.#ops.has(op), "rule 7: the id of an operation is reused");
    this.#ops.add(op);
    this.#pending.set(op, name);
    return op;
  }
  #stateOf(conn: ConnId): Watched {
    const state = this.#conns.get(conn);
    if (state === undefined) throw new Error(`an event names the unknown connection ${conn}`);
    return state;
  }
}
