/** The checkers' record of one server's files, and of how much of each is durable. */
import type { ParsedName } from "./file-names.ts";
import type { Entry } from "./log-entries.ts";

/** How much of one file would survive a power loss. */
export class FileState {
  parsed: ParsedName;
  entries: Entry[] = [];
  /** Bytes appended, and how many of them are durable. */
  size = 0;
  synced = 0;
  /** Its directory entry is durable. */
  isLinked = false;
  /** An fsync has failed, so later ones prove nothing. */
  syncFailed = false;
  /** An append has failed, so the server writes and syncs nothing more until it restarts. */
  appendFailed = false;
  /** It existed when a fault damaged the disk. A server that had written it correctly cannot know. */
  mayBeCorrupt = false;
  /** Another process has removed it. It counts until the server has checked its files. */
  isRemoved = false;
  text = "";
  /** For a snapshot: its bytes are complete, and reach the zxid in its name. */
  isComplete = false;

  constructor(parsed: ParsedName) {
    this.parsed = parsed;
  }
}

export class Server {
  files: Map<string, FileState> = new Map();
  /** Snapshots and epochs that are durable. */
  snapshot = -1;
  acceptedEpoch = -1;
  currentEpoch = -1;
  mayBeDamaged = false;
  /** It has found no usable history in its files, and has noted no repair yet. */
  hasRefusedFiles = false;
  isInRepair = false;
  /** For the zxid of each snapshot that it has had, the last txn whose effects that may hold. */
  readonly fuzzyUntil: Map<number, number> = new Map();
  /** The txns that were durable before damage. Kept until the server has a valid history again. */
  readonly lostTxns: Set<number> = new Set();
  lostSnapshot = -1;
}

/** Records a snapshot or an epoch once its bytes and its directory entry are durable. */
export function recordIfDurable(server: Server, state: FileState): void {
  if (!state.isLinked || state.synced < state.size) return;
  const { snapshot, epoch, isTemporary } = state.parsed;
  if (snapshot !== undefined && state.isComplete) server.snapshot = Math.max(server.snapshot, snapshot);
  else if (epoch !== undefined && !isTemporary) server[epoch] = Number(state.text);
}

export function newestSnapshot(server: Server): number {
  let newest = -1;
  for (const { parsed, isLinked, synced, size, isComplete } of server.files.values()) {
    if (parsed.snapshot !== undefined && isComplete && isLinked && synced >= size)
      newest = Math.max(newest, parsed.snapshot);
  }
  return newest;
}
