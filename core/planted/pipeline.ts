/** The bodies of the planted bugs of core/pipeline. */
import type { Zxid } from "../base/zxid.ts";
import { nextZxid, ZXID_ZERO } from "../base/zxid.ts";
import type { Bugs } from "../mutants.ts";
import type { readAccessOf } from "../pipeline/read-access.ts";
import type { Request } from "../pipeline/request.ts";
import type { ServerState } from "../pipeline/state.ts";
import { WriteAccess } from "../pipeline/write-access.ts";
import { Code } from "../protocol/codes.ts";
import type { Acl } from "../protocol/data.ts";
import { OpCode } from "../protocol/op-codes.ts";
import type { Txn } from "../protocol/txns.ts";
import type { TreeListener } from "../tree/data-tree.ts";
import { catchUp } from "../watch/catch-up.ts";

/** Acts before the txn is applied correctly. */
export type BeforeApply = (request: Request, txn: Txn) => void;

export function plantedApply({ tree, watches, bugs }: ServerState, listener: TreeListener): BeforeApply | undefined {
  if (!bugs.failedMultiHalfApplied && !bugs.aclChangeFires) return undefined;
  return ({ session, xid, zxid, time }, txn) => {
    if (txn.type === OpCode.multi && bugs.failedMultiHalfApplied) {
      const failed = txn.txns.findIndex(({ type }) => type === OpCode.error);
      const { type } = txn;
      const half = { type, txns: txn.txns.slice(0, failed) };
      if (failed > 0) tree.apply({ clientId: session, cxid: xid, zxid, time, type }, half, listener);
    }
    if (txn.type === OpCode.setACL && bugs.aclChangeFires)
      watches.onDataChanged(txn.path, zxid, tree.aclId(tree.find(txn.path)));
  };
}

export function plantedWriteAccess(state: ServerState): WriteAccess | undefined {
  const { bugs } = state;
  return bugs.ownerNotChecked || bugs.sessionNotChecked || bugs.aclNotChecked ? new UncheckedAccess(state) : undefined;
}

/** Runs each check for its side effects, and overrules the result. */
class UncheckedAccess extends WriteAccess {
  readonly #bugs: Bugs;

  constructor(state: ServerState) {
    super(state);
    this.#bugs = state.bugs;
  }

  override checkSession(global: boolean): number {
    const code = super.checkSession(global);
    if (code === Code.SESSIONMOVED && this.#bugs.ownerNotChecked) return Code.OK;
    return this.#bugs.sessionNotChecked ? Code.OK : code;
  }

  override allows(acl: readonly Acl[], perm: number): boolean {
    return super.allows(acl, perm) || this.#bugs.aclNotChecked;
  }
}

export function plantedReadAccess({ bugs }: ServerState): typeof readAccessOf | undefined {
  return bugs.multiReadNotChecked ? () => () => true : undefined;
}

export function plantedReplyZxid({ tree, bugs }: ServerState): (() => Zxid) | undefined {
  if (bugs.readsWithoutZxid) return () => ZXID_ZERO;
  return bugs.readsClaimMore ? () => nextZxid(tree.lastProcessedZxid) : undefined;
}

/** Restores watches as if the client had seen every change. */
export function plantedCatchUp({ tree, bugs }: ServerState): typeof catchUp | undefined {
  if (!bugs.missedChangesUntold) return undefined;
  return (watches, watcher, request, ...rest) =>
    catchUp(watches, watcher, { ...request, relativeZxid: tree.lastProcessedZxid }, ...rest);
}

/** For `growthIgnoresPending`. */
export function appliedLength(tree: ServerState["tree"], path: string): number {
  const node = tree.find(path);
  return node < 0 ? 0 : tree.dataLength(node);
}
