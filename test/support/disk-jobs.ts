/** Runs one disk job on a test disk. */
import type { Context } from "../../core/actor.ts";
import type { DiskIo, DiskJob, StorageError } from "../../core/storage/disk/disk-runner.ts";
import { DiskRunner } from "../../core/storage/disk/disk-runner.ts";
import type { SnapshotWriter } from "../../core/storage/snapshot/snapshot-writer.ts";
import type { DiskUser, MemoryDisk } from "./memory-disk.ts";

/** A MemoryDisk or a SimStorage. */
export interface EventHost {
  event<T>(body: (cx: Context) => T): T;
  settle(user: DiskUser, operations?: number): void;
}

/** The job's result or error, or "unfinished" if it needs more than `operations`. */
export function runJob<T>(host: EventHost, job: (io: DiskIo) => DiskJob<T>, operations = Infinity) {
  const runner = new DiskRunner();
  let result = "unfinished" as T | StorageError | "unfinished";
  host.event((cx) => runner.run(cx, job, (_, value) => (result = value)));
  host.settle(runner, operations);
  return result;
}

/** Writes a snapshot one disk operation at a time. Yields before each event, and returns the error, if any. */
export function* snapshotSteps(disk: MemoryDisk, writer: SnapshotWriter, nodes: number) {
  const runner = new DiskRunner();
  const results: (StorageError | void)[] = [];
  const job = disk.event((cx) =>
    runner.run(
      cx,
      (io) => writer.write(io, 0, nodes),
      (_, error) => results.push(error),
    ),
  );
  while (results.length === 0) {
    const isWaiting = job.wakeAt === Infinity;
    yield isWaiting ? "disk" : "slice";
    if (isWaiting) disk.completeOne(runner);
    else disk.event((cx) => job.onDeadline(cx));
  }
  return results[0];
}

/** `beforeSlice` is given the number of slices written so far. */
export function writeSnapshot(
  disk: MemoryDisk,
  writer: SnapshotWriter,
  nodes: number,
  beforeSlice?: (written: number) => void,
) {
  const steps = snapshotSteps(disk, writer, nodes);
  for (let slices = 0; ;) {
    const { done, value } = steps.next();
    if (done) return value;
    if (value === "slice") beforeSlice?.(slices++);
  }
}
