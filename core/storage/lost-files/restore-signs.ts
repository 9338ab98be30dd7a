/**
 * An operator who cannot stop a server empties its directories, unpacks a backup there, and restarts it. By then the
 * server has written its memory again, so the restart would ignore the backup. This class notices that sequence.
 *
 * The server reports the restored files while they stay, its purge leaves them alone, and a SNAP sets them aside. After
 * a restart it takes them for old files of its own. It does not serve them, because it cannot know when the backup is
 * complete.
 */
import type { FileName, InspectedFile } from "../../actor.ts";
import type { Assessment } from "./assessment.ts";
import { isHistoryFile } from "./ledger.ts";

/** Two commands may empty dataDir and dataLogDir. They count as one removal within so many inspections. */
const REMOVAL_INSPECTIONS = 120;

/** It begins with the loss of a snapshot or a log that a restart needs. */
interface Removal {
  /** The server's snapshots and logs at that time, and those of them that are still there. */
  readonly history: readonly FileName[];
  readonly left: Set<FileName>;
  inspections: number;
}

export class RestoreSigns {
  /** The snapshots and logs that another process has put here since the whole history was removed, while they stay. */
  restored: readonly FileName[] = [];
  #removal: Removal | undefined;
  /** The last history that was removed as a whole. */
  #removed: ReadonlySet<FileName> = new Set();
  /** The files that another process has written, as of the last inspection. */
  #foreign: ReadonlySet<FileName> = new Set();

  /** Takes the files of each inspection, and their assessment. `compressed` are those that were only compressed. */
  observe(
    inspected: readonly InspectedFile[],
    { losses, conflicts }: Assessment,
    compressed: ReadonlySet<FileName>,
  ): void {
    const files = inspected.filter(({ file }) => isHistoryFile(file));
    const foreign = files.filter(({ state, isCopy }) => state === "unknown" || state === "replaced" || isCopy === true);
    const arrived = new Set(namesOf(foreign).filter((file) => !this.#foreign.has(file)));
    this.#foreign = new Set(namesOf(foreign));

    const own = files.filter(({ state }) => state !== "unknown");
    const gone = own.filter(({ file, state }) => (state !== "intact" || arrived.has(file)) && !compressed.has(file));
    if (own.length > 0 && [...losses, ...conflicts].some(({ name }) => isHistoryFile(name)))
      this.#removal ??= { history: namesOf(own), left: new Set(namesOf(own)), inspections: 0 };
    this.#followRemoval(namesOf(gone), gone.length > 0 && gone.length === own.length);

    const known = new Set(this.restored);
    this.restored = namesOf(
      foreign.filter((one) => known.has(one.file) || (arrived.has(one.file) && this.#mayBeBackup(one))),
    );
  }

  /** `isAll`: none of the server's present files is left. */
  #followRemoval(gone: readonly FileName[], isAll: boolean): void {
    const removal = this.#removal;
    if (removal === undefined) return;
    for (const file of gone) removal.left.delete(file);
    const isWhole = isAll || removal.left.size === 0;
    if (isWhole) this.#removed = new Set([...removal.history, ...gone]);
    if (isWhole || ++removal.inspections === REMOVAL_INSPECTIONS) this.#removal = undefined;
  }

  /** A copy of a later snapshot is none, and nor is that of a history which had no other file. */
  #mayBeBackup({ file, isCopy }: InspectedFile): boolean {
    return isCopy === true ? this.#removed.has(file) && this.#removed.size > 1 : this.#removed.size > 0;
  }
}

function namesOf(files: readonly InspectedFile[]): FileName[] {
  return files.map(({ file }) => file);
}
