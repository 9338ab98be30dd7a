import type { Adapter, Session } from "../adapter.ts";
import type { Mode } from "../mode.ts";
import { mode } from "../mode.ts";
import { again } from "../naive-lock.ts";
import { anyServer, isolate } from "../scenery.ts";

interface Waiting {
  readonly client: Adapter;
  /** Resolves when the node has been created, even if it is deleted again. */
  readonly wait: (zk: Session, parent: string, name: string) => Promise<void>;
}

export const cameAndWent: Mode = mode({
  number: 11,
  title: "a node is created and deleted while its watcher is disconnected",
  reported: "ZooKeeper's documentation, Gotchas",
  whose: "user",
  breaks: "everybody gets done",
  naive: (client): Waiting => ({ client, wait: untilItExists }),
  careful: (client): Waiting => ({ client, wait: untilSomethingChanged }),
  async play(world, { client, wait }) {
    const zk = await world.connect();
    await zk.create("/signals");
    const ann = world.process("ann", async (its) => {
      const session = await client.connect(its, anyServer(world));
      await wait(session, "/signals", "go");
      await session.close();
    });
    await world.sleep(100);
    world.disconnect("ann");
    isolate(world, "ann", 200);
    await zk.create("/signals/go");
    await zk.delete("/signals/go");
    await ann.done;
  },
});

async function untilItExists(zk: Session, parent: string, name: string): Promise<void> {
  let arrived = (): void => {};
  const arrival = new Promise<void>((resolve) => (arrived = resolve));
  if ((await again(() => zk.exists(`${parent}/${name}`, arrived))) === undefined) await arrival;
}

/** The parent remembers that a child has come, also when it is gone. */
async function untilSomethingChanged(zk: Session, parent: string, name: string): Promise<void> {
  let changed = (): void => {};
  const change = new Promise<void>((resolve) => (changed = resolve));
  if (!(await again(() => zk.children(parent, changed))).includes(name)) await change;
}
