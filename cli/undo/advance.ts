/** No request sets a sequence counter or a version, so an import advances them by ordinary writes, from their live values. */
import { isZooKeeperError } from "../../core/client/errors.ts";
import type { WriteOperation } from "../../core/client/index.ts";
import type { Session } from "./live.ts";
import { ATTEMPTS, BATCH_BYTES, BATCH_NODES, inWindow, readCounter, versionsBetween } from "./live.ts";
import type { Import } from "./outcome.ts";
import { attemptEach } from "./outcome.ts";
import { childPath } from "./paths.ts";

/** Created and deleted in one txn, to advance the counter of its parent. */
const SCRATCH = "vivarium-import-counter";

/** The plan no longer applies to the paths in `taken`. */
export async function advanceAll(run: Import, kind: "counter" | "version", taken: ReadonlySet<string>): Promise<void> {
  const { plan, outcome } = run;
  const failed = new Set(outcome.failed.map(({ path }) => path));
  const all = plan.of(`${kind} advance`).filter(({ path }) => !taken.has(path));
  // A counter with many batches fills the window by itself.
  const turns = Map.groupBy(all, ({ path, wanted, next }) => kind === "counter" && wanted - next > BATCH_NODES && path);
  for (const turn of turns.values())
    await attemptEach(run, kind, turn, async ({ path, wanted, next }) => {
      try {
        if (kind === "counter") await advanceCounter(run, path, wanted);
        else await advanceVersion(run, path, wanted, next);
        outcome.advanced[`${kind}s`]++;
      } catch (error) {
        if (!isZooKeeperError(error, "NONODE")) throw error;
        if (!failed.has(path)) outcome.overtaken.add(path);
      }
    });
}

async function advanceCounter({ zk, signal }: Session, path: string, wanted: number): Promise<void> {
  const scratch = childPath(path, SCRATCH);
  const step = [{ type: "create", path: scratch } as const, { type: "delete", path: scratch } as const];
  await withBatchSize(2 * scratch.length, async (most) => {
    const steps = wanted - (await readCounter({ zk, signal }, path));
    function* sizes(): Generator<number> {
      for (let left = steps; left > 0; left -= most) yield Math.min(left, most);
    }
    await inWindow(sizes(), (size) => zk.multi(Array.from({ length: size }, () => step).flat(), { signal }));
  });
}

/**
 * Writes the live data again, on condition of its version. A batch waits for the one before it: if that one failed,
 * the writes of a client could lead to just the version that the next one expects.
 */
async function advanceVersion({ zk, signal }: Session, path: string, wanted: number, planned: number): Promise<void> {
  // Unlike a version, this count does not wrap.
  let reached = planned;
  await withBatchSize(path.length, async (most) => {
    for (let conflicts = 1; ; conflicts++) {
      const { data, stat } = await zk.getData(path, { signal });
      reached += versionsBetween(reached, stat.version);
      try {
        while (reached < wanted) {
          const version = reached | 0;
          // Only the reply shows whether the leader has skipped -1, so a batch ends there.
          const untilSkip = version < -1 ? -1 - version : Infinity;
          const length = Math.min(most, wanted - reached, untilSkip);
          const results = await zk.multi(rewrites(path, data, version, length), { signal });
          for (const result of results)
            if (result.type === "setData") reached += versionsBetween(reached, result.stat.version);
          conflicts = 0;
        }
        return;
      } catch (error) {
        if (!isZooKeeperError(error, "BADVERSION") || conflicts === ATTEMPTS) throw error;
      }
    }
  });
}

/** A txn of `length` writes that leave `data` in the node, if it has `version`. */
function rewrites(path: string, data: Uint8Array | null, version: number, length: number): WriteOperation[] {
  // Clients see only the last write of a txn, so large data need not be logged for each step.
  const interim = (data?.length ?? 0) * length > BATCH_BYTES ? null : data;
  const writes = Array.from({ length }, (_, i) => ({
    type: "setData" as const,
    path,
    data: i === length - 1 ? data : interim,
    version: (version + i) | 0,
  }));
  // -1 is no condition, but the version that follows it is one.
  return version === -1 ? [...writes, { type: "check", path, version: length - 1 }] : writes;
}

/** Repeats `act` with smaller batches while the client refuses them as longer than jute.maxbuffer. */
async function withBatchSize(stepBytes: number, act: (most: number) => Promise<void>): Promise<void> {
  for (let most = Math.min(BATCH_NODES, Math.ceil(BATCH_BYTES / stepBytes)); ; most >>= 1) {
    try {
      return await act(most);
    } catch (error) {
      if (!isZooKeeperError(error, "BADARGUMENTS") || most === 1) throw error;
    }
  }
}
