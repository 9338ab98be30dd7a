// A replica removes a data part whose commit met a connection loss. The commit was applied, so the repeated insert counts as a duplicate.
// Report: https://github.com/ClickHouse/ClickHouse/pull/2939
import { isZooKeeperError } from "vivarium/client";
import { eventually } from "vivarium/testing";
import { control, fixed, retrying, stage } from "./harness.mjs";

/** The node below /blocks keeps a block from being inserted twice. */
async function insert(zk, disk, block, part) {
  disk.add(part);
  try {
    await zk.transaction().create(`/blocks/${block}`).create(`/parts/${part}`, block).commit();
  } catch (error) {
    const isDuplicate = isZooKeeperError(error, "NODEEXISTS");
    if (isDuplicate || !fixed) disk.delete(part);
    if (!isDuplicate) throw error;
  }
}

async function test(world) {
  const setup = await world.connect();
  await setup.transaction().create("/blocks").create("/parts").commit();
  await setup.close();
  const blocks = ["monday", "tuesday", "wednesday", "thursday"];
  const disk = new Set(); // Outlasts restarts.
  if (control) world.loseReply("replica", 2);

  world.process(
    "replica",
    async ({ connect, sleep, run }) => {
      const zk = await connect();
      let parts = 0;
      for (const block of blocks) {
        await sleep(200); // Receives the rows.
        await retrying(sleep, () => insert(zk, disk, block, `part-${run}-${parts++}`));
      }
      await zk.close();
    },
    { restartAfter: 200 },
  );

  eventually(world, "every inserted block has a committed part on disk", () => {
    const tree = world.tree("/parts");
    return blocks.every((block) => [...disk].some((part) => tree.get(`/parts/${part}`)?.data === block));
  });
}

await stage("discarded-part", test);
