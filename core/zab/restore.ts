/**
 * A restore from a backup (the `image`), at the member that received the request. That member asks the leader to step
 * down and name it as the next leader (a "handover"). Once a quorum has accepted ("promised") its epoch, it makes the
 * restored tree that epoch's history, and Zab's synchronization copies the tree to the other members.
 *
 * The transfer may take longer than `initLimit` while it makes progress. A voter that is down gets the tree when it
 * returns, so the restore is refused if that voter last ran Apache.
 */
import type { Context, Millis } from "../actor.ts";
import type { Zxid } from "../base/zxid.ts";
import { EPOCH_MAX, epochOf, formatZxid } from "../base/zxid.ts";
import type { ServerConfig } from "../config.ts";
import { BACKUP_EPOCH_MAX } from "../storage/member/epochs.ts";
import type { Image } from "../storage/rewrite/restore-files.ts";
import type { DataTree } from "../tree/data-tree.ts";
import { invariant } from "../invariant.ts";
import type { Audit } from "../verify.ts";

export type RestoreOutcome =
  /** The restored tree is committed as `zxid`. */
  | { readonly kind: "restored"; readonly zxid: Zxid }
  /**
   * - `refused`: the servers cannot restore now. `failed`: they tried. In both cases the restore never takes effect.
   * - `unknown`: the restore takes effect before any further write, or never.
   */
  | { readonly kind: "refused" | "failed" | "unknown"; readonly reason: string };

export interface RestoreRequest {
  /** The server owns it from the request on. */
  readonly image: Image;
  /**
   * Called once, when writes have stopped and `replaced` has all of them. Returning a reason cancels the restore: the
   * caller has stopped waiting, or has no permission to replace that tree.
   */
  veto(replaced: DataTree): string | undefined;
  /** Called once, unless the server stops first. */
  done(outcome: RestoreOutcome): void;
}

const RESTORE_FINISHED = "restored a snapshot";
export const ANOTHER_RESTORE = "another restore is in progress";

type State =
  /**
   * - `new`: the leader has yet to be asked; `asked`: it will hand over or refuse;
   * - `designated`: this server leads, and no quorum has accepted its epoch yet.
   */
  | { readonly phase: "new" | "asked" | "designated"; readonly request: RestoreRequest }
  /** The tree is on its way to this server's disk. */
  | { readonly phase: "storing"; readonly request: RestoreRequest; readonly zxid: Zxid }
  /** The tree is this server's history. It waits for an established leader until `giveUpAt`. */
  | { readonly phase: "proposed"; readonly request: RestoreRequest; readonly zxid: Zxid; giveUpAt: Millis };

/** Why a server in `ownEpoch` cannot restore `image`. The restored tree gets the epoch after both of theirs. */
export function whyUnusable({ tree }: Image, ownEpoch: number): string | undefined {
  if (ownEpoch >= EPOCH_MAX) return "a restore needs a new epoch, and none is left";
  const epoch = epochOf(tree.lastProcessedZxid);
  if (epoch <= Math.max(ownEpoch, BACKUP_EPOCH_MAX)) return undefined;
  return `the snapshot's epoch ${epoch} is too high: it would leave too few of the ${EPOCH_MAX} epochs`;
}

export function cannotTakePart(id: number): string {
  return `server ${id} runs Apache ZooKeeper, and cannot take part in a restore`;
}

export class Restore {
  readonly #config: ServerConfig;
  #state: State | undefined;

  constructor(config: ServerConfig) {
    this.#config = config;
  }

  /** @internal A request has not been answered yet. */
  get isRequested(): boolean {
    return this.#state !== undefined;
  }
  /** The server is to ask its leader now, and to call {@link asked} or {@link end}. */
  get isNew(): boolean {
    return this.#state?.phase === "new";
  }
  /** The leader's handover may be on its way, and other servers may hear of it first. */
  get expectsLead(): boolean {
    return this.#state?.phase === "asked" || this.#state?.phase === "designated";
  }
  /** The new epoch must exceed this one, so that every zxid in the restored tree lies in the past. */
  get epochFloor(): number {
    return this.#state?.phase === "designated" ? epochOf(this.#state.request.image.tree.lastProcessedZxid) : 0;
  }
  /** When {@link onDeadline} is due, while the server has no role. */
  get giveUpAt(): Millis {
    return this.#state?.phase === "proposed" ? this.#state.giveUpAt : Infinity;
  }

