/**
 * A call on a stalled volume holds one of libuv's few threads, which the transaction log needs too. So all calls that
 * only look at a server's directory take turns, and together hold one thread at most.
 */
const lastCalls = new Map<string, Promise<unknown>>();

/** `root` is a dataDir or a dataLogDir. `call` must not wait for another turn. */
export async function inTurn<T>(root: string, call: () => Promise<T>): Promise<T> {
  const result = (lastCalls.get(root) ?? Promise.resolve()).then(call, call);
  lastCalls.set(root, result);
  try {
    return await result;
  } finally {
    if (lastCalls.get(root) === result) lastCalls.delete(root);
  }
}
