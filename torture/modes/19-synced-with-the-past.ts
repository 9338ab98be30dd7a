import type { Adapter, Session } from "../adapter.ts";
import type { Mode } from "../mode.ts";
import { mode } from "../mode.ts";
import { again } from "../naive-lock.ts";
import { addressesOf, SESSION } from "../scenery.ts";

interface Reading {
  readonly client: Adapter;
  /** Reads a value that is current at some time after the call. */
  readonly read: (zk: Session, path: string) => Promise<string>;
}

export const syncedWithThePast: Mode = mode({
  number: 19,
  title: "sync succeeds on a deposed leader, and the read is stale",
  reported: "ZOOKEEPER-1675, jepsen#399",
  whose: "user",
  breaks: "ann reads what was written before",
  naive: (client): Reading => ({ client, read: afterSync }),
  careful: (client): Reading => ({ client, read: afterWrite }),
  async play(world, { client, read }) {
    const old = world.leader!;
    const others = world.servers.filter((server) => server !== old);
    const zk = await world.connect({ hosts: addressesOf(others) });
    await zk.create("/news", "old");
    await zk.create("/barrier");
    let isWritten = false;
    const ann = world.process("ann", async (its) => {
      const session = await client.connect(its, { hosts: addressesOf([old]), sessionTimeout: 2 * SESSION });
      // Its followers lose it, and it is not told: it hears no more than that they are silent.
      world.partition(
        [
          ["ann", old],
          ["test", ...others],
        ],
        0.6 * SESSION,
      );
      for (const other of others) world.strike({ kind: "cut", from: other, to: old, how: "half" });
      while (!isWritten) await its.sleep(5);
      const data = await read(session, "/news");
      if (data !== "new")
        world.reportViolation("ann reads what was written before", `"new" was written, and she reads "${data}"`);
      await session.close();
    });
    await world.until(() => world.leader !== old);
    await again(() => zk.setData("/news", "new"));
    isWritten = true;
    await ann.done;
  },
});

async function afterSync(zk: Session, path: string): Promise<string> {
  await again(async () => zk.sync?.(path));
  return (await again(() => zk.get(path))).data;
}

/** Only what needs a quorum is refused by a leader without one. */
async function afterWrite(zk: Session, path: string): Promise<string> {
  await again(() => zk.set("/barrier", ""));
  return (await again(() => zk.get(path))).data;
}
