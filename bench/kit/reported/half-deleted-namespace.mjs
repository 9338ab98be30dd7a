// A namespace is deleted node by node. After an interruption the next attempt finds the first node gone, and leaves the others forever.
// Report: https://github.com/apache/pulsar/issues/15448
import { noOrphans } from "vivarium/testing";
import { control, fixed, ignore, retrying, stage } from "./harness.mjs";

const ROOTS = ["/namespaces", "/policies", "/bundles"];
const NAMESPACES = ["billing", "orders", "search"];
const nodesOf = (namespace) => ROOTS.map((root) => `${root}/${namespace}`);

async function deleteNamespace(zk, namespace) {
  if (!(await zk.exists(`/namespaces/${namespace}`))) return;
  if (fixed) {
    const deletes = nodesOf(namespace).reduce((transaction, path) => transaction.delete(path), zk.transaction());
    await deletes.commit().catch(ignore("NONODE"));
  } else {
    for (const path of nodesOf(namespace)) await zk.delete(path).catch(ignore("NONODE"));
  }
}

async function test(world) {
  const setup = await world.connect();
  await Promise.all([...ROOTS, ...NAMESPACES.flatMap(nodesOf)].map((path) => setup.create(path)));
  await setup.close();
  if (control) world.loseReply("admin");

  world.process(
    "admin",
    async ({ connect, sleep }) => {
      const zk = await connect();
      for (const namespace of NAMESPACES) {
        await sleep(250); // Unloads its topics.
        await retrying(sleep, () => deleteNamespace(zk, namespace));
      }
      await zk.close();
    },
    { restartAfter: 200 },
  );

  for (const root of ROOTS) noOrphans(world, root);
}

await stage("half-deleted-namespace", test);
