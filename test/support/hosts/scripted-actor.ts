/** One run of one of a program's two actors. */
import type { Actor, Address, CloseCause, ConnId, Context } from "../../../core/actor.ts";
import type { DiskOp, DiskOutcome, Millis, Port } from "../../../core/actor.ts";
import { PLAIN_PORTS } from "../../../net/actor/arguments.ts";
import { End } from "./end.ts";
import { Journal } from "./journal.ts";
import type { Check } from "./monitor.ts";
import type { Name, PlainPort, Program, Restart } from "./program.ts";
import { peerOf, runOf, sizeOf } from "./program.ts";

export const PLANNED_CRASH: Error = new Error("the program crashes here");

/** What an actor needs of its surroundings, on either host. */
export interface Surroundings {
  readonly program: Program;
  readonly check: Check;
  /** False until both actors have had their ports. */
  isReady(): boolean;
  addressOf(name: Name | "closedPort", port: PlainPort): Address;
  /** Stops or kills the actor, after the current event. */
  interrupt(name: Name, by: "stop" | "kill"): void;
}

export type Role = "dialler" | "listener";

export class ScriptedActor implements Actor {
  /** By the index of the connection in the program. */
  readonly ends: Readonly<Record<Role, Map<number, End>>> = { dialler: new Map(), listener: new Map() };
  readonly #name: Name;
  readonly #surroundings: Surroundings;
  readonly #earlier: ScriptedActor | undefined;
  readonly #journal: Journal;
  readonly #byConn = new Map<ConnId, End>();
  readonly #restart: Restart | undefined;
  #phase: "waiting" | "running" | "ending" = "waiting";
  /** When it next looks whether it can begin, or else when it restarts. */
  #actAt: Millis = Infinity;

  constructor(name: Name, surroundings: Surroundings, earlier: ScriptedActor | undefined) {
    this.#name = name;
    this.#surroundings = surroundings;
    this.#earlier = earlier;
    this.#journal = new Journal(this.#run, surroundings.check);
    this.#restart = earlier === undefined ? surroundings.program.restarts[name] : undefined;
  }

  get #run(): number {
    return this.#earlier === undefined ? 1 : 2;
  }
  /** Whether the program leaves this run alive. */
  get isLast(): boolean {
    return this.#restart === undefined;
  }
  /** What it still waits for. */
  get unfinished(): string[] {
    const open = [...this.#byConn.values()].filter(({ cause }) => cause === undefined);
    return [
      ...(this.#phase === "waiting" ? ["its peer's start"] : []),
      ...(this.isLast ? [] : ["its restart"]),
      ...(this.#journal.isBusy ? ["its disk"] : []),
      ...open.map(({ conn, awaited }) => `the end of connection ${conn}, whose script awaits: ${awaited}`),
    ];
  }

  deadline(): Millis {
    return Math.min(this.#actAt, ...Array.from(this.#byConn.values(), (end) => end.deadline));
  }
  onStarted(cx: Context): void {
    if (this.#earlier !== undefined) this.#journal.recover(cx, this.#earlier.#journal);
    this.#begin(cx);
  }
  onAccepted(cx: Context, conn: ConnId, port: Port): void {
    const end = this.#add(conn, PLAIN_PORTS.indexOf(port as PlainPort), "listener");
    end.wasConnected = true;
    end.advance(cx);
  }
  onConnected(cx: Context, conn: ConnId): void {
    this.#byConn.get(conn)?.onConnected(cx);
  }
  onReceived(cx: Context, conn: ConnId, bytes: Uint8Array): void {
    this.#byConn.get(conn)?.onReceived(cx, bytes);
  }
  onDrained(cx: Context, conn: ConnId): void {
    this.#byConn.get(conn)?.onDrained(cx);
  }
  onClosed(cx: Context, conn: ConnId, cause: CloseCause): void {
    this.#byConn.get(conn)?.onClosed(cause);
    this.#restartIfClosed(cx);
  }
  onDiskDone(cx: Context, op: DiskOp, outcome: DiskOutcome): void {
    this.#journal.onDiskDone(cx, op, outcome);
  }
  onDeadline(cx: Context): void {
    if (cx.now < this.#actAt) for (const end of this.#byConn.values()) end.onDeadline(cx);
    else if (this.#phase === "waiting") this.#begin(cx);
    else this.#end(cx);
  }
  onStopRequested(cx: Context): void {
    cx.halt(0, "stopped");
  }

  #begin(cx: Context): void {
    const { program } = this.#surroundings;
    this.#actAt = cx.now + 1;
    if (!this.#surroundings.isReady()) return;
    this.#phase = "running";
    const after = this.#restart?.after;
    this.#actAt = typeof after === "number" ? cx.now + after : Infinity;
    for (const [index, connection] of program.connections.entries()) {
      if (connection.from !== this.#name || runOf(program, connection) !== this.#run) continue;
      const to = connection.to === "peer" ? peerOf(this.#name) : "closedPort";
      const conn = cx.connect(this.#surroundings.addressOf(to, PLAIN_PORTS[index]!));
      this.#add(conn, index, "dialler").advance(cx);
    }
    this.#restartIfClosed(cx);
  }

  #restartIfClosed(cx: Context): void {
    if (this.#phase !== "running" || this.#restart?.after !== "closed") return;
    if ([...this.ends.dialler.values()].every(({ cause }) => cause !== undefined)) this.#actAt = cx.now;
  }

  #end(cx: Context): void {
    this.#phase = "ending";
    this.#actAt = Infinity;
    const by = this.#restart?.by;
    if (by === "stop" || by === "kill") return this.#surroundings.interrupt(this.#name, by);
    if (by === "halt(0)") return cx.halt(0, "done");
    // Rule 6: none of these may take effect. No end and no journal counts them.
    for (const conn of this.#byConn.keys()) cx.send(conn, Uint8Array.of(0));
    cx.append(this.#journal.file, Uint8Array.of(0));
    if (by === "throw") throw PLANNED_CRASH;
    cx.halt(1, PLANNED_CRASH.message);
  }

  #add(conn: ConnId, index: number, role: Role): End {
    const { program, check } = this.#surroundings;
    const connection = program.connections[index]!;
    const other = role === "dialler" ? "listener" : "dialler";
    const offsetOf = (sender: Role): number => 2 * index + (sender === "dialler" ? 0 : 1);
    const offsets = { out: offsetOf(role), in: offsetOf(other) };
    const plan = { script: connection[role], expected: sizeOf(connection[other]), offsets };
    const end = new End(conn, plan, this.#journal, check);
    this.ends[role].set(index, end);
    this.#byConn.set(conn, end);
    return end;
  }
}
