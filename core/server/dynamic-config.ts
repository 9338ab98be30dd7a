/**
 * Writes the ensemble's configuration to this server's disk (Java: QuorumPeerConfig.writeDynamicConfig and
 * editStaticConfig, as QuorumPeer.setLastSeenQuorumVerifier and setQuorumVerifier call them). A proposed one goes to
 * `<configFile>.dynamic.next`, and the active one to `<configFile>.dynamic.<version>`, which the static file then
 * names. The host reads these files at the start.
 *
 * Only a graceful stop waits for these writes: a server that restarts without its newest configuration learns it from
 * its log or from the others. So a failure is only logged, and the older files stay intact. The exception is a SNAP
 * with a pending configuration, which leaves no log of the one that it replaces. After shrinking an ensemble, leave the
 * removed servers up for a moment: a server that loses power before these files are written contacts them again.
 */
import type { Context, DirectoryName, FileName, Millis } from "../actor.ts";
import { packZxid, ZXID_ZERO, zxidHex } from "../base/zxid.ts";
import type { Zxid } from "../base/zxid.ts";
import type { ServerConfig } from "../config.ts";
import { invariant } from "../invariant.ts";
import { encodeUtf8 } from "../jute/utf8.ts";
import { QuorumConfig } from "../quorum/config.ts";
import type { DiskIo, DiskJob, DiskRunner } from "../storage/disk/disk-runner.ts";
import { StorageError } from "../storage/disk/disk-runner.ts";
import { replaceFile } from "../storage/disk/small-file.ts";
import { editStaticConfig, memberLinesOf, namesDynamicFile } from "./static-config.ts";
import { logRefusal } from "../base/invalid.ts";
import type { Audit } from "../verify.ts";

const DIRECTORY = "conf" as DirectoryName;
const STATIC_FILE_MAX: number = 1024 * 1024;
const WRITE_POLL: Millis = 1;
const EARLIER_UNREADABLE =
  "an earlier configuration file must be readable, because it shows whether the members in the data are this ensemble's";

interface Job {
  readonly kind: "propose" | "activate";
  readonly config: QuorumConfig;
}

export class DynamicConfigFiles {
  readonly #serverId: number;
  readonly #configFile: string | undefined;
  readonly #configDirectory: string | undefined;
  /** The version of the newest configuration that was ever proposed to this server. */
  #proposed: Zxid;
  #waiting: Job[] = [];
  #job: Job | undefined;
  /** Set if the last write of an active configuration has failed. */
  #failed: { readonly config: QuorumConfig; readonly error: StorageError } | undefined;
  readonly #disk: DiskRunner;
  readonly #onActive: (cx: Context, config: QuorumConfig) => void;

  /** Without {@link EnsembleConfig.configFile} nothing is ever written. `onActive`: a start would now read `config`. */
  constructor(
    config: ServerConfig,
    disk: DiskRunner,
    onActive: (cx: Context, config: QuorumConfig) => void = () => {},
  ) {
    this.#onActive = onActive;
    this.#disk = disk;
    this.#serverId = config.serverId;
    this.#configFile = config.ensemble?.configFile;
    this.#configDirectory = config.ensemble?.configDirectory;
    const left = QuorumConfig.parse(config.ensemble?.proposedMembers ?? "");
    this.#proposed = "error" in left ? ZXID_ZERO : left.version;
  }

