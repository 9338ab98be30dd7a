/** A sample test body for the testing kit, which runs with simulated and with real servers. */
import { expect } from "vitest";
import type { World } from "../../testing/index.ts";
import { noOrphans } from "../../testing/index.ts";

/** Ann loses the reply to her first write. Then the leader crashes, and then her process. */
export async function lostReplyAndCrashes(world: World): Promise<void> {
  noOrphans(world, "/members");
  for (const server of world.servers) {
    world.arm({ client: "ann", nth: 1, write: "committed" }, { kind: "cut", from: "ann", to: server, how: "reset" });
  }
  const heard: unknown[] = [];
  const ann = world.process("ann", async ({ connect, run, sleep }) => {
    const zk = await connect({ sessionTimeout: 2000 });
    if (run === 1) {
      await zk.create("/members").catch((error: unknown) => heard.push(error));
      heard.push(await zk.exists("/members"));
    }
    await zk.create("/members/ann", null, { mode: "ephemeral_sequential" });
    if (run === 1) await sleep(60_000);
    await zk.close();
  });
  await world.until(() => world.tree("/members").size === 2);
  world.crash(world.leader!, 100);
  ann.crash(200);
  await ann.done;
  expect(heard).toEqual([expect.objectContaining({ code: "CONNECTIONLOSS" }), expect.objectContaining({ version: 0 })]);
}
