/**
 * An operator who cannot stop a server empties its directories, unpacks a backup there, and restarts it. By then the
 * server has written its memory again, so the restart would ignore the backup. This class notices that sequence.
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
  #removed: readonly FileName[] = [];
  /** As of the last inspection. */
  #foreign = new Set<FileName>();
  /** Snapshots of that history that have returned. The host reports each only once. */
  readonly #returned = new Set<FileName>();

  /** Takes the files of each inspection, and their assessment. */
  observe(inspected: readonly InspectedFile[], { losses, conflicts }: Assessment): void {
    const files = inspected.filter(({ file }) => isHistoryFile(file));
    if ([...losses, ...conflicts].some(({ name }) => isHistoryFile(name))) this.#beginRemoval(files);
    this.#followRemoval(files);
    const before = this.#foreign;
    this.#foreign = new Set(
      files.flatMap(({ file, state }) => (state === "unknown" || state === "replaced" ? file : [])),
    );
    if (this.#removed.length === 0) return;

    for (const { file, state, isCopy } of files) {
      if (state === "removed") this.#returned.delete(file);
      if (isCopy === true && this.#isEarlierState(file)) this.#returned.add(file);
    }
    const known = new Set(this.restored);
    this.restored = [...[...this.#foreign].filter((file) => known.has(file) || !before.has(file)), ...this.#returned];
  }

  #beginRemoval(files: readonly InspectedFile[]): void {
    const history = files.flatMap(({ file, state }) => (state === "unknown" ? [] : file));
    if (history.length > 0) this.#removal ??= { history, left: new Set(history), inspections: 0 };
  }

  #followRemoval(files: readonly InspectedFile[]): void {
    const removal = this.#removal;
    if (removal === undefined) return;
    const intact = new Set(
      files.flatMap(({ file, state, isCopy }) => (state === "intact" && isCopy !== true ? file : [])),
    );
    for (const { file } of files) if (!intact.has(file)) removal.left.delete(file);
    const isWhole = removal.left.size === 0 || intact.size === 0;
    if (isWhole)
      this.#removed = [...removal.history, ...files.map(({ file }) => file).filter((file) => !intact.has(file))];
    if (isWhole || ++removal.inspections === REMOVAL_INSPECTIONS) this.#removal = undefined;
  }

  /** If a history is one snapshot and no log, packing and unpacking it is no restore. */
  #isEarlierState(snapshot: FileName): boolean {
    return this.#removed.includes(snapshot) && this.#removed.some((file) => file !== snapshot);
  }
}
