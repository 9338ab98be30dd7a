/** Decides whether a member holds its clients' connections when its role ends, and whether they continue in its next one. */
import type { Context } from "../../actor.ts";
import type { Zxid } from "../../base/zxid.ts";
import type { PasswordState } from "../../session/password-state.ts";
import type { DataTree } from "../../tree/data-tree.ts";
import { CONFIG_PATH } from "../../tree/paths.ts";
import type { Role } from "../../zab/role.ts";
import type { HeldConnections } from "../clients/held.ts";
import type { PeerParts } from "./parts.ts";

export class ClientHold {
  readonly #parts: PeerParts;
  /** The state of the passwords that the held connections' clients were issued. */
  #passwords: PasswordState | undefined;
  /** The version of /zookeeper/config of which their watches have been told. */
  #configVersion = 0;

  constructor(parts: PeerParts) {
    this.#parts = parts;
  }

  /** `role` has served until now. `obstacle` says why the member will not serve again soon, if that is known. */
  begin(cx: Context, role: Role, obstacle: string | undefined): void {
    const { port, ensemble, passwords, audit, view } = this.#parts;
    this.#passwords = passwords.state;
    const why =
      obstacle ??
      (role.logsMoves ? undefined : "the leader ran Apache ZooKeeper or an earlier release") ??
      (ensemble.verifyMembers && !view.has(view.myId) ? "this server is no member any more" : undefined) ??
      (ensemble.electionHoldTime > 0 ? undefined : "electionHoldTime is 0");
    port.unserve(cx, {
      epoch: role.epoch,
      holdTime: why === undefined ? ensemble.electionHoldTime : 0,
      whyClosed: why ?? "the sessions are local, have moved or may have expired, or a request was throttled",
    });
    if (port.held === undefined) return;
    this.#configVersion = configVersionIn(port.held.state.tree);
    audit.withhold();
  }

  onReconfigApplied(zxid: Zxid): void {
    this.#configVersion = Math.max(this.#configVersion, zxid);
  }

  close(cx: Context, reason: string): void {
    this.#parts.port.held?.closeAll(cx, reason);
  }

  /** The txns that were applied during the hold may never be committed. */
  onHistoryReplaced(cx: Context): void {
    this.close(cx, "the server's history is replaced");
    this.#parts.audit.discard();
  }

  /** The member is about to serve in `role`, so its whole tree is committed. Leaves only the connections that continue. */
  beforeServing(cx: Context, role: Role): void {
    const { port, audit } = this.#parts;
    audit.release();
    const obstacle = port.held && this.#obstacleTo(role, port.held);
    if (obstacle !== undefined) this.close(cx, obstacle);
    port.held?.closeUnfit(cx);
  }

  #obstacleTo({ kind, epoch, logsMoves }: Role, { epoch: heldEpoch, state }: HeldConnections): string | undefined {
    if (epoch <= heldEpoch) return "the leader is the same, and may still commit a forwarded write";
    if (epoch > heldEpoch + 1) return "an epoch was skipped, whose leader may not have logged moves";
    if (!logsMoves) return "the new leader runs Apache ZooKeeper or an earlier release";
    if (kind === "leading" && this.#parts.ensemble.leaderServes === false) return "the leader serves no clients";
    if (configVersionIn(state.tree) > this.#configVersion) return "the configuration has changed without a transaction";
    const [before, now] = [this.#passwords!, this.#parts.passwords.state!];
    // A change is settled only once every client has reconnected.
    const isSame = now.isSettled && now.key === before.key && now.isSecret === before.isSecret;
    return isSame ? undefined : "the session passwords change";
  }
}

function configVersionIn(tree: DataTree): Zxid {
  return tree.mzxid(tree.find(CONFIG_PATH));
}
