/**
 * How a learner gets a history that does not merely continue its own: the leader's snapshot out of the stream (SNAP),
 * or its own log, cut (TRUNC) (Java: Learner.syncWithLeader). What comes behind it on the connection waits there until
 * the new history is durable: nothing may be appended before.
 */
import type { Context, Millis } from "../../actor.ts";
import type { SessionId } from "../../base/ids.ts";
import type { Zxid } from "../../base/zxid.ts";
import { ZXID_ZERO } from "../../base/zxid.ts";
import { invariant } from "../../invariant.ts";
import { emptyTree } from "../../storage/empty-tree.ts";
import { SnapshotStreamReader } from "../../storage/snapshot-stream.ts";
import type { Install, Installed } from "../install.ts";
import { databaseOf, installFromMemory, installSnapshot, installTruncation } from "../install.ts";
import type { LeaderLink } from "./leader-link.ts";
import { Pause } from "./leader-link.ts";
import type { RoleHost } from "../role.ts";

export class SyncReceiver {
  readonly #host: RoleHost;
  readonly #link: LeaderLink;
  readonly #onInstalled: Installed;
  #snapshot: SnapshotStreamReader | undefined;
  #snapshotZxid: Zxid = ZXID_ZERO;
  #install: Install | undefined;

  constructor(host: RoleHost, link: LeaderLink, done: Installed) {
    this.#host = host;
    this.#link = link;
    this.#onInstalled = (cx, result) => {
      this.#install = undefined;
      if (!("refused" in result)) link.resume(cx, Pause.installing);
      done(cx, result);
    };
  }

  /** What is read from the connection is a snapshot's, not packets. */
  get isLoading(): boolean {
    return this.#snapshot !== undefined;
  }

  /** Changes while a snapshot arrives or is written. */
  get progress(): number {
    return this.#snapshot?.size ?? this.#install?.written ?? 0;
  }

  /** SNAP was read; the snapshot's bytes follow it. Returns why the role must end, if it must. */
  beginSnapshot(cx: Context, zxid: Zxid): string | undefined {
    this.#snapshotZxid = zxid;
    this.#snapshot = new SnapshotStreamReader(() => emptyTree(this.#host.config), this.#host.config);
    return this.onBytes(cx, this.#link.stream.takeRest());
  }

  /** The snapshot's next bytes, lent. Returns why the role must end, if it must. */
  onBytes(cx: Context, bytes: Uint8Array): string | undefined {
    const reader = this.#snapshot!;
    const step = reader.accept(bytes);
    if (step === "more") return undefined;
    this.#snapshot = undefined;
    if (step === "malformed") return `the leader's snapshot is damaged: ${reader.failure}`;
    const { tree, sessions, rest } = reader;
    tree.lastProcessedZxid = this.#snapshotZxid;
    this.#link.stream.accept(rest);
    this.#link.stream.keep();
    const { mutants } = this.#host.state;
    const kept = mutants.has("sessions-not-synced") ? new Map<SessionId, Millis>() : sessions;
    if (mutants.has("tree-kept-after-half-snap")) this.#host.replaceDatabase(cx, databaseOf(tree, kept));
    this.#begin(cx, () => installSnapshot(cx, this.#host, tree, kept, this.#onInstalled));
    return undefined;
  }

  beginTruncation(cx: Context, zxid: Zxid): void {
    this.#begin(cx, () => installTruncation(cx, this.#host, zxid, this.#onInstalled));
  }

  beginFromMemory(cx: Context): void {
    this.#begin(cx, () => installFromMemory(cx, this.#host, this.#onInstalled));
  }

  get install(): Install | undefined {
    return this.#install;
  }

  /** Drops what is unfinished. False if that is too late: see {@link Install.abandon}. */
  abandon(cx: Context): boolean {
    this.#snapshot = undefined;
    if (this.#install?.abandon(cx) === false) return false;
    this.#install = undefined;
    return true;
  }

  #begin(cx: Context, install: () => Install): void {
    invariant(this.#install === undefined, "one history is installed at a time");
    this.#link.pause(cx, Pause.installing);
    this.#install = install();
  }
}
