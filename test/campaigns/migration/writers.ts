/**
 * Sessions that only overwrite old nodes. A new node would prove to a joining member that the leader has its history up to
 * there, and leave it little to keep.
 */
import assert from "node:assert/strict";
import { setTimeout as pause } from "node:timers/promises";
import { connect, isZooKeeperError } from "../../../net/connect.ts";
import type { Member } from "../../interop/support/ensemble.ts";
import { until } from "../../support/until.ts";

const PAUSE_MS = 20;

/** Counts in the data of its node. Each write follows a read, which must show every acknowledged one. */
export async function startWriter(hosts: string, path: string) {
  const zk = await connect(hosts, { sessionTimeout: 40_000 });
  const stopping = new AbortController();
  let acknowledged = 0;
  let failure: unknown;

  async function readCount(client: typeof zk) {
    const least = acknowledged;
    await client.sync(path);
    const { data, stat } = await client.getData(path);
    const count = Number(Buffer.from(data).toString());
    assert.ok(count >= least, `${path} has ${count} of ${least} acknowledged writes`);
    return { count, version: stat.version };
  }

  async function write() {
    const { count, version } = await readCount(zk);
    await zk.setData(path, String(count + 1), { version });
    acknowledged = count + 1;
  }

  async function keepWriting() {
    while (!stopping.signal.aborted) {
      await write().catch((error) => {
        // A write whose reply was lost may be applied late. The end of the session is a failure.
        if (!isZooKeeperError(error, "CONNECTIONLOSS") && !isZooKeeperError(error, "BADVERSION")) failure ??= error;
      });
      await pause(PAUSE_MS);
    }
  }
  const writing = keepWriting();

  return {
    /** Waits for a further write, and reads from each member. Returns the number of writes so far. */
    async verify(members: readonly Member[]) {
      const before = acknowledged;
      await until(`${path} is written`, () => failure !== undefined || acknowledged > before, 60_000);
      assert.ifError(failure);
      for (const { clientPort } of members) {
        const direct = await connect(`127.0.0.1:${clientPort}`);
        await readCount(direct);
        await direct.close();
      }
      return acknowledged;
    },
    async stop() {
      stopping.abort();
      await zk.close();
      await writing;
    },
  };
}
