/**
 * The set of voters that have "joined", that is, have ever synchronized with a leader. A server with an empty directory
 * cannot tell a first start from a wiped disk, but the other members can: each keeps this set in
 * `version-2/joinedMembers`, and appends it to every election message as part of its `MemberReport`.
 *
 * A directory that has epoch files and no list counts all voters of its last configuration as joined. One whose data
 * names none of the members' present addresses may be a clone, so its list counts only once it has a leader.
 *
 * Apache's servers keep no such set, so an empty voter that joins them is always repaired first. So is an empty server
 * that has once started with a joined member's `myid`, even after the id is corrected.
 */
import type { Context, FileName, Millis } from "../actor.ts";
import { DISK_RETRY_INTERVAL } from "../limits.ts";
import type { MemberReport } from "../protocol/election-messages.ts";
import type { QuorumView } from "../quorum/view.ts";
import type { DiskIo, DiskJob, DiskRunner } from "../storage/disk/disk-runner.ts";
import { attempt, StorageError } from "../storage/disk/disk-runner.ts";
import { fileIn, SNAPSHOT_DIRECTORY } from "../storage/disk/files.ts";
import { readSmallFile, smallFileText, SmallFileWriter, writeSmallFile } from "../storage/disk/small-file.ts";
import { logRefusal } from "../base/invalid.ts";

export const JOINED_MEMBERS: FileName = fileIn(SNAPSHOT_DIRECTORY, "joinedMembers");

/**
 * Clears the set when a standalone server runs in a former member's directory: an ensemble grown from it is new.
 * storage/startup/completeness.ts recognizes such a directory by this file's length of one byte.
 */
export function* forgetMembers(io: DiskIo): DiskJob {
  yield* attempt(writeSmallFile(io, JOINED_MEMBERS, "\n"));
}

export class JoinedMembers {
  /** The other voters may lack a member of the set, which has grown or has not been delivered. */
  hasNews = false;
  /** Another member's report has added to the set. A leader passes that on, because it may have reached no other voter. */
  hasHeardNews = false;
  readonly #view: QuorumView;
  readonly file: SmallFileWriter;
  readonly #ids = new Set<number>();
  /** Members whose last election message had no {@link MemberReport}: Apache's servers. */
  readonly #withoutReport = new Set<number>();
  /**
   * The set found in a data directory that was copied from an ensemble with other addresses. It is used only once there
   * is a leader to repair those members. Before that it would keep the new ensemble's empty members from voting.
   */
  #inCopiedData: readonly number[] = [];
  #retryAt: Millis = Infinity;

  constructor(view: QuorumView, disk: DiskRunner) {
    this.#view = view;
    this.file = new SmallFileWriter(
      disk,
      JOINED_MEMBERS,
      () => this.#text,
      (cx, error) => this.#onFailure(cx, error),
    );
  }

  /** Ascending. A server that has left the configuration starts anew if it is added again. */
  get ids(): number[] {
    return [...this.#ids].filter((id) => this.#view.has(id)).sort((a, b) => a - b);
  }

  /** Some voter is not known to have joined. */
  get isIncomplete(): boolean {
    return this.#view.current.voters.some((id) => !this.#ids.has(id));
  }

  has(id: number): boolean {
    return this.#ids.has(id) && this.#view.has(id);
  }

  lacksReport(id: number): boolean {
    return this.#withoutReport.has(id);
  }

  /** `presumed` is used if the file is unusable or missing, as in Apache's directories. Returns whether it existed. */
  *load(io: DiskIo, presumed: readonly number[], mayBeClone: boolean): DiskJob<boolean> {
    const text = smallFileText(yield* io.outcome(readSmallFile(io.cx, JOINED_MEMBERS)));
    const isUsable = typeof text === "string" && /^[\d\s]*$/.test(text);
    const listed = isUsable ? (text.match(/\d+/g) ?? []).map(Number) : presumed;
    if (mayBeClone) this.#inCopiedData = listed.filter((id) => this.#view.has(id));
    else for (const id of listed) this.#add(id);
    const loaded = this.#text;
    const error = text === loaded ? undefined : yield* attempt(writeSmallFile(io, JOINED_MEMBERS, loaded));
    if (error instanceof StorageError) this.#onFailure(io.cx, error);
    else this.file.stored = loaded;
    return text !== undefined;
  }

  onHeard(cx: Context, from: number, report: MemberReport | undefined): void {
    if (!this.#view.has(from)) return;
    if (report === undefined) return void this.#withoutReport.add(from);
    this.#withoutReport.delete(from);
    if (this.#addAll(cx, report.joined)) this.hasHeardNews = true;
  }

  /** This server now serves under `leader`. Voters that send no report are assumed to have joined. */
  onServing(cx: Context, leader: number): void {
    this.add(
      cx,
      [this.#view.myId, leader, ...this.#withoutReport, ...this.#inCopiedData].filter((id) => this.#view.isVoter(id)),
    );
    this.#inCopiedData = [];
  }

  add(cx: Context, ids: readonly number[]): void {
    if (this.#addAll(cx, ids)) this.hasNews = true;
  }

  /** Repeats a write that failed, once it is due. */
  retry(cx: Context): void {
    if (cx.now < this.#retryAt) return;
    this.#retryAt = Infinity;
    this.file.store(cx);
  }

  /** True if the set has grown. */
  #addAll(cx: Context, ids: readonly number[]): boolean {
    const { size } = this.#ids;
    for (const id of ids) this.#add(id);
    if (this.#ids.size > size) this.file.store(cx);
    return this.#ids.size > size;
  }

  #add(id: number): void {
    if (this.#view.has(id)) this.#ids.add(id);
  }

  get #text(): string {
    return `${[...new Set([...this.ids, ...this.#inCopiedData])].sort((a, b) => a - b).join(" ")}\n`;
  }

  /** Not fatal: the set stays in memory until a retry succeeds. */
  #onFailure(cx: Context, error: StorageError): void {
    this.#retryAt = cx.now + DISK_RETRY_INTERVAL;
    logRefusal(cx.facts, "warn", "the list of joined members could not be written", { failure: error.message });
  }
}
