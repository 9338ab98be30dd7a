/**
 * A window lasts from a removal of files until the server has completed a check that has seen it. Meanwhile its memory
 * vouches for those files, so data is lost only if the process ends.
 */
import type { DiskOutcome, ServerMark } from "../../../core/actor.ts";
import { JOINED_MEMBERS } from "../../../core/server/joined-members.ts";
import { SNAPSHOT_DIRECTORY } from "../../../core/storage/disk/files.ts";
import type { RemoveFiles } from "../../faults/kinds/remove-files.ts";
import { removedBy } from "../../faults/kinds/remove-files.ts";
import type { Fault } from "../../faults/table.ts";
import type { DiskRequest } from "../../world/disk/disk.ts";
import type { Exit } from "../../world/host/types.ts";

export interface RemovalWindow {
  readonly faults: readonly RemoveFiles[];
  /** Since the last removal. `guarded`: the repair's first step is durable, so a start would notice the loss. */
  stage: "unseen" | "inspected" | "reclaimed" | "guarded";
  /** The server was stopping, so its last check may have come before the removal. */
  readonly isLate: boolean;
  /** The server has renamed a snapshot into place, perhaps for a removed one, and has yet to sync that name. */
  isPublishing?: boolean;
  /** The server writes `joinedMembers` beside the repair, so the sync of that name is no step of the repair. */
  isRecordingMembers?: boolean;
}

/**
 * An attempt that began in a role may go on after that role. A `reclaim` that follows an inspection without a role
 * begins the full rewrite.
 */
type PauseStage = "inRole" | "roleEnded" | "inspected";

/** Its owner passes the events on, and acts on the results. */
export class RemovalWindows {
  readonly open: Map<string, RemovalWindow> = new Map();
  /** The servers between noticing a loss and repairing it. */
  readonly suspended: Set<string> = new Set();
  /** Those of them that have begun the repair in their role, beside their own snapshots and purges, until a full rewrite. */
  readonly paused: Map<string, PauseStage> = new Map();
  /** The servers whose process has ever ended in a window. */
  readonly interrupted: Set<string> = new Set();
  readonly #recovered = new Set<string>();
  readonly #stopping = new Set<string>();
  readonly #namesOf: (host: string) => readonly string[];

  constructor(namesOf: (host: string) => readonly string[]) {
    this.#namesOf = namesOf;
  }

  onRecovered(host: string): void {
    this.#recovered.add(host);
  }

  onRole(host: string): void {
    if (this.paused.get(host) === "inRole") this.paused.set(host, "roleEnded");
  }

  /** Returns the files that the fault is about to remove. */
  onFault(fault: Fault): readonly string[] {
    if (fault.kind === "stop") this.#stopping.add(fault.host);
    if (fault.kind !== "removeFiles" || !this.#recovered.has(fault.host)) return [];
    const names = removedBy(fault, this.#namesOf(fault.host));
    if (names.length === 0 && fault.files !== "directories") return [];
    const faults = [...(this.open.get(fault.host)?.faults ?? []), fault];
    this.open.set(fault.host, { faults, stage: "unseen", isLate: this.#stopping.has(fault.host) });
    return names;
  }

  onDiskOp(host: string, { verb, name }: DiskRequest, outcome: DiskOutcome): void {
    if (verb === "inspect" && this.paused.get(host) === "roleEnded") this.paused.set(host, "inspected");
    if (verb === "reclaim" && this.paused.get(host) === "inspected") this.paused.delete(host);
    const window = this.open.get(host);
    if (window === undefined || outcome.kind === "failed") return;
    if (verb === "rename" && name.includes("/snapshot.")) window.isPublishing = true;
    if (verb === "rename" && name.startsWith(JOINED_MEMBERS)) window.isRecordingMembers = true;
    const { stage } = window;
    if (stage === "unseen" && verb === "inspect") window.stage = "inspected";
    if (stage === "inspected" && verb === "reclaim" && this.suspended.has(host)) window.stage = "reclaimed";
    if (verb !== "syncDirectory" || name !== SNAPSHOT_DIRECTORY) return;
    if (stage === "reclaimed" && window.isRecordingMembers !== true) window.stage = "guarded";
    window.isPublishing = window.isRecordingMembers = false;
  }

  /** Returns whether a window has closed. */
  onMark(host: string, mark: ServerMark, phase?: string): boolean {
    if (mark === "filesLost") this.suspended.add(host);
    if (mark === "filesLost" && phase === "paused") this.paused.set(host, "inRole");
    if (mark === "filesRewritten") for (const table of [this.suspended, this.paused]) table.delete(host);
    const window = this.open.get(host);
    // A check that has rewritten nothing syncs nothing either, so the next one closes the window.
    if (window?.stage === "inspected" && window.isPublishing === true) return false;
    return mark === "filesChecked" && window?.stage !== "unseen" && this.open.delete(host);
  }

  /** Returns the window in which the process has ended, unless its exit code says that its files are complete. */
  onExit(host: string, exit: Exit | undefined): RemovalWindow | undefined {
    const window = this.open.get(host);
    for (const table of [this.open, this.suspended, this.paused, this.#recovered, this.#stopping]) table.delete(host);
    const isClean = exit?.kind === "halted" && exit.code === 0;
    if (window === undefined || (isClean && !(window.isLate && window.stage === "unseen"))) return undefined;
    this.interrupted.add(host);
    return window;
  }
}
