/**
 * Makes a stopped server with damaged files startable, by discarding whatever recovery reports as damaged until it
 * succeeds. Nothing is deleted: the snapshots and logs that are given up may hold acknowledged txns, so they are set
 * aside, where no purge removes them. On a disk that ignores writes it is a dry run.
 *
 * Each step is durable before the next, and the damaged file goes last, so an interrupted run can be repeated.
 */
import type { FileName, Millis } from "../../actor.ts";
import type { ServerConfig } from "../../config.ts";
import { marksIn } from "../member/history-marks.ts";
import { replaceLostEpochs } from "../member/epochs.ts";
import { DamageError } from "../disk/damage.ts";
import type { DiskIo, DiskJob } from "../disk/disk-runner.ts";
import { attempt, StorageError } from "../disk/disk-runner.ts";
import { REWRITE_NOTE, SNAPSHOT_DIRECTORY, baseNameOf, fileIn } from "../disk/files.ts";
import { copyLog, directoryOf, keptName } from "../disk/kept-files.ts";
import { Lineage } from "../member/lineage-file.ts";
import { entriesOf, listHistory } from "../disk/listing.ts";
import type { Recovered } from "./recovery.ts";
import { recover } from "./recovery.ts";
import { asideDirectory, setAside } from "../rewrite/set-aside.ts";

const CURRENT_EPOCH: FileName = fileIn(SNAPSHOT_DIRECTORY, "currentEpoch");
const HISTORY_FILE = /^(data|log)\/version-2\/(snapshot|log)\./;

export interface Salvaged {
  /** The files that a start no longer reads. */
  readonly removed: ReadonlySet<FileName>;
  /** The logs that were copied, and then truncated to these lengths. */
  readonly lengths: ReadonlyMap<FileName, number>;
  /** Undefined: no part of the history is usable, and all of it is set aside. */
  readonly recovered: Recovered | undefined;
}

/** `when` names the directory for what is given up. */
export function* salvage(io: DiskIo, recovery: () => DiskJob<Recovered>, when: Millis): DiskJob<Salvaged> {
  const removed = new Set<FileName>();
  const lengths = new Map<FileName, number>();
  function* move(source: FileName, file: FileName): DiskJob {
    const [, volume] = HISTORY_FILE.exec(file) ?? [];
    // The other files hold no txn, or lie where no purge looks.
    const target = volume
      ? fileIn(asideDirectory(volume as "data" | "log", when), baseNameOf(file))
      : keptName("damaged", when, file);
    // A log that has been cut has its copy already.
    yield* io.must(lengths.delete(source) ? io.cx.remove(source) : io.cx.rename(source, target));
    for (const directory of new Set([target, source].map(directoryOf))) yield* io.must(io.cx.syncDirectory(directory));
  }
  function* giveUp(files: readonly FileName[]): DiskJob {
    for (const file of files) {
      yield* move(file, file);
      removed.add(file);
    }
  }
  for (;;) {
    const result = yield* attempt(recovery());
    if (!(result instanceof StorageError)) return { removed, lengths, recovered: result };
    if (!(result instanceof DamageError)) throw result;
    // An interrupted repair has turned the history into kept files.
    if (removed.size + lengths.size === 0) yield* setAside(io, when);
    // The shorter history must not win an election by the epoch of the longer one. A start derives the file from the log.
    if (yield* exists(io, CURRENT_EPOCH)) yield* giveUp([CURRENT_EPOCH]);
    const history = yield* listHistory(io);
    const logs = history.logs.map(({ file }) => file);
    const loss = result.salvage;
    if (loss?.kind === "cut") {
      const { file, offset } = loss;
      yield* giveUp(logs.slice(logs.indexOf(file) + 1).toReversed());
      if (!lengths.has(file)) {
        const copy = keptName("damaged", when, file);
        yield* copyLog(io, file, copy);
        yield* move(copy, file);
      }
      yield* io.must(io.cx.truncate(file, offset));
      yield* io.must(io.cx.sync(file));
      lengths.set(file, offset);
    } else if (loss !== undefined) yield* giveUp(loss.files);
    else if (yield* exists(io, REWRITE_NOTE)) yield* giveUp([REWRITE_NOTE]);
    else {
      const marks = marksIn(entriesOf(yield* io.must(io.cx.list(SNAPSHOT_DIRECTORY))));
      yield* giveUp([...logs.toReversed(), ...[...history.snapshots, ...marks].map(({ file }) => file)]);
      return { removed, lengths, recovered: undefined };
    }
  }
}

/** After {@link salvage}, lets an ensemble member vote with the data that is left, even if there is none. */
export function* letVote(io: DiskIo, config: ServerConfig): DiskJob {
  const recovered = yield* recover(io, { ...config, dbAutocreate: true, purgeInterval: 0 });
  const lineage = new Lineage();
  // The lineage comes first, because it recognizes a salvage by the missing currentEpoch.
  yield* lineage.load(io, recovered);
  yield* replaceLostEpochs(io, recovered.lastZxid);
  yield* lineage.resume(io, recovered.lastZxid);
}

function* exists(io: DiskIo, file: FileName): DiskJob<boolean> {
  return entriesOf(yield* io.must(io.cx.list(SNAPSHOT_DIRECTORY))).some(({ name }) => name === baseNameOf(file));
}
