/**
 * Writes a restored backup to disk. The restored tree becomes a snapshot, and the rename to its final name is the
 * commit point on this server. An intent file written before that rename (`noteRestore`) makes the next start move the
 * earlier snapshots and logs away, if the server did not get that far.
 */
import type { Millis } from "../../actor.ts";
import type { SessionId } from "../../base/ids.ts";
import type { Zxid } from "../../base/zxid.ts";
import { formatZxid } from "../../base/zxid.ts";
import type { ServerConfig } from "../../config.ts";
import type { DataTree } from "../../tree/data-tree.ts";
import type { DiskIo, DiskJob } from "../disk/disk-runner.ts";
import { attempt, explain, StorageError } from "../disk/disk-runner.ts";
import { keepRestored, noteRestore } from "./history-rewrite.ts";
import { SnapshotWriter } from "../snapshot/snapshot-writer.ts";

/** A database as of one zxid, which is its tree's `lastProcessedZxid`. */
export interface Image {
  readonly tree: DataTree;
  readonly sessions: ReadonlyMap<SessionId, Millis>;
}

/** Logged at the commit point, with the new `zxid`, the `last` one of the replaced history, and that of the `backup`. */
export const RESTORE_STORED = "replacing the history on disk with a restored snapshot";

export class RestoreWriter {
  readonly snapshot: SnapshotWriter;
  readonly #config: ServerConfig;
  readonly #fields: Readonly<Record<string, string>>;

  /** Gives the image's tree the new `zxid`. `last` ends the history that it replaces. */
  constructor({ tree, sessions }: Image, zxid: Zxid, last: Zxid, config: ServerConfig) {
    this.#config = config;
    this.#fields = { zxid: formatZxid(zxid), last: formatZxid(last), backup: formatZxid(tree.lastProcessedZxid) };
    tree.markRestored(zxid);
    this.snapshot = new SnapshotWriter(tree, sessions, zxid, config);
  }

  /**
   * Makes the image the whole history. Logging must have stopped. A refusal means that nothing was changed. From
   * `onCommitPoint` on, a start may find the old history or the restored one, and the server must halt after an error.
   */
  *write(io: DiskIo, onCommitPoint?: () => void): DiskJob<{ readonly refused: string } | undefined> {
    const unwritten = yield* attempt(this.snapshot.writeTemporary(io, 0));
    if (unwritten instanceof StorageError) return { refused: `the snapshot cannot be written: ${unwritten.message}` };
    io.cx.facts.log("warn", RESTORE_STORED, this.#fields);
    onCommitPoint?.();
    yield* explain("the restore cannot be finished", this.#commit(io));
    return undefined;
  }

  *#commit(io: DiskIo): DiskJob {
    yield* noteRestore(io, this.snapshot.file);
    yield* this.snapshot.publish(io);
    yield* keepRestored(io, this.#config, this.snapshot.file);
  }
}
