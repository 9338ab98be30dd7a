import type { Lock } from "./lock.ts";
import { requireFunction } from "../base/require.ts";
import { LostError } from "./session-lease.ts";

/** Calls `work` while holding a lock. Rejects with a `LostError` if the lock was lost before `work` returned. */
export async function runWith<T>(acquire: () => Promise<Lock>, work: (lock: Lock) => T | Promise<T>): Promise<T> {
  requireFunction("run", work);
  const lock = await acquire();
  try {
    const result = await work(lock);
    if (!lock.held) lock.signal.throwIfAborted();
    return result;
  } catch (error) {
    revokeAfterFailure(lock);
    throw error;
  } finally {
    await lock.release();
  }
}

/** Stops what a failed function has left running, such as the other branches of a `Promise.all`. */
export function revokeAfterFailure(lock: Lock): void {
  lock.revoke(new LostError(lock.path, "the function that held it has failed"));
}
