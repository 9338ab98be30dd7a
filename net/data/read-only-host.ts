/**
 * Runs a server's disk code synchronously against its real directories, but only pretends to write, to learn what a
 * startup would find. That code does no I/O itself: it requests operations ("effects") from its host, and gets their
 * outcomes as events. It is either an actor (a state machine) or a disk job (a generator).
 */
import path from "node:path";
import type { Actor, DiskOp, DiskOutcome, Facts } from "../../core/actor.ts";
import { NO_FACTS } from "../../core/actor.ts";
import { Deque } from "../../core/base/deque.ts";
import type { ServerConfig } from "../../core/config.ts";
import { Outbox } from "../../core/outbox.ts";
import type { EffectSink } from "../../core/outbox.ts";
import type { DiskIo, DiskJob, StorageError } from "../../core/storage/disk/disk-runner.ts";
import { DiskRunner } from "../../core/storage/disk/disk-runner.ts";
import type { DataConfig } from "./config.ts";
import { diskError } from "../host/disk-calls.ts";
import { drawHashKey } from "../host/hash-key.ts";
import { BootMarker } from "./power-loss.ts";
import type { Changes } from "./pretended-files.ts";
import { noChanges, PretendedFiles } from "./pretended-files.ts";
import type { ReadableFiles } from "./still-logs.ts";
import { StillLogs } from "./still-logs.ts";
import { useNativeChecksums } from "../host/checksums.ts";

type Done = (op: DiskOp, outcome: DiskOutcome) => void;

export interface ReadOnlyOptions {
  readonly facts?: Facts;
  readonly changes?: Changes;
  /** Handlers that really write, in place of the pretending ones. Used by writing-host.ts. */
  readonly writes?: (done: Done) => Partial<EffectSink>;
  readonly halt?: EffectSink["halt"];
  readonly isFinished?: () => boolean;
}

export function pathOf(config: DataConfig, name: string): string {
  const [volume, ...rest] = name.split("/");
  const volumes: Record<string, string | undefined> = {
    data: config.dataDir,
    log: config.dataLogDir,
    conf: config.ensemble?.configDirectory,
  };
  return path.join(volumes[volume!]!, ...rest);
}

/** The configuration that a start would give the server. */
export function startConfig({ server, dataLogDir, forceSync }: DataConfig): ServerConfig {
  const { lostPower } = new BootMarker(dataLogDir, forceSync);
  return { ...server, description: { ...server.description, lostPower: () => lostPower } };
}

/** Delivers disk outcomes until none is left or the actor is finished. */
export function runReadOnly(
  config: DataConfig,
  actor: Pick<Actor, "onStarted" | "onDiskDone">,
  options: ReadOnlyOptions,
): void {
  const { facts = NO_FACTS, changes = noChanges(), halt = () => {}, isFinished } = options;
  const outcomes = new Deque<[DiskOp, DiskOutcome]>();
  const done: Done = (...outcome) => outcomes.push(outcome);
  const locate = (name: string): string => pathOf(config, name);
  const files = new PretendedFiles(locate, changes);
  // A job that really writes may copy a log, and must see all of it.
  const shown = options.writes === undefined ? new StillLogs(files, locate, config.server) : files;
  const sink = { ...readOnlySink(files, shown, done, halt), ...options.writes?.(done) };
  drawHashKey();
  useNativeChecksums();
  const cx = new Outbox(facts, () => 0);
  cx.begin(0, Date.now());
  actor.onStarted(cx);
  cx.drain(sink);
  while (outcomes.length > 0 && !isFinished?.()) {
    cx.begin(0, Date.now());
    actor.onDiskDone(cx, ...outcomes.shift()!);
    cx.drain(sink);
  }
}

export function runJobReadOnly<Result>(
  config: DataConfig,
  job: (io: DiskIo) => DiskJob<Result>,
  options: ReadOnlyOptions = {},
): Result | StorageError {
  const runner = new DiskRunner();
  let result!: Result | StorageError;
  runReadOnly(
    config,
    {
      onStarted: (cx) => runner.run(cx, job, (_, value) => (result = value)),
      onDiskDone: (cx, op, outcome) => runner.onDiskDone(cx, op, outcome),
    },
    options,
  );
  return result;
}

/** An error of the file system becomes a failed outcome. */
export function outcomeOf(operation: () => DiskOutcome): DiskOutcome {
  try {
    return operation();
  } catch (error) {
    return { kind: "failed", error: diskError(error as NodeJS.ErrnoException), detail: (error as Error).message };
  }
}

function readOnlySink(files: PretendedFiles, shown: ReadableFiles, done: Done, halt: EffectSink["halt"]): EffectSink {
  const discard = (): void => {};
  return {
    connect: discard,
    send: discard,
    close: discard,
    pause: discard,
    resume: discard,
    append: (name, bytes, start, end) => files.append(name, bytes.subarray(start, end)),
    reserve: discard,
    halt,
    sync: (op) => done(op, { kind: "synced" }),
    syncDirectory: (op) => done(op, { kind: "synced" }),
    rename(op, from, to) {
      files.rename(from, to);
      done(op, { kind: "renamed" });
    },
    truncate(op, name, length) {
      files.truncate(name, length);
      done(op, { kind: "truncated" });
    },
    remove(op, name) {
      files.remove(name);
      done(op, { kind: "removed" });
    },
    list: (op, name) =>
      done(
        op,
        outcomeOf(() => ({ kind: "listed", files: shown.list(name) })),
      ),
    readAt: (op, name, offset, length) =>
      done(
        op,
        outcomeOf(() => shown.read(name, offset, length)),
      ),
  };
}
