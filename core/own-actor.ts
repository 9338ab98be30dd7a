/**
 * The interface of actor.ts as `vivarium/core` exports it: names of files and addresses are plain strings. TypeScript
 * compares the parameters of methods in both directions, so each form can be assigned to the other.
 */
import type * as branded from "./actor.ts";
import type { Address, CloseCause, ConnId, DiskOp, DiskOutcome, Port } from "./actor.ts";

/** The effects that an actor may request, and the current time. Valid during one event only. */
export interface Context extends branded.Context {
  connect(to: string): ConnId;
  append(file: string, bytes: Uint8Array, start?: number, end?: number): void;
  reserve(file: string, length: number): void;
  sync(file: string): DiskOp;
  syncDirectory(directory: string): DiskOp;
  readAt(file: string, offset: number, length: number): DiskOp;
  list(directory: string): DiskOp;
  rename(from: string, to: string): DiskOp;
  remove(file: string): DiskOp;
  truncate(file: string, length: number): DiskOp;
}

/** The events that an actor receives. Spread {@link idle} for those that it does not need. */
export interface Actor extends branded.Actor {
  onStarted(cx: Context): void;
  onAccepted(cx: Context, conn: ConnId, port: Port, from: Address, subject?: string): void;
  onConnected(cx: Context, conn: ConnId): void;
  onReceived(cx: Context, conn: ConnId, bytes: Uint8Array): void;
  onDrained(cx: Context, conn: ConnId): void;
  onClosed(cx: Context, conn: ConnId, cause: CloseCause, detail?: string): void;
  onDiskDone(cx: Context, op: DiskOp, outcome: DiskOutcome): void;
  onDeadline(cx: Context): void;
  onStopRequested(cx: Context): void;
}

/**
 * An actor that ignores every event, sets no deadline, and halts with code 0 when it is asked to stop. Spread it, and
 * add the methods that you need: `{ ...idle, onStarted(cx) { … } }`.
 */
export const idle: Actor = Object.freeze<Actor>({
  onStarted() {},
  onAccepted() {},
  onConnected() {},
  onReceived() {},
  onDrained() {},
  onClosed() {},
  onDiskDone() {},
  onDeadline() {},
  onStopRequested: (cx) => cx.halt(0, "stopped"),
  deadline: () => Infinity,
});
