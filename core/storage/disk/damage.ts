/** Damage to snapshots or logs, as opposed to a disk that fails or a configuration that does not fit the data. */
import type { FileName } from "../../actor.ts";
import type { Zxid } from "../../base/zxid.ts";
import { ZXID_ZERO } from "../../base/zxid.ts";
import { StorageError } from "./disk-runner.ts";

/** What must be discarded for the server to start from its own files. */
export type Salvage =
  /** The log from `offset` on, and all later logs. */
  | { readonly kind: "cut"; readonly file: FileName; readonly offset: number }
  /** Snapshots that do not load, or files that show a loss. */
  | { readonly kind: "files"; readonly files: readonly FileName[] };

export class DamageError extends StorageError {
  /** Undefined: no part of the history is usable. */
  readonly salvage: Salvage | undefined;
  /** The last txn that is left once `salvage` is discarded. */
  readonly surviving: Zxid;

  constructor(message: string, salvage?: Salvage, surviving: Zxid = ZXID_ZERO) {
    super(message);
    this.salvage = salvage;
    this.surviving = surviving;
  }
}

/** Txns are missing before a later one. */
export class Gap extends DamageError {}

/** A log does not continue the one before it. A power loss leaves that if the end of that one was never synced. */
export class GapBetweenLogs extends Gap {}

/** Only a single server's marks show a gap, and the digests after it match. A salvage gives up marks, and no txn. */
export class GapInMarksOnly extends DamageError {}

/** The first advice wherever data is missing: an empty mount point looks like a new or an emptied directory. */
export const CHECK_MOUNTS = "check that the volumes of dataDir and dataLogDir are mounted";

export const UNUSABLE = "the data directory cannot be used";

const DAMAGE_ADVICE =
  'Run "vivarium data repair" with the zoo.cfg or data directory of this server: it says what it would do, and asks before it changes anything';

/** Why a server does not start, for its operator. */
export function startFailure(error: StorageError): string {
  return error instanceof DamageError ? `${error.message}. ${DAMAGE_ADVICE}` : error.message;
}

/** Why a standalone server with `db.autocreate=false` does not start without data. */
export const NO_DATABASE: string =
  `there is no database, and db.autocreate is false. First ${CHECK_MOUNTS}. If the data is lost, restore a backup. ` +
  "Only if this server never had data, create the empty file `initialize` in dataDir, and start it";

/** Between a log's name and an offset, in the message by which an operator cuts it. */
export const DAMAGED_AT = "is damaged at offset";
