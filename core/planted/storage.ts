/** The bodies of the planted bugs of core/storage. */
import type { Context, FileName } from "../actor.ts";
import type { Zxid } from "../base/zxid.ts";
import { counterOf } from "../base/zxid.ts";
import type { ServerConfig } from "../config.ts";
import type { Bugs } from "../mutants.ts";
import { OpCode } from "../protocol/op-codes.ts";
import type { Txn } from "../protocol/txns.ts";
import type { DiskIo, DiskJob } from "../storage/disk/disk-runner.ts";
import { snapshotFileName } from "../storage/disk/files.ts";

/** Returns the txn that is applied in place of the logged one. */
export type TxnRewrite = (txn: Txn) => Txn;

export function plantedReplay(bugs: Bugs): TxnRewrite | undefined {
  if (!bugs.misreplayMulti && !bugs.closeNotReplayed) return undefined;
  return (txn) => {
    if (txn.type === OpCode.multi && bugs.misreplayMulti)
      return { type: txn.type, txns: txn.txns.filter((sub) => sub.type !== OpCode.error) };
    return bugs.closeNotReplayed ? withoutClose(txn) : txn;
  };
}

/** For the logged txns that are applied between two roles. */
export function plantedFastForward(bugs: Bugs): TxnRewrite | undefined {
  return bugs.closeLostInFailover ? withoutClose : undefined;
}

function withoutClose(txn: Txn): Txn {
  return txn.type === OpCode.closeSession ? { type: OpCode.error, err: 0 } : txn;
}

export type BeforeEpochWrite = (io: DiskIo, temporary: FileName) => DiskJob;

/** Reports the first epoch of `queue` as durable before it is written. */
export function plantedEpochWrite(
  bugs: Bugs,
  queue: { file: FileName; epoch: number; done: (cx: Context, isDurable: boolean) => void }[],
  publish: (cx: Context, file: FileName, epoch: number) => void,
): BeforeEpochWrite | undefined {
  if (!bugs.epochInMemoryFirst) return undefined;
  return function* (io, temporary) {
    yield* io.remove([temporary]);
    const { file, epoch, done } = queue[0]!;
    queue[0] = { file, epoch, done: () => {} };
    publish(io.cx, file, epoch);
    done(io.cx, true);
  };
}

/** Names a snapshot after the last zxid at its end, and not at its start. */
export function plantedSnapshotName(
  bugs: Bugs,
  snapshot: { zxid: Zxid; file: FileName },
  compression: ServerConfig["snapshotCompression"],
): ((last: Zxid) => void) | undefined {
  if (!bugs.snapshotNamedTooLate) return undefined;
  return (last) => {
    if (counterOf(last) <= 0) return;
    snapshot.zxid = last;
    snapshot.file = snapshotFileName(last, compression);
  };
}
