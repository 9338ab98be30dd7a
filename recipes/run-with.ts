import type { Lock } from "./lock.ts";

/** Calls `work` while holding a lock. Rejects with a `LostError` if the lock was lost before `work` returned. */
export async function runWith<T>(acquiring: Promise<Lock>, work: (lock: Lock) => T | Promise<T>): Promise<T> {
  const lock = await acquiring;
  try {
    const result = await work(lock);
    if (!lock.held) lock.signal.throwIfAborted();
    return result;
  } finally {
    await lock.release();
  }
}
