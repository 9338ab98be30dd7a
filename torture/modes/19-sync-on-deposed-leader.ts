import type { Adapter } from "../adapter.ts";
import type { Session } from "../session.ts";
import type { Mode } from "../mode.ts";
import { mode } from "../mode.ts";
import { retrying } from "../naive-lock.ts";
import { addressesOf, SESSION } from "../helpers.ts";
import { READ_IS_CURRENT } from "../properties.ts";

interface Reading {
  readonly client: Adapter;
  /** Reads a value that is current at some time after the call. */
  readonly read: (zk: Session, path: string) => Promise<string>;
}

export const syncOnDeposedLeader: Mode = mode({
  number: 19,
  title: "sync succeeds on a deposed leader, and the read is stale",
  reported: "ZOOKEEPER-1675, jepsen#399",
  whose: "user", // The application must handle it, not the client library.
  breaks: READ_IS_CURRENT,
  naive: (client): Reading => ({ client, read: afterSync }), // Must violate `breaks` on Apache's servers.
  careful: (client): Reading => ({ client, read: afterWrite }), // Must pass the same test.
  async test(world, { client, read }) {
    const old = world.leader!;
    const others = world.servers.filter((server) => server !== old);
    const zk = await world.connect({ hosts: addressesOf(others) });
    await zk.create("/news", "old");
    await zk.create("/barrier");
    let isWritten = false;
    const ann = world.process("ann", async (env) => {
      const session = await client.connect(env, { hosts: addressesOf([old]), sessionTimeout: 2 * SESSION });
      // Only the followers see their connections close, so the old leader keeps leading until it times out.
      world.partition(
        [
          ["ann", old],
          ["test", ...others],
        ],
        0.6 * SESSION,
      );
      for (const other of others) world.strike({ kind: "cut", from: other, to: old, how: "half" });
      while (!isWritten) await env.sleep(5);
      const data = await read(session, "/news");
      if (data !== "new") world.reportViolation(READ_IS_CURRENT, `"new" was committed, then ann read "${data}"`);
      await session.close();
    });
    await world.until(() => world.leader !== old);
    await retrying(() => zk.setData("/news", "new"));
    isWritten = true;
    await ann.done;
  },
});

async function afterSync(zk: Session, path: string): Promise<string> {
  await retrying(async () => zk.sync?.(path));
  return (await retrying(() => zk.get(path))).data;
}

/** Unlike Apache's `sync`, a write needs a quorum, so a deposed leader cannot complete it. */
async function afterWrite(zk: Session, path: string): Promise<string> {
  await retrying(() => zk.set("/barrier", ""));
  return (await retrying(() => zk.get(path))).data;
}
