// A broker repeats its election transaction after a lost reply and takes its own success for a defeat, so no broker acts as controller.
// Report: https://github.com/apache/kafka/pull/5101
import { eventually } from "vivarium/testing";
import { control, deferred, fixed, ignore, retrying, stage } from "./harness.mjs";

const text = (data) => (typeof data === "string" ? data : Buffer.from(data ?? []).toString());

async function elect(zk, sleep, id) {
  const { data, stat } = await retrying(sleep, () => zk.getData("/epoch"));
  const claim = () =>
    zk
      .transaction()
      .create("/controller", id, { mode: "ephemeral" })
      .setData("/epoch", `${Number(text(data)) + 1}`, { version: stat.version })
      .commit();
  try {
    await retrying(sleep, claim);
    return true;
  } catch (error) {
    ignore("NODEEXISTS", "BADVERSION")(error);
    if (!fixed) return false;
    const controller = await retrying(sleep, () => zk.exists("/controller"));
    return controller?.ephemeralOwner === zk.session.id;
  }
}

async function test(world) {
  const setup = await world.connect();
  await setup.create("/epoch", "0");
  await setup.create("/assigned-by", "nobody");
  await setup.close();
  if (control) world.loseReply("ann");
  for (const name of ["ann", "bob"]) {
    // A broker whose session expires exits and is restarted.
    world.process(
      name,
      async ({ connect, sleep, run }) => {
        if (control && name === "bob") await sleep(300);
        const zk = await connect();
        const id = `${name}.${run}`;
        for (;;) {
          const changed = deferred();
          if (await retrying(sleep, () => zk.exists("/controller", { watch: changed.resolve }))) await changed.promise;
          else if (await elect(zk, sleep, id)) {
            await sleep(100); // Computes the partition assignment.
            await retrying(sleep, () => zk.setData("/assigned-by", id));
          }
        }
      },
      { daemon: true, restartAfter: 200 },
    );
  }
  eventually(world, "the elected controller assigns the partitions", () => {
    const tree = world.tree("/");
    return tree.has("/controller") && text(tree.get("/controller").data) === text(tree.get("/assigned-by").data);
  });
}

await stage("controller-retry", test);
