import type { Lock } from "./lock.ts";
import { requireFunction } from "../base/require.ts";

/** Calls `work` while holding a lock. Rejects with a `LostError` if the lock was lost before `work` returned. */
export async function runWith<T>(acquire: () => Promise<Lock>, work: (lock: Lock) => T | Promise<T>): Promise<T> {
  requireFunction("run", work);
  const lock = await acquire();
  try {
    const result = await work(lock);
    if (!lock.held) lock.signal.throwIfAborted();
    return result;
  } finally {
    await lock.release();
  }
}
