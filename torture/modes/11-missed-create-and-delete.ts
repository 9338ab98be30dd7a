import type { Adapter } from "../adapter.ts";
import type { Session } from "../session.ts";
import type { Mode } from "../mode.ts";
import { mode } from "../mode.ts";
import { anyServer, isolate } from "../helpers.ts";
import { LIVENESS } from "../../testing/base/violation.ts";
import { readAndWatch } from "../naive-lock.ts";

interface Waiting {
  readonly client: Adapter;
  /** Resolves when the node has been created, even if it is deleted again. */
  readonly wait: (zk: Session, parent: string, name: string) => Promise<void>;
}

export const missedCreateAndDelete: Mode = mode({
  number: 11,
  title: "a node is created and deleted while its watcher is disconnected",
  reported: "ZooKeeper's documentation, Gotchas",
  whose: "user", // The application must handle it, not the client library.
  breaks: LIVENESS,
  naive: (client): Waiting => ({ client, wait: untilItExists }), // Must violate the property in `breaks`.
  careful: (client): Waiting => ({ client, wait: untilChildrenChange }), // Must pass the same test.
  async test(world, { client, wait }) {
    const zk = await world.connect();
    await zk.create("/signals");
    const ann = world.process("ann", async (env) => {
      const session = await client.connect(env, anyServer(world));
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
  const { result, fired } = await readAndWatch((watch) => zk.exists(`${parent}/${name}`, watch));
  if (result === undefined) await fired;
}

/** A child watch on the parent fires after the reconnect, even if the child has been deleted again. */
async function untilChildrenChange(zk: Session, parent: string, name: string): Promise<void> {
  const { result, fired } = await readAndWatch((watch) => zk.children(parent, watch));
  if (!result.includes(name)) await fired;
}
