// A provider takes its previous session's ephemeral node for its own registration, and vanishes when that session expires.
// Report: https://github.com/apache/dubbo/pull/5135
import { isZooKeeperError } from "vivarium/client";
import { eventually, simulate } from "vivarium/testing";

const mode = process.argv[2];
if (!["buggy", "fixed", "control", "control-fixed"].includes(mode) || process.argv.length > 3) {
  console.error("usage: node stale-registration.mjs buggy|fixed|control|control-fixed");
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

function deferred() {
  let resolve;
  return { promise: new Promise((then) => (resolve = then)), resolve };
}

async function stayRegistered(zk, sleep, path) {
  const register = () =>
    retrying(sleep, () => zk.create(path, null, { mode: "ephemeral" }).catch(ignore("NODEEXISTS")));
  const ended = new Promise((resolve) => zk.onState(() => zk.over && resolve()));
  await register();
  if (!fixed) return ended;
  while (!zk.over) {
    const changed = deferred();
    if (await retrying(sleep, () => zk.exists(path, { watch: changed.resolve }))) await changed.promise;
    else await register();
  }
}

async function test(world) {
  const setup = await world.connect();
  await setup.create("/providers");
  await setup.close();
  const providers = ["ann", "bob"];
  for (const name of providers) {
    world.process(
      name,
      async ({ connect, sleep }) => {
        for (;;) {
          const zk = await connect();
          await stayRegistered(zk, sleep, `/providers/${name}`).catch(ignore("SESSIONEXPIRED"));
        }
      },
      { daemon: true, restartAfter: 200 },
    );
  }
  const areListed = () => providers.every((name) => world.tree("/providers").has(`/providers/${name}`));
  eventually(world, "every running provider is registered", areListed, { within: 10_000, staysFor: 3000 });
  if (control) {
    await world.sleep(500);
    world.crash("ann", 200);
  }
}

const name = "stale-registration";
try {
  await simulate(control ? { name, faults: [], runs: 3 } : { name }, test);
  console.log(`${name} ${mode}: passed`);
  process.exit(0);
} catch (error) {
  const line = String(error?.message ?? error).split("\n")[0];
  console.log(`${name} ${mode}: ${error?.violation ? "violation" : "error"}: ${line}`);
  process.exit(error?.violation ? 1 : 2);
}
