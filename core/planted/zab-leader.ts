/** Planted bugs in the leader's phases. */
import type { Context, Millis } from "../actor.ts";
import { packZxid } from "../base/zxid.ts";
import { installRestored } from "../zab/install.ts";
import type { EarlyConnection } from "../zab/leader/leader.ts";
import { Leader } from "../zab/leader/leader.ts";
import type { Proposal, RoleHost } from "../zab/role.ts";

export function plantedLeader(host: RoleHost, early: readonly EarlyConnection[]): Leader | undefined {
  const { bugs } = host.state;
  if (!bugs.restoreWithoutPromise && !bugs.oldAcksCount && !bugs.leaderOutlastsSession) return undefined;
  return new FaultyLeader(host, early);
}

class FaultyLeader extends Leader {
  readonly #host: RoleHost;
  #hasStopped = false;

  constructor(host: RoleHost, early: readonly EarlyConnection[]) {
    super(host, early);
    this.#host = host;
  }

  /** Stores a restored tree in a far later epoch, and relies on winning an election with it. */
  protected override proposeEpoch(cx: Context): void {
    const { epochs, restore, state } = this.#host;
    if (!state.bugs.restoreWithoutPromise) return super.proposeEpoch(cx);
    const epoch = epochs.current + 100;
    const image = restore.take(cx, packZxid(epoch, 1), state.tree);
    if (image === undefined) return super.proposeEpoch(cx);
    epochs.setAccepted(cx, epoch, (then) => {
      if (this.#hasStopped) return;
      this.install = installRestored(then, this.#host, image, packZxid(epoch, 1), (later) => {
        this.install = undefined;
        this.abort(later, "a snapshot is restored");
      });
    });
  }

  override stop(cx: Context): readonly Proposal[] {
    this.#hasStopped = true;
    return super.stop(cx);
  }

  override onLeft(id: number): void {
    if (!this.#host.state.bugs.oldAcksCount) super.onLeft(id);
  }

  override confirmedAt(now: Millis): Millis {
    return this.#host.state.bugs.leaderOutlastsSession ? now : super.confirmedAt(now);
  }
}
