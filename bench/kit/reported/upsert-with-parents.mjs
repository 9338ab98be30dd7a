// Create-or-set forgets its or-set part after it has created the parents, so one of two writers fails.
// Report: https://github.com/apache/curator/issues/1234
import { isZooKeeperError } from "vivarium/client";
import { control, fixed, ignore, retrying, stage } from "./harness.mjs";

async function upsert(zk, sleep, path, value) {
  try {
    await zk.create(path, value);
  } catch (error) {
    if (isZooKeeperError(error, "NODEEXISTS")) return zk.setData(path, value);
    if (!isZooKeeperError(error, "NONODE")) throw error;
    for (let end = path.indexOf("/", 1); end > 0; end = path.indexOf("/", end + 1)) {
      await zk.create(path.slice(0, end)).catch(ignore("NODEEXISTS"));
    }
    if (control) await sleep(500);
    try {
      await zk.create(path, value);
    } catch (again) {
      if (!fixed || !isZooKeeperError(again, "NODEEXISTS")) throw again;
      await zk.setData(path, value);
    }
  }
}

async function test(world) {
  for (const name of ["ann", "bob"]) {
    world.process(
      name,
      async ({ connect, sleep, random }) => {
        const zk = await connect();
        for (const collection of ["books", "films", "songs"]) {
          await sleep(100 + Math.floor(random() * 200)); // Indexes its shard.
          try {
            await retrying(sleep, () => upsert(zk, sleep, `/collections/${collection}/last-indexed-by`, name));
          } catch (error) {
            if (isZooKeeperError(error, "SESSIONEXPIRED")) throw error;
            world.reportViolation("an upsert succeeds while the session lives", error.message);
          }
        }
        await zk.close();
      },
      { restartAfter: 200 },
    );
  }
}

await stage("upsert-with-parents", test);
