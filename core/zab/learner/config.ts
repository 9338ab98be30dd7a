/**
 * A learner's handling of configurations (Java: Learner.syncWithLeader, Follower.processPacket). A configuration from
 * NEWLEADER or a reconfig txn is pending at once, and becomes active at UPTODATE or at its commit. All are ignored with
 * reconfigEnabled=false. Methods return a reason if the server must stop following its leader.
 */
import type { Context } from "../../actor.ts";
import { epochOf, formatZxid } from "../../base/zxid.ts";
import { decodeUtf8 } from "../../jute/utf8.ts";
import { OpCode } from "../../protocol/op-codes.ts";
import { readTextData } from "../../protocol/quorum-packets.ts";
import { QuorumConfig } from "../../quorum/config.ts";
import type { Request } from "../../pipeline/request.ts";
import type { RoleHost } from "../role.ts";

const OTHER_MEMBERS =
  "the leader's configuration has this server's version and other members: an election can fail until the files agree";

export class LearnerConfig {
  readonly #host: RoleHost;
  /** NEWLEADER's configuration, which becomes active at UPTODATE. */
  #ofLeader: QuorumConfig | undefined;

  constructor(host: RoleHost) {
    this.#host = host;
  }

  /** If the proposed txn is a reconfig, its configuration is pending from now on. */
  onProposed(cx: Context, { txn, zxid }: Request): string | undefined {
    if (txn?.type !== OpCode.reconfig || !this.#host.config.reconfigEnabled) return undefined;
    // A DIFF may bring an old reconfig of another ensemble, if the data was copied from there. It is ignored.
    if (this.#ofLeader === undefined && !this.#host.isOwnConfig(zxid)) return undefined;
    const config = parse(txn.data);
    if (config === undefined) return `the configuration proposed at ${formatZxid(zxid)} is invalid`;
    this.#propose(cx, config);
    return undefined;
  }

  /** A reconfig was committed and applied. The role may be over when this returns. */
  onCommitted(cx: Context, { txn, zxid }: Request, designated: number): string | undefined {
    if (!this.#host.config.reconfigEnabled) return undefined;
    const config = txn?.type === OpCode.reconfig ? parse(txn.data) : undefined;
    if (config === undefined) return `the configuration committed at ${formatZxid(zxid)} is invalid`;
    if (this.#host.activateConfig(cx, config, designated)) this.#host.leaveForConfig(cx, designated);
    return undefined;
  }

  /** Drops a pending reconfig of an earlier epoch that the new leader does not know. (Java keeps it.) */
  onNewLeader(cx: Context, epoch: number, data: Uint8Array | null): string | undefined {
    if (!this.#host.config.reconfigEnabled || data === null) return undefined;
    const config = QuorumConfig.parse(readTextData(data));
    if ("error" in config) return `the leader's configuration is invalid: ${config.error}`;
    const { current, lastSeen } = this.#host.view;
    // Not replaced, because an operator may be editing the dynamic files one by one, as Apache allows.
    if (config.version === current.version && !config.sameMembers(current)) {
      const [own, leaders] = [current, config].map((each) => each.linesForFile().join(","));
      cx.facts.log("error", OTHER_MEMBERS, { own: own!, leaders: leaders! });
    }
    if (lastSeen.version > config.version && epochOf(lastSeen.version) < epoch) this.#host.withdrawConfig(cx);
    this.#ofLeader = config;
    this.#propose(cx, config);
    return undefined;
  }

  /** Returns true if the activation ends the role. */
  onUpToDate(cx: Context): boolean {
    const config = this.#ofLeader;
    if (config === undefined || !this.#host.activateConfig(cx, config, undefined)) return false;
    this.#host.leaveForConfig(cx, undefined);
    return true;
  }

  #propose(cx: Context, config: QuorumConfig): void {
    if (config.version > this.#host.view.lastSeen.version) this.#host.proposeConfig(cx, config);
  }
}

function parse(data: Uint8Array | null): QuorumConfig | undefined {
  if (data === null) return undefined;
  const config = QuorumConfig.parse(decodeUtf8(data, 0, data.length));
  return "error" in config ? undefined : config;
}
