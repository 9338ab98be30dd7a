/**
 * The snapshots and logs may hold a configuration that is newer than this server's configuration files. This file
 * decides whether it belongs to this ensemble ("counts"). It does if this ensemble proposed it, and the server stopped
 * before writing the files. It does not if the data was copied from elsewhere, or the operator has edited the members.
 *
 * The file `version-2/ownMembers` distinguishes these cases. It holds the first zxid at which the directory belonged to
 * this ensemble, and the members that the configuration files last had. It exists only with reconfigEnabled.
 *
 * Once an operator has changed the files, no configuration in the data counts that is older than the first epoch in
 * which the server then serves. But the record may lag behind a dynamic file or `.dynamic.next`, and 0.1.0 kept none.
 * In those cases a configuration also counts if it has a member at the same address as the files do. Data without a
 * configuration, such as a member's first snapshot and its logs, gives no reason to doubt a record that lags. Nor does
 * a reconfig txn that has replaced exactly the files' configuration, even if it keeps none of the members. Nor does any
 * configuration in the data, if the record has the members of one of this server's earlier configuration files.
 *
 * So while the record lags, the data may overrule an edit of a dynamic file. It does not overrule members in the static
 * file, unless `.dynamic.next` is left.
 */
import type { Context, FileName } from "../actor.ts";
import { crc32 } from "../base/checksums.ts";
import type { Zxid } from "../base/zxid.ts";
import { parseZxidHex, zxidHex } from "../base/zxid.ts";
import { usableAddresses } from "../election/addresses.ts";
import { encodeUtf8 } from "../jute/utf8.ts";
import { QuorumConfig } from "../quorum/config.ts";
import type { DiskIo, DiskJob, DiskRunner } from "../storage/disk/disk-runner.ts";
import { attempt } from "../storage/disk/disk-runner.ts";
import { fileIn, SNAPSHOT_DIRECTORY } from "../storage/disk/files.ts";
import { readSmallFile, smallFileText, SmallFileWriter, writeSmallFile } from "../storage/disk/small-file.ts";
import { logRefusal } from "../base/invalid.ts";

const OWN_MEMBERS: FileName = fileIn(SNAPSHOT_DIRECTORY, "ownMembers");
/** 0.2.0 listed a checksum for each list of members, so it reads the version, which is longer, as one that none has. */
const VERSION_DIGITS = 16;

export interface FoundData {
  /** The data cannot be loaded, so it may have a configuration although `logged` has none. */
  readonly isDamaged?: boolean;
  /** The directory holds no txn, and has lost none. */
  readonly isEmpty: boolean;
  /** The configuration in its tree. */
  readonly logged: QuorumConfig | undefined;
  /** The configuration that the last reconfig txn in its logs has replaced. */
  readonly replaced?: QuorumConfig | undefined;
  /** A Vivarium ensemble member has run on this directory (releases before 0.1.0 of 2026-12-26 left no trace). */
  readonly wasMember: boolean;
}

/** Whether one of the configuration files that this server may have had at `version` passes `test`. */
type HasEarlier = (io: DiskIo, version: Zxid, test: (config: QuorumConfig) => boolean) => DiskJob<boolean>;

export class OwnMembers {
  readonly file: SmallFileWriter;
  readonly #hasEarlier: HasEarlier;
  /** The first zxid of this ensemble. Infinity while the data has not been served under the configured members. */
  #since = 0;
  #last: QuorumConfig = QuorumConfig.EMPTY;

  constructor(disk: DiskRunner, hasEarlier: HasEarlier) {
    this.#hasEarlier = hasEarlier;
    this.file = new SmallFileWriter(
      disk,
      OWN_MEMBERS,
      () => this.#text,
      (cx, error) =>
        logRefusal(cx.facts, "warn", "the record of this ensemble's members could not be written", {
          failure: error.message,
        }),
    );
  }

  counts(version: Zxid): boolean {
    return version >= this.#since;
  }

  /** `own` is the configuration in the files, and `proposed` the one in `.dynamic.next`, which only a server writes. */
  *load(io: DiskIo, own: QuorumConfig, found: FoundData, proposed: QuorumConfig = own): DiskJob {
    const { isEmpty, isDamaged, logged, replaced, wasMember } = found;
    const text = smallFileText(yield* io.outcome(readSmallFile(io.cx, OWN_MEMBERS)));
    const [, since, lists = ""] =
      /^since (\S+)\nlists ([0-9a-f ]+)\n$/.exec(typeof text === "string" ? text : "") ?? [];
    const [checksum, before = ""] = lists.split(" ").reverse();
    const version = (before.length === VERSION_DIGITS && Number.parseInt(before, 16)) || 0;
    this.#since = since === undefined ? 0 : (parseZxidHex(since) ?? Infinity);
    // The ownMembers file may lag behind the dynamic configuration file, and earlier releases did not write it.
    const isServers = own.version > version || (proposed.version > own.version && proposed.version >= version);
    const mayLackRecord = isServers || (since === undefined && wasMember);
    const hasMembers = logged !== undefined && logged.members.size > 0;
    const isNearby = hasMembers ? sharesAddress(own, logged) : since !== undefined && isDamaged !== true;
    const followsFiles = since !== undefined && replaced?.text() === own.text();
    const isUnchanged = checksum === checksumOf(own) && own.version >= version;
    if (!isUnchanged && !(mayLackRecord && (isNearby || followsFiles))) {
      const mayLag = since !== undefined && own.version > version && !isEmpty;
      const isRecorded = (config: QuorumConfig): boolean => checksumOf(config) === checksum;
      const lags = mayLag ? yield* this.#hasEarlier(io, version as Zxid, isRecorded) : false;
      if (!lags) this.#since = isEmpty ? 0 : Infinity;
    }
    this.#last = own;
    // If this fails, the next start comes to the same result.
    if (text === this.#text || (yield* attempt(writeSmallFile(io, OWN_MEMBERS, this.#text))) === undefined)
      this.file.stored = this.#text;
  }

  /** Called once the configuration files have `config`. The record never runs ahead, or they would look edited. */
  onWritten(cx: Context, config: QuorumConfig): void {
    this.#last = config;
    this.file.store(cx);
  }

  /** Configurations from the zxid `first` on belong to this ensemble. */
  onServing(cx: Context, first: Zxid): void {
    if (this.#since === Infinity) this.#since = first;
    this.file.store(cx);
  }

  /** Marks every configuration in the present history as not belonging to this ensemble. */
  disown(cx: Context): void {
    this.#since = Infinity;
    this.file.store(cx);
  }

  get #text(): string {
    const since = this.#since === Infinity ? "none" : zxidHex(this.#since as Zxid);
    return `since ${since}\nlists ${zxidHex(this.#last.version).padStart(VERSION_DIGITS, "0")} ${checksumOf(this.#last)}\n`;
  }
}

/** Whether some member has the same id and address in both. Wildcard addresses prove nothing, and are ignored. */
export function sharesAddress(one: QuorumConfig, other: QuorumConfig): boolean {
  return [...one.members.values()].some(({ id, quorumAddresses }) =>
    usableAddresses(quorumAddresses).some((address) => other.members.get(id)?.quorumAddresses.includes(address)),
  );
}

function checksumOf(config: QuorumConfig): string {
  return (crc32(encodeUtf8(config.linesForFile().join("\n"))) >>> 0).toString(16);
}
