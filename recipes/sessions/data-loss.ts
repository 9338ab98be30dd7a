/**
 * Lets `Sessions` connect to an ensemble that has lost data, and will never reach the zxid of the previous session.
 *
 * Such a server closes the connection in the handshake, but so does one that lags or has no quorum. So refusals only make
 * the client connect without the zxid. `Sessions` keeps the zxid until a quorum has answered that client.
 */
import type { AbortSignalLike } from "../../core/client/aborting.ts";
import { isZooKeeperError } from "../../core/client/index.ts";
import type { ZooKeeper } from "../../core/client/index.ts";
import type { Attempts } from "../../core/client/opener.ts";
import { warnOnce } from "../../core/client/options.ts";
import { retry } from "../base/retry.ts";

/** How long servers may refuse the zxid, in milliseconds. It is the default of `connectTimeout`. */
const REFUSED_MAX = 30_000;

/** Returns a function to call after each failed round of servers. It tells whether the refusals have lasted too long. */
export function refusalsOf(attempts: Attempts): () => boolean {
  let refusals = 0;
  let refusedSince = Infinity;
  return () => {
    const now = performance.now();
    refusedSince = attempts.refusedHandshakes > refusals ? Math.min(refusedSince, now) : Infinity;
    refusals = attempts.refusedHandshakes;
    return now - refusedSince >= REFUSED_MAX;
  };
}

/** Whether a client that has connected without `zxid` now reads all that is committed. If not, it is closed. */
export async function catchUp(zk: ZooKeeper, zxid: number, signal: AbortSignalLike): Promise<boolean> {
  if (zk.state === "connectedReadOnly") return zk.close().then(() => false);
  try {
    // Unlike a `sync` or a local session, a transaction needs a quorum, even if it fails.
    await retry(() => zk.multi([{ type: "check", path: "/" }], { signal }));
  } catch (error) {
    if (!isZooKeeperError(error, "NONODE", "NOAUTH")) {
      await zk.close();
      if (isZooKeeperError(error, "SESSIONEXPIRED")) return false;
      throw error;
    }
  }
  if (zk.lastZxidSeen < zxid)
    warnOnce("The ensemble lacks writes that an earlier session saw, as after a restore. Sessions starts afresh.");
  return true;
}
