// A service uses up its attempts to reconnect during a long outage, and then runs on without ever announcing itself again.
// Report: https://github.com/apache/druid/issues/8332
import { isZooKeeperError } from "vivarium/client";
import { eventually } from "vivarium/testing";
import { control, fixed, ignore, retrying, sessionEnd, stage } from "./harness.mjs";

const ATTEMPTS = 3;

/** Resolves with a new client, or with null after the last attempt. */
async function reconnect({ connect, sleep, log }) {
  for (let attempt = 0; fixed || attempt < ATTEMPTS; attempt++) {
    await sleep(Math.min(100 * 2 ** attempt, 1000));
    try {
      return await connect({ connectTimeout: 1000 });
    } catch (error) {
      if (!isZooKeeperError(error)) throw error;
      log(`could not reconnect: ${error.message}`);
    }
  }
  return null;
}

async function test(world) {
  const setup = await world.connect();
  await setup.create("/announcements");
  await setup.close();
  const services = ["ann", "bob"];
  const announcements = new Map(); // The path of each service's node, while it has a session.
  for (const name of services) {
    world.process(
      name,
      async (environment) => {
        const { connect, sleep } = environment;
        announcements.delete(name);
        for (let zk = await connect(); zk; zk = await reconnect(environment)) {
          const path = `/announcements/${name}-${zk.session.id}`;
          announcements.set(name, path);
          await retrying(sleep, () =>
            zk.create(path, null, { mode: "ephemeral" }).catch(ignore("NODEEXISTS", "SESSIONEXPIRED")),
          );
          await sessionEnd(zk);
          announcements.delete(name);
        }
        for (;;) await sleep(1000); // Its other work keeps the process alive.
      },
      { daemon: true, restartAfter: 200 },
    );
  }
  const isAnnounced = (name) => world.tree("/announcements").has(announcements.get(name));
  eventually(world, "every running service is announced", () => services.every(isAnnounced), 30_000);
  if (control) {
    await world.sleep(500);
    world.partition([services, world.servers], 8000);
  }
}

await stage("reconnect-gives-up", test, { faultPeriod: 10_000 });
