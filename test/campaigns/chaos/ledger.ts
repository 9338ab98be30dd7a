/** Records the load's acknowledged writes and reads. Each contradiction becomes a line of `problems`. */
const PROBLEMS_MAX = 50;
const DELETED_MAX = 200;

export class Ledger {
  readonly problems: string[] = [];
  /** Acknowledged writes, over all sessions. */
  acknowledged = 0;
  /** Calls with an unknown outcome. */
  unknown = 0;
  /** The latest start of a write that succeeded, by `performance.now()`. */
  latestBegin = 0;
  /** The highest acknowledged version of the shared register. */
  register = 0;
  readonly workers: WorkerLedger[] = [];

  problem(text: string): void {
    if (this.problems.length < PROBLEMS_MAX) this.problems.push(text);
  }

  wrote(began: number): void {
    this.acknowledged += 1;
    this.latestBegin = Math.max(this.latestBegin, began);
  }

  /** A snapshot, to compare with what is read later. */
  freeze(): readonly FrozenWorker[] {
    return this.workers.map((worker) => worker.freeze());
  }
}

export interface FrozenWorker {
  readonly name: string;
  readonly counter: number;
  readonly nodes: readonly string[];
  readonly deleted: readonly string[];
  readonly ephemeral: string | undefined;
}

/** One session's record. No other session writes its nodes. */
export class WorkerLedger {
  readonly name: string;
  /** The last number sent to the counter, and the last one acknowledged. */
  sent = 0;
  acked = 0;
  /** Sequential nodes that exist. */
  readonly nodes = new Set<string>();
  /** The most recently deleted ones. */
  readonly deleted: string[] = [];
  ephemeral: string | undefined;
  lastSequence = -1;
  /** The largest number this session has seen in each counter. */
  readonly seen = new Map<string, number>();

  constructor(name: string) {
    this.name = name;
  }

  noteDeleted(path: string): void {
    this.deleted.push(path);
    if (this.deleted.length > DELETED_MAX) this.deleted.shift();
  }

  freeze(): FrozenWorker {
    const { name, acked: counter, ephemeral } = this;
    return { name, counter, nodes: [...this.nodes], deleted: [...this.deleted], ephemeral };
  }
}
