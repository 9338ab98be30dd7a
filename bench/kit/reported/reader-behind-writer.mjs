// A reader of a shared lock also waits for writers that queued after it, and those wait for the reader.
// Report: https://github.com/python-zk/kazoo/issues/649
import { control, deferred, fixed, stage } from "./harness.mjs";

async function acquire(zk, sleep, kind) {
  const mine = await zk.create(`/lock/${kind}-`, null, { mode: "ephemeral_sequential" });
  if (control && kind === "read") await sleep(700);
  for (;;) {
    const children = (await zk.getChildren("/lock")).sort((a, b) => a.slice(-10) - b.slice(-10));
    const queue = children.map((child) => `/lock/${child}`);
    const place = queue.indexOf(mine);
    if (place < 0) throw new Error("the lock node is gone");
    const earlier = queue.slice(0, place);
    const isWriter = (path) => path.startsWith("/lock/write-");
    const blocker = kind === "write" ? earlier.at(-1) : (fixed ? earlier : queue).findLast(isWriter);
    if (!blocker) return mine;
    const changed = deferred();
    if (await zk.exists(blocker, { watch: changed.resolve })) await changed.promise;
  }
}

async function test(world) {
  const setup = await world.connect();
  await setup.create("/lock");
  await setup.close();
  for (const [name, kind] of Object.entries({ ann: "write", bob: "write", cat: "read" })) {
    // After a connection error the worker exits and is restarted, and its session takes its lock node with it.
    world.process(
      name,
      async ({ connect, sleep, random }) => {
        const zk = await connect();
        for (let request = 0; request < 4; request++) {
          await sleep(Math.floor(random() * 600)); // Waits for the next request.
          const mine = await acquire(zk, sleep, kind);
          await sleep(30); // Reads or changes the configuration.
          await zk.delete(mine);
        }
        await zk.close();
      },
      { restartAfter: 200 },
    );
  }
  // The requirement is the kit's own: every worker finishes its requests.
}

await stage("reader-behind-writer", test);