  request(request: RestoreRequest, ownEpoch: number): void {
    const reason = this.#state === undefined ? whyUnusable(request.image, ownEpoch) : ANOTHER_RESTORE;
    if (reason === undefined) this.#state = { phase: "new", request };
    else request.done({ kind: "refused", reason });
  }

  asked(): void {
    invariant(this.isNew, "the leader is asked once for a restore");
    this.#state = { phase: "asked", request: this.#state!.request };
  }

  onRefused(cx: Context, reason: string): void {
    if (this.#state?.phase === "asked") this.end(cx, { kind: "refused", reason });
  }

  /** `isDesignated`: the leader has handed over to this server. Each request gets one attempt. */
  onRoleEnded(cx: Context, reason: string, isDesignated: boolean): void {
    const state = this.#state;
    if (state === undefined) return;
    if (state.phase === "asked" && isDesignated) this.#state = { phase: "designated", request: state.request };
    else if (state.phase !== "proposed") this.end(cx, { kind: "failed", reason });
    else if (state.giveUpAt === Infinity)
      state.giveUpAt = cx.now + 3 * this.#config.ensemble!.initLimit * this.#config.tickTime;
  }

  /**
   * A quorum has promised the epoch of `zxid`, so no write can be committed on the old history unless a later epoch
   * overrules this one. Returns the image to store, if a caller still waits for it.
   */
  take(cx: Context, zxid: Zxid, replaced: DataTree): Image | undefined {
    if (this.#state?.phase !== "designated") return undefined;
    const { request } = this.#state;
    const reason = request.veto(replaced);
    if (reason !== undefined) {
      this.end(cx, { kind: "refused", reason });
      return undefined;
    }
    this.#state = { phase: "storing", request, zxid };
    return request.image;
  }

  /** A restart may find the restored tree from here on. */
  onCommitPoint(): void {
    if (this.#state?.phase === "storing") this.#state = { ...this.#state, phase: "proposed", giveUpAt: Infinity };
  }

  /** The server serves in the established `epoch`, whose history every later epoch continues. */
  onServing(cx: Context, epoch: number, { restoredAt }: DataTree): void {
    if (this.#state?.phase !== "proposed" || epoch < epochOf(this.#state.zxid)) return;
    const { zxid } = this.#state;
    if (restoredAt === zxid) this.end(cx, { kind: "restored", zxid });
    else if (restoredAt < zxid) this.end(cx, { kind: "failed", reason: "the others elected a leader without it" });
    else this.end(cx, { kind: "unknown", reason: `another restore followed it, as ${formatZxid(restoredAt)}` });
  }

  onDeadline(cx: Context): void {
    if (cx.now >= this.giveUpAt) this.end(cx, { kind: "unknown", reason: "the ensemble has no leader" });
  }

  end(cx: Context, outcome: RestoreOutcome): void {
    const { request } = this.#state!;
    this.#state = undefined;
    answerRestore(cx, request, outcome);
  }

  /** @internal */
  verify(audit: Audit, hasRole: boolean): void {
    const phase = this.#state?.phase;
    audit.holds(
      hasRole || (phase !== "asked" && phase !== "storing"),
      "a restore that is asked for or stored ends with its role",
    );
    audit.holds(
      hasRole || phase !== "proposed" || this.giveUpAt !== Infinity,
      "a restore without a leader has a deadline",
    );
  }
}

export function answerRestore(cx: Context, request: RestoreRequest, outcome: RestoreOutcome): void {
  if (outcome.kind === "restored") cx.facts.mark?.("restored");
  if (outcome.kind === "restored") cx.facts.log("warn", RESTORE_FINISHED, { zxid: formatZxid(outcome.zxid) });
  request.done(outcome);
}
