/** Asks the host what other processes have done to the files, has that assessed, and logs each finding once. */
import type { Context, FileName, Inspection, Millis } from "../../actor.ts";
import { invariant } from "../../invariant.ts";
import type { DiskIo, DiskJob } from "../../storage/disk/disk-runner.ts";
import { displayName, snapshotFileName } from "../../storage/disk/files.ts";
import type { Assessment, Change } from "../../storage/lost-files/assessment.ts";
import { assess } from "../../storage/lost-files/assessment.ts";
import { CompressedFiles } from "../../storage/lost-files/compressed.ts";
import type { HarmlessMount, WaitingMember } from "../../storage/lost-files/late-mount.ts";
import { harmlessMount } from "../../storage/lost-files/late-mount.ts";
import { RestoreSigns } from "../../storage/lost-files/restore-signs.ts";
import type { TxnLog } from "../../storage/log/txn-log.ts";
import type { ServerParts } from "../server-parts.ts";
import { describeChange, describeRestore } from "./waits.ts";

/** After so many checks without a loss, a file that no restart reads stops forbidding a repair. */
const FAMILIAR_AFTER = 60;

export interface InspectedServer {
  /** Undefined while the server has no data in memory. */
  log(): TxnLog | undefined;
  isDamaged(): boolean;
  /** Undefined unless this is a member that has not served since its start. */
  waitingMember?(): WaitingMember | undefined;
}

export type Findings = Inspection & Assessment & { readonly mount: HarmlessMount | undefined };

export class Inspector {
  /** The snapshots that the start could not load, and that have not been written again. */
  skipped: readonly FileName[] = [];
  /** What has been logged of a compressed log. It stops a start, but no write is in danger. */
  blocksStart: string | undefined;
  readonly #parts: ServerParts;
  readonly #server: InspectedServer;
  /** How many checks in a row have seen each suspect, and no loss. */
  #suspects = new Map<string, number>();
  readonly #compressed = new CompressedFiles();
  readonly #restoreSigns = new RestoreSigns();
  /** What has been logged since the files were last complete. */
  readonly #logged = new Set<string>();

  constructor(parts: ServerParts, server: InspectedServer) {
    this.#parts = parts;
    this.#server = server;
  }

  get restored(): readonly FileName[] {
    return this.#restoreSigns.restored;
  }

  /** `lost` are the files that earlier inspections have missed, and that are not written again yet. */
  *inspect(io: DiskIo, lost: ReadonlySet<FileName> = new Set()): DiskJob<Findings> {
    const outcome = yield* io.must(io.cx.inspect!());
    invariant(outcome.kind === "inspected", "an inspection completes with its findings");
    const { config, stats } = this.#parts;
    const written = stats.lastSnapshot && snapshotFileName(stats.lastSnapshot.zxid, config.snapshotCompression);
    this.skipped = this.skipped.filter((file) => file !== written);
    const others = { ...outcome, files: this.#compressed.separate(outcome.files, this.skipped) };
    const found = assess(others, {
      isMember: config.ensemble !== undefined,
      isDamaged: this.#server.isDamaged(),
      skipped: this.skipped,
      last: this.#server.log()?.appendedZxid ?? Infinity,
      durable: this.#server.log()?.durableZxid ?? Infinity,
      isFamiliar: (name) => (this.#suspects.get(name) ?? 0) >= FAMILIAR_AFTER,
      endsLog: (zxid) => this.#server.log()?.endsFile(zxid) ?? true,
    });
    const member = this.#server.waitingMember?.();
    const mount = member && harmlessMount(outcome, member, lost);
    if (mount !== undefined) return { ...outcome, ...found, mount };
    // The files of a disk that has appeared are no backup, and must not be moved away.
    if (outcome.directories.every(({ state }) => state === "removed")) this.#lookForRestore(io.cx, others, found);
    if (!found.isRoutine) for (const change of [...found.losses, ...found.conflicts]) this.report(io.cx, change);
    return { ...outcome, ...found, mount };
  }

  #lookForRestore(cx: Context, { files }: Inspection, found: Assessment): void {
    const wasKnown = this.restored.length > 0;
    this.#restoreSigns.observe(files, found, this.#compressed.originals);
    const reason = wasKnown ? undefined : describeRestore(this.restored, this.#parts.config.description);
    if (reason !== undefined) cx.facts.log("error", "files were restored under this running server", { reason });
  }

  /** Has the host forget purged files, and write its own again. No txn depends on those. */
  *tidy(io: DiskIo, { files, losses, suspects }: Findings): DiskJob {
    const [first, ...others] = suspects.filter(({ name }) => !this.#suspects.has(name));
    this.#suspects = new Map(suspects.map(({ name }) => [name, (this.#suspects.get(name) ?? 0) + 1]));
    if (first !== undefined) {
      const fields = { file: displayName(first.name, this.#parts.config.description), others: others.length };
      io.cx.facts.log("warn", "another process has written a file here, which this server has not read", fields);
    }
    if (losses.length > 0 || files.some(({ state }) => state === "removed")) yield* io.must(io.cx.reclaim!());
  }

  report(cx: Context, change: Change): void {
    const { config, stats } = this.#parts;
    const text = describeChange(change, config.description);
    if (!this.isNew(text)) return;
    stats.count("lost_files_count");
    const file = displayName(change.name, config.description);
    cx.facts.log("error", "another process has changed the files that a restart needs", { file, change: text });
  }

  /** A check of so many `milliseconds` has found the files complete, or has completed them. */
  onComplete(cx: Context, milliseconds: Millis): void {
    const wasIncomplete = this.#logged.size > 0 || this.blocksStart !== undefined;
    this.#reportCompressed(cx);
    if (wasIncomplete && this.blocksStart === undefined)
      cx.facts.log("warn", "the files that a restart needs are complete again", { milliseconds });
    this.#logged.clear();
  }

  /** Only while the other files are complete is it safe to advise a move. */
  #reportCompressed(cx: Context): void {
    const before = this.blocksStart;
    const log = this.#server.isDamaged() ? undefined : this.#compressed.blockingLog;
    const file = log && displayName(log, this.#parts.config.description);
    this.blocksStart =
      file && `${file} would stop a start. No compressed log is needed: move them out of that directory`;
    if (file === undefined || this.blocksStart === before) return;
    this.#parts.stats.count("lost_files_count");
    cx.facts.log("error", "another process has compressed a log", { file, reason: this.blocksStart });
  }

  /** True once for each line, until the files are complete. */
  isNew(line: string): boolean {
    return this.#logged.size < this.#logged.add(line).size;
  }
}
