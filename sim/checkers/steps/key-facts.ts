/** What has happened to the servers' settings and files `sessionKey`, and so what the guards about passwords may allow. */
import type { DiskOutcome } from "../../../core/actor.ts";
import { DATA_ROOT } from "../../../core/storage/disk/listing.ts";
import { KEY_FILE, SECRET_MARK } from "../../../core/storage/member/key-file.ts";
import { DefaultMap } from "../../base/default-map.ts";
import type { DiskRequest } from "../../world/disk/disk.ts";

interface Host {
  /** The contents of its file. A restart may find either of the last two. */
  appended?: string;
  renamed?: string | undefined;
  durable?: string | undefined;
  /** Since its last start. */
  hasFailedWrite?: boolean;
  /** Its start has not found the state that it last had, or the key may have been replaced. It has joined no epoch since. */
  lacksState?: boolean;
  /** Its last start has found the file `secretPasswords`. */
  hasMark?: boolean;
  /** In its present role. It `learns` from the start of its synchronization. */
  does?: "leads" | "learns" | undefined;
  hasSetting?: boolean;
  /** Set once it has been an obstacle: the last epoch in which it has served without being one. */
  clearedIn?: number;
  /** Its id at its first start. A leader knows an obstacle by its id, so serving with another one clears nothing. */
  firstId?: number | undefined;
  hasAnotherId?: boolean;
}

export class KeyFacts {
  /** A peer that takes no key has connected. */
  hasForeignPeer = false;
  /** How often a server has led without its state while a quorum may have lacked that too. */
  losses = 0;
  /** Such a server has also lacked `secretPasswords`, so it could not tell the loss from an upgrade. */
  isMarkLost = false;
  readonly #hosts = new DefaultMap<string, Host>(() => ({}));
  /** The losses before each epoch was established. */
  readonly #lossesBefore = new Map<number, number>();

  /** A server keeps the key of its `epoch`, even if a later leader has replaced it. */
  lossesBefore(epoch: number): number {
    return this.#lossesBefore.get(epoch) ?? 0;
  }

  /**
   * Whether public passwords may be in use. A leader passes its `epoch`, because it steps down as soon as every earlier
   * obstacle has joined it. A learner notices that only later.
   */
  hasObstacle(epoch?: number): boolean {
    const isObstacle = ({ clearedIn }: Host): boolean => clearedIn !== undefined && clearedIn !== epoch;
    return this.hasForeignPeer || [...this.#hosts.values()].some(isObstacle);
  }

  onStarted(name: string, hasSetting: boolean, id?: number): void {
    const host = this.#hosts.of(name);
    host.firstId ??= id;
    host.hasAnotherId = id !== host.firstId;
    host.hasSetting = hasSetting;
    if (hasSetting) host.clearedIn = 0;
  }

  onServing(name: string, epoch: number): void {
    const host = this.#hosts.of(name);
    if (host.does === "leads") this.#lossesBefore.set(epoch, this.losses);
    host.lacksState = false;
    if (host.hasAnotherId === true) return;
    if (host.clearedIn !== undefined && !host.hasSetting && !host.hasFailedWrite) host.clearedIn = epoch;
  }

  onSynced(name: string): void {
    this.#hosts.of(name).does = "learns";
  }

  /** A learner stores its leader's state before the epoch. A start and a leader report their epochs too. */
  onAdopted(name: string): void {
    const host = this.#hosts.of(name);
    if (host.does === "learns") host.lacksState = false;
  }

  onRoleEnded(name: string): void {
    this.#hosts.of(name).does = undefined;
  }

  /** Also for a standalone server. `isAlone`: its quorum needs no other server. */
  onLeading(name: string, isAlone: boolean): void {
    const leader = this.#hosts.of(name);
    leader.does = "leads";
    if (!leader.lacksState) return;
    const others = [...this.#hosts].flatMap(([other, host]) => (other === name ? [] : [host]));
    if (!isAlone && !others.some((host) => host.lacksState || host.durable === undefined)) return;
    this.losses++;
    this.isMarkLost ||= leader.hasMark !== true;
    for (const host of others) host.lacksState = true;
  }

  onDiskOp(name: string, { verb, name: file, bytes, length }: DiskRequest, outcome: DiskOutcome): void {
    if (file === SECRET_MARK && verb === "readAt" && length > 0) this.#hosts.of(name).hasMark = outcome.kind === "read";
    const isDirectorySync = verb === "syncDirectory" && file === DATA_ROOT;
    if (!isDirectorySync && !file.startsWith(KEY_FILE)) return;
    const host = this.#hosts.of(name);
    const hasFailed = outcome.kind === "failed" && outcome.error !== "missing";
    if (file === KEY_FILE) {
      // A running server only asks whether the file is there.
      if (length === 0) return;
      const found = outcome.kind === "read" ? String(outcome.bytes) : undefined;
      host.lacksState ||=
        hasFailed || host.hasFailedWrite === true || (found !== host.durable && found !== host.renamed);
      [host.renamed, host.hasFailedWrite] = [found, false];
    } else if (hasFailed && (!isDirectorySync || host.renamed !== host.durable))
      [host.hasFailedWrite, host.clearedIn] = [true, 0];
    else if (isDirectorySync) host.durable = host.renamed;
    else if (verb === "rename") host.renamed = host.appended;
    else if (verb === "append") {
      host.appended = String(bytes);
      if (host.does === "leads") this.onLeading(name, false);
    }
  }
}
