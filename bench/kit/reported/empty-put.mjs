// A put creates an empty node and then sets its data, so a watcher can read an empty value.
// Report: https://github.com/docker/libkv/pull/148
import { control, deferred, fixed, ignore, retrying, stage } from "./harness.mjs";

async function put(zk, sleep, path, value) {
  if (!(await zk.exists(path))) {
    await zk.create(path, fixed ? value : "").catch(ignore("NODEEXISTS"));
    if (control) await sleep(100);
  }
  await zk.setData(path, value);
}

async function getWhenPresent(zk, path) {
  for (;;) {
    const changed = deferred();
    if (await zk.exists(path, { watch: changed.resolve })) break;
    await changed.promise;
  }
  return Buffer.from((await zk.getData(path)).data ?? []).toString();
}

async function test(world) {
  const addresses = { "/db": "10.0.0.1:5432", "/cache": "10.0.0.2:6379", "/queue": "10.0.0.3:5672" };
  world.process(
    "publisher",
    async ({ connect, sleep }) => {
      const zk = await connect();
      for (const [path, address] of Object.entries(addresses)) {
        await sleep(250); // The next service starts.
        await retrying(sleep, () => put(zk, sleep, path, address));
      }
      await zk.close();
    },
    { restartAfter: 200 },
  );
  world.process(
    "consumer",
    async ({ connect, sleep }) => {
      const zk = await connect();
      for (const [path, address] of Object.entries(addresses)) {
        const value = await retrying(sleep, () => getWhenPresent(zk, path));
        if (value !== address)
          world.reportViolation("only published values are read", `${path} was read as "${value}"`);
      }
      await zk.close();
    },
    { restartAfter: 200 },
  );
}

await stage("empty-put", test);