  /** Called at startup, because the last process may have ended between a rename and its fsync. */
  *makeDurable(io: DiskIo): DiskJob {
    if (this.#configFile !== undefined) yield* io.outcome(io.cx.syncDirectory(DIRECTORY));
  }

  /**
   * Whether a file that may have held `version`, before the static file named another, passes `test`. Those that an
   * administrator wrote have version 0. A dynamic file with a name of their choice is found only by a copy from epoch 1.
   */
  *hasEarlier(io: DiskIo, version: Zxid, test: (config: QuorumConfig) => boolean): DiskJob<boolean> {
    const staticName = this.#configFile;
    if (staticName === undefined) return false;
    const first = [backupName(staticName), `${staticName}.dynamic`, dynamicFileName(staticName, packZxid(1, 0))];
    const names = [dynamicFileName(staticName, version), ...(version === ZXID_ZERO ? first : [])];
    const outcomes = yield* io.outcomes(names.map((name) => io.cx.readAt(fileOf(name), 0, STATIC_FILE_MAX)));
    for (const outcome of outcomes) {
      const config = outcome.kind === "read" ? QuorumConfig.parse(memberLinesOf(outcome.bytes)) : undefined;
      if (config !== undefined && !("error" in config) && test(config)) return true;
    }
    for (const outcome of outcomes)
      if (outcome.kind === "failed" && outcome.error !== "missing")
        throw new StorageError(`${EARLIER_UNREADABLE}: ${outcome.detail}`, outcome.error);
    return false;
  }

  get idle(): boolean {
    return this.#job === undefined;
  }

  /** `config` was proposed to this server, and is newer than all before. */
  propose(cx: Context, config: QuorumConfig): void {
    this.#proposed = config.version;
    this.#enqueue(cx, { kind: "propose", config });
  }

  /** `config` is now active. */
  activate(cx: Context, config: QuorumConfig): void {
    this.#enqueue(cx, { kind: "activate", config });
  }

  /** Writes the active configuration again if its write has failed, and throws if it fails again. */
  *repeatFailedWrite(io: DiskIo): DiskJob {
    invariant(this.idle, "a failed write is repeated only when no newer one is under way");
    if (this.#failed === undefined) return;
    this.activate(io.cx, this.#failed.config);
    while (!this.idle) yield* io.sleep(WRITE_POLL);
    if (this.#failed !== undefined) throw this.#failed.error;
  }

  /** If reconfigurations come faster than the disk can write them, only the newest are written. */
  #enqueue(cx: Context, job: Job): void {
    if (this.#configFile === undefined) return;
    this.#waiting = this.#waiting.filter((other) => {
      if (job.kind === "propose") return other.kind === "activate";
      return other.kind === "propose" && other.config.version > job.config.version;
    });
    this.#waiting.push(job);
    if (this.#job === undefined) this.#startNext(cx);
  }

  #startNext(cx: Context): void {
    this.#job = this.#waiting.shift();
    if (this.#job === undefined) return;
    const { kind, config } = this.#job;
    const write = (io: DiskIo): DiskJob =>
      kind === "propose" ? this.#writeProposed(io, config) : this.#writeActive(io, config);
    this.#disk.run(cx, write, (then, error) => {
      if (kind === "activate") this.#failed = error instanceof StorageError ? { config, error } : undefined;
      if (error instanceof StorageError) {
        logRefusal(then.facts, "warn", "the configuration of the ensemble could not be written", {
          what: kind === "propose" ? "proposed" : "in force",
          version: zxidHex(config.version),
          reason: error.message,
          failure: error.message,
        });
      }
      this.#startNext(then);
    });
  }

  /** Java keeps the version line in this file only. */
  *#writeProposed(io: DiskIo, config: QuorumConfig): DiskJob {
    yield* replaceFile(io, fileOf(nextFileName(this.#configFile!)), encodeUtf8(config.text()));
    yield* io.must(io.cx.syncDirectory(DIRECTORY));
  }

  /**
   * The dynamic file is durable before the static file names it, and only then is the proposal removed. A crash in
   * between leaves the old configuration intact, and the new one as proposed.
   */
  *#writeActive(io: DiskIo, config: QuorumConfig): DiskJob {
    const staticName = this.#configFile!;
    const dynamicName = dynamicFileName(staticName, config.version);
    yield* replaceFile(io, fileOf(dynamicName), encodeUtf8(`${config.linesForFile().join("\n")}\n`));
    const staticFile = fileOf(staticName);
    const read = yield* io.bytes(io.cx.readAt(staticFile, 0, STATIC_FILE_MAX));
    // Backs up the administrator's original file, once (Java: QuorumPeerConfig.backupOldConfig).
    if (!namesDynamicFile(read.bytes)) yield* replaceFile(io, fileOf(backupName(staticName)), read.bytes);
    yield* io.must(io.cx.syncDirectory(DIRECTORY));
    const shown = this.#configDirectory === undefined ? dynamicName : `${this.#configDirectory}/${dynamicName}`;
    const own = config.members.get(this.#serverId);
    const edited = editStaticConfig(
      read.bytes,
      shown,
      own?.clientAddress !== undefined,
      own?.secureClientAddress !== undefined,
    );
    yield* replaceFile(io, staticFile, edited);
    yield* io.must(io.cx.syncDirectory(DIRECTORY));
    this.#onActive(io.cx, config);
    if (this.#proposed > config.version) return;
    yield* io.remove([fileOf(nextFileName(staticName))]);
  }

  verify(audit: Audit): void {
    audit.holds(
      this.idle ? this.#waiting.length === 0 : audit.diskOperations > 0,
      "a configuration that is not written yet waits for the disk",
    );
  }
}

function fileOf(name: string): FileName {
  return `${DIRECTORY}/${name}` as FileName;
}

function backupName(configFile: string): string {
  return `${configFile}.bak`;
}

/** The file of the active configuration. The version is only in its name. */
function dynamicFileName(configFile: string, version: Zxid): string {
  return `${configFile}.dynamic.${zxidHex(version)}`;
}

/** The file of the newest proposed configuration, which includes its version. */
export function nextFileName(configFile: string): string {
  return `${configFile}.dynamic.next`;
}
