// Create-or-set forgets its or-set part after it has created the parents, so one of two writers fails.
// Report: https://github.com/apache/curator/issues/1234
import { isZooKeeperError } from "vivarium/client";
import { simulate } from "vivarium/testing";

const mode = process.argv[2];
if (!["buggy", "fixed", "control", "control-fixed"].includes(mode) || process.argv.length > 3) {
  console.error("usage: node upsert-with-parents.mjs buggy|fixed|control|control-fixed");
  process.exit(2);
}
const fixed = mode.endsWith("fixed");
const control = mode.startsWith("control");

/** A rejection handler that swallows these codes. */
const ignore =
  (...codes) =>
  (error) => {
    if (!codes.some((code) => isZooKeeperError(error, code))) throw error;
  };

async function retrying(sleep, action) {
  for (;;) {
    try {
      return await action();
    } catch (error) {
      if (!isZooKeeperError(error, "CONNECTIONLOSS")) throw error;
      await sleep(100);
    }
  }
}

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

const name = "upsert-with-parents";
try {
  await simulate(control ? { name, faults: [], runs: 3 } : { name }, test);
  console.log(`${name} ${mode}: passed`);
  process.exit(0);
} catch (error) {
  const line = String(error?.message ?? error).split("\n")[0];
  console.log(`${name} ${mode}: ${error?.violation ? "violation" : "error"}: ${line}`);
  process.exit(error?.violation ? 1 : 2);
}
