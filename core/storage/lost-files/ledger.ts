/**
 * A host's record of the files in `version-2`, as the server found them at its start and has changed them since. What
 * differs from the record is therefore the work of another process. Both hosts answer `inspect` from it.
 */
import type { FileName, InspectedFile } from "../../actor.ts";
import { isCompressedLog } from "../disk/files.ts";

const HISTORY_FILE = /^(?:log\/version-2\/log\.([0-9a-f]+)|data\/version-2\/snapshot\.([0-9a-f]+)(?:\.gz|\.snappy)?)$/;
const ZXID_IN_NAME = /\/(?:log\.([0-9a-f]+)|snapshot\.([0-9a-f]+))/;
const SMALL_FILE =
  /^data\/version-2\/((accepted|current)Epoch|lineage|(joined|own)Members|rewriting|(newestLog|reached)\.[0-9a-f]+)$/;

/** A start may skip the newest snapshots. Files before this many are compared by their names only. */
const RECENT_SNAPSHOTS = 3;

export function isHistoryFile(file: string): boolean {
  return HISTORY_FILE.test(file);
}

/** Whether a start may read it. Each such file has one name, even if dataDir and dataLogDir are the same directory. */
export function isRecorded(file: string): file is FileName {
  return isHistoryFile(file) || SMALL_FILE.test(file) || (file.startsWith("log/") && isCompressedLog(file));
}

interface Entry<Identity> {
  readonly identity: Identity;
  /** The zxid in its name, if it is of that kind. */
  readonly log: number | undefined;
  readonly snapshot: number | undefined;
}

export class FileLedger<Identity> {
  readonly #entries = new Map<FileName, Entry<Identity>>();

  set(file: FileName, identity: Identity): void {
    const [, log, snapshot] = ZXID_IN_NAME.exec(file) ?? [];
    this.#entries.set(file, { identity, log: parseHex(log), snapshot: parseHex(snapshot) });
  }

  delete(file: FileName): void {
    this.#entries.delete(file);
  }

  get(file: FileName): Identity | undefined {
    return this.#entries.get(file)?.identity;
  }

  has(file: FileName): boolean {
    return this.#entries.has(file);
  }

  /** The files whose identities are worth comparing. Their number does not grow in a directory that is never purged. */
  recent(): Map<FileName, Identity> {
    const snapshots: number[] = [];
    for (const { snapshot } of this.#entries.values()) if (snapshot !== undefined) snapshots.push(snapshot);
    const firstSnapshot = snapshots.sort((a, b) => a - b).at(-RECENT_SNAPSHOTS) ?? 0;
    let firstLog = 0;
    for (const { log = 0 } of this.#entries.values()) if (log <= firstSnapshot) firstLog = Math.max(firstLog, log);
    const recent = new Map<FileName, Identity>();
    for (const [file, { identity, log = Infinity, snapshot = Infinity }] of this.#entries)
      if (log >= firstLog && snapshot >= firstSnapshot) recent.set(file, identity);
    return recent;
  }

  /** Completes the `states` of the {@link recent} files with the other differences from the `listed` names. */
  compare(listed: ReadonlySet<FileName>, states: ReadonlyMap<FileName, InspectedFile["state"]>): InspectedFile[] {
    const files = Array.from(states, ([file, state]) => ({ file, state }));
    for (const file of this.#entries.keys())
      if (!listed.has(file) && !states.has(file)) files.push({ file, state: "removed" });
    for (const file of listed) if (!this.has(file) && !states.has(file)) files.push({ file, state: "unknown" });
    return files;
  }
}

function parseHex(digits: string | undefined): number | undefined {
  return digits === undefined ? undefined : Number.parseInt(digits, 16);
}
