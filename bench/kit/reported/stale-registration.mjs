// A provider takes its previous session's ephemeral node for its own registration, and vanishes when that session expires.
// Report: https://github.com/apache/dubbo/pull/5135
import { eventually } from "vivarium/testing";
import { control, deferred, fixed, ignore, retrying, stage } from "./harness.mjs";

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

await stage("stale-registration", test);
