// A broker repeats its election transaction after a lost reply and takes its own success for a defeat, so no broker acts as controller.
// Report: https://github.com/apache/kafka/pull/5101
import { isZooKeeperError } from "vivarium/client";
import { eventually, simulate } from "vivarium/testing";

const mode = process.argv[2];
if (!["buggy", "fixed", "control", "control-fixed"].includes(mode) || process.argv.length > 3) {
  console.error("usage: node controller-retry.mjs buggy|fixed|control|control-fixed");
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

const name = "controller-retry";
try {
  await simulate(control ? { name, faults: [], runs: 3 } : { name }, test);
  console.log(`${name} ${mode}: passed`);
  process.exit(0);
} catch (error) {
  const line = String(error?.message ?? error).split("\n")[0];
  console.log(`${name} ${mode}: ${error?.violation ? "violation" : "error"}: ${line}`);
  process.exit(error?.violation ? 1 : 2);
}
