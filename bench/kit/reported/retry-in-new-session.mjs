// A retry policy replaces an expired session and repeats a write, although the lock that guarded it went with the old session.
// Report: https://github.com/vespa-engine/vespa/pull/3340
import { eventually } from "vivarium/testing";
import { control, fixed, ignore, retrying, stage, waitForTurn } from "./harness.mjs";

/** A client whose `call` retries after a connection loss and after an expiry. */
async function retryingClient(connect, sleep) {
  const client = {
    zk: await connect(),
    async call(action) {
      for (;;) {
        try {
          return await retrying(sleep, () => action(client.zk));
        } catch (error) {
          ignore("SESSIONEXPIRED")(error);
          await client.zk.close();
          client.zk = await connect();
        }
      }
    },
  };
  return client;
}

/** Adds `host` to the list under the lock. An error ends the process, and its session takes the lock node with it. */
async function suspend(client, host, drain) {
  const mine = await client.zk.create("/lock/lock-", null, { mode: "ephemeral_sequential" });
  await waitForTurn(client.zk, "/lock", mine);
  const { data } = await client.call((zk) => zk.getData("/suspended", { encoding: "utf8" }));
  await drain();
  const hosts = JSON.stringify([...new Set([...JSON.parse(data), host])]);
  await client.call((zk) =>
    fixed
      ? zk.transaction().check(mine, { version: 0 }).setData("/suspended", hosts).commit()
      : zk.setData("/suspended", hosts),
  );
  await client.call((zk) => zk.delete(mine).catch(ignore("NONODE")));
}

async function test(world) {
  const setup = await world.connect();
  await setup.transaction().create("/lock").create("/suspended", "[]").commit();
  await setup.close();
  const acknowledged = new Set();
  if (control) world.arm({ process: "ann", nth: 1, logs: "drains" }, { kind: "pause", host: "ann", lasts: 3000 });
  for (const name of ["ann", "bob"]) {
    world.process(
      name,
      async ({ connect, sleep, random, log }) => {
        const client = await retryingClient(connect, sleep);
        for (const host of [`${name}-1`, `${name}-2`, `${name}-3`]) {
          if (acknowledged.has(host)) continue; // Before a restart.
          await sleep(Math.floor(random() * 300)); // Waits for the next request.
          await suspend(client, host, async () => {
            if (control) log("drains");
            await sleep(150);
          });
          acknowledged.add(host);
        }
        await client.zk.close();
      },
      { restartAfter: 200 },
    );
  }
  eventually(world, "no acknowledged suspension is lost", () => {
    const hosts = JSON.parse(world.tree("/suspended").get("/suspended")?.data ?? "[]");
    return [...acknowledged].every((host) => hosts.includes(host));
  });
}

await stage("retry-in-new-session", test);
