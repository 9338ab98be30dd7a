/** The file of one run of an actor. Its byte at offset `i` is `i`. */
import type { Context, DirectoryName, DiskOp, DiskOutcome, FileName } from "../../../core/actor.ts";
import type { Check } from "./monitor.ts";

type Continuation = (cx: Context, outcome: DiskOutcome) => void;

export class Journal {
  readonly file: FileName;
  #appended = 0;
  #durable = 0;
  readonly #pending = new Map<DiskOp, Continuation>();
  readonly #check: Check;

  constructor(run: number, check: Check) {
    this.file = `data/journal${run}` as FileName;
    this.#check = check;
  }

  get isBusy(): boolean {
    return this.#pending.size > 0;
  }

  /** Appends a byte, reads it back, and calls `then` when it is durable. */
  persist(cx: Context, then: (cx: Context) => void): void {
    cx.append(this.file, Uint8Array.of(this.#appended));
    const length = ++this.#appended;
    this.#pending.set(cx.readAt(this.file, 0, length), (_cx, read) => this.#checkRead(read, length, length));
    this.#sync(cx.sync(this.file), (synced) =>
      this.#sync(synced.syncDirectory("data" as DirectoryName), (named) => {
        this.#durable = Math.max(this.#durable, length);
        then(named);
      }),
    );
  }

  /** The file of an earlier run has all durable bytes, and none of the event that crashed. */
  recover(cx: Context, earlier: Journal): void {
    this.#pending.set(cx.readAt(earlier.file, 0, Infinity), (_cx, read) => {
      if (read.kind === "failed" && read.error === "missing" && earlier.#durable === 0) return;
      this.#checkRead(read, earlier.#durable, earlier.#appended);
    });
  }

  onDiskDone(cx: Context, op: DiskOp, outcome: DiskOutcome): void {
    const then = this.#pending.get(op);
    this.#pending.delete(op);
    then?.(cx, outcome);
  }

  #sync(op: DiskOp, then: (cx: Context) => void): void {
    this.#pending.set(op, (cx, outcome) => {
      this.#check(outcome.kind === "synced", `rule 5: a sync ends as ${JSON.stringify(outcome)}`);
      then(cx);
    });
  }

  #checkRead(outcome: DiskOutcome, least: number, most: number): void {
    if (outcome.kind !== "read") return this.#check(false, `rule 5: a read ends as ${JSON.stringify(outcome)}`);
    const { bytes } = outcome;
    const isRight = bytes.length >= least && bytes.length <= most && bytes.every((byte, i) => byte === i);
    this.#check(isRight, `rules 5 and 6: a read of ${least} to ${most} bytes returns [${bytes.join()}]`);
  }
}
