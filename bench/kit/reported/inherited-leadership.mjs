// After an outage a latch finds its previous session's node in first place and leads. That node expires, and a second leader is elected.
// Report: https://github.com/apache/curator/issues/1211
import { eventually } from "vivarium/testing";
import { control, deferred, fixed, ignore, retrying, stage } from "./harness.mjs";

/** Checks the latch's place after each change of its predecessor or its connection, until a call fails. */
async function contend(zk, sleep, latch) {
  let changed = deferred();
  zk.onState(() => {
    latch.leads = false;
    changed.resolve();
  });
  for (;;) {
    changed = deferred();
    const children = await retrying(sleep, () => zk.getChildren("/latch"));
    const queue = children.map((child) => `/latch/${child}`).sort();
    let place = queue.indexOf(latch.path);
    if (fixed && place === 0) {
      const stat = await retrying(sleep, () => zk.exists(latch.path));
      if (stat?.ephemeralOwner !== zk.session.id) place = -1;
    }
    latch.leads = place === 0;
    if (place < 0) {
      latch.path = await zk.create("/latch/latch-", null, { mode: "ephemeral_sequential" });
    } else if (place === 0 || (await retrying(sleep, () => zk.exists(queue[place - 1], { watch: changed.resolve })))) {
      await changed.promise;
    }
  }
}

async function test(world) {
  const setup = await world.connect();
  await setup.create("/latch");
  await setup.close();
  const latches = new Map();
  for (const name of ["ann", "bob"]) {
    // A service replaces an expired session. After any other error it exits and is restarted.
    world.process(
      name,
      async ({ connect, sleep }) => {
        const latch = { leads: false, path: null };
        latches.set(name, latch);
        for (;;) {
          await contend(await connect(), sleep, latch).catch(ignore("SESSIONEXPIRED"));
          latch.leads = false;
        }
      },
      { daemon: true, restartAfter: 200 },
    );
  }
  const leaders = () => [...latches.values()].filter((latch) => latch.leads);
  eventually(world, "exactly one service leads", () => leaders().length === 1, 30_000);
  if (control) {
    await world.sleep(500);
    for (const server of world.servers) world.crash(server, 4000);
  }
}

await stage("inherited-leadership", test, { faultPeriod: 10_000 });
