/** A sample actor for tests of the real host: logs every byte it gets and echoes it when it is durable. */
import type { Actor, ConnId, Context, DiskOp, DiskOutcome, FileName } from "../../../core/actor.ts";

const JOURNAL: FileName = "log/version-2/journal" as FileName;

export class JournalActor implements Actor {
  /** What was read back at start. */
  recovered = "";
  readonly #reading: Set<DiskOp> = new Set();
  #waiting: { conn: ConnId; bytes: Uint8Array }[] = [];
  readonly #syncs: Map<DiskOp, { conn: ConnId; bytes: Uint8Array }[]> = new Map();

  onStarted(cx: Context): void {
    this.#reading.add(cx.readAt(JOURNAL, 0, 1 << 20));
  }
  onAccepted(): void {}
  onConnected(): void {}
  onReceived(cx: Context, conn: ConnId, bytes: Uint8Array): void {
    cx.append(JOURNAL, bytes);
    this.#waiting.push({ conn, bytes: bytes.slice() });
  }
  onDrained(): void {}
  onClosed(): void {}
  onDiskDone(cx: Context, op: DiskOp, outcome: DiskOutcome): void {
    if (this.#reading.has(op)) {
      if (outcome.kind === "read") this.recovered = Buffer.from(outcome.bytes).toString();
      return;
    }
    if (outcome.kind !== "synced") return cx.halt(10, "the journal cannot be written");
    for (const { conn, bytes } of this.#syncs.get(op) ?? []) cx.send(conn, bytes);
    this.#syncs.delete(op);
  }
  onDeadline(cx: Context): void {
    if (this.#waiting.length === 0) return;
    this.#syncs.set(cx.sync(JOURNAL), this.#waiting);
    this.#waiting = [];
  }
  onStopRequested(cx: Context): void {
    cx.halt(0, "asked to");
  }
  deadline(): number {
    return this.#waiting.length > 0 ? 0 : Infinity;
  }
}
