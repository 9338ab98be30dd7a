// A provider notes its new settings before it registers them. After a connection loss the next attempt sees no change, and does nothing.
// Report: https://github.com/apache/dubbo/issues/5930
import { eventually } from "vivarium/testing";
import { control, createOnce, deferred, fixed, ignore, retrying, stage } from "./harness.mjs";

/** Keeps one node below /providers, with the configured weight in its name. */
async function stayExported(zk, sleep, name) {
  let exported;
  let path;
  let exports = 0;

  async function onNotification(watch) {
    const { data: weight } = await zk.getData("/weight", { watch, encoding: "utf8" });
    if (weight === exported) return;
    exported = fixed ? undefined : weight;
    if (path) await zk.delete(path).catch(ignore("NONODE"));
    // No name is used twice, so a late delete cannot remove a later node.
    path = `/providers/${name}-${zk.session.id}-${++exports}-weight=${weight}`;
    await createOnce(zk, sleep, path, "ephemeral");
    exported = weight;
  }

  for (;;) {
    const changed = deferred();
    await retrying(sleep, () => onNotification(changed.resolve));
    await changed.promise;
  }
}

async function test(world) {
  const setup = await world.connect();
  await setup.transaction().create("/providers").create("/weight", "100").commit();
  await setup.close();
  const providers = ["ann", "bob"];
  if (control) world.loseReply("ann", 4);

  for (const name of providers) {
    // A provider whose session expires exits and is restarted.
    world.process(name, async ({ connect, sleep }) => await stayExported(await connect(), sleep, name), {
      daemon: true,
      restartAfter: 200,
    });
  }

  world.process(
    "operator",
    async ({ connect, sleep }) => {
      const zk = await connect();
      for (const weight of ["50", "200"]) {
        await sleep(700); // Watches the load.
        await retrying(sleep, () => zk.setData("/weight", weight));
      }
      await zk.close();
    },
    { restartAfter: 200 },
  );

  const isCurrent = (name) => {
    const tree = world.tree("/");
    const paths = [...tree.keys()].filter((path) => path.startsWith(`/providers/${name}-`));
    return paths.length === 1 && paths[0].endsWith(`=${tree.get("/weight").data}`);
  };
  eventually(world, "every provider is registered with the current weight", () => providers.every(isCurrent), 30_000);
}

await stage("interrupted-reexport", test);
