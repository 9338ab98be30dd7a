import type { Mode } from "../mode.ts";
import { mode } from "../mode.ts";
import { naiveLock } from "../naive-lock.ts";
import { withoutWatchRestore } from "../naive-session.ts";
import { isolate, holdOnce } from "../helpers.ts";
import { LIVENESS } from "../../testing/base/violation.ts";

export const lockAfterReconnect: Mode = mode({
  number: 7,
  title: "a lock waiter reconnects and waits forever",
  reported: "kazoo#170",
  whose: "user", // The application must handle it, not the client library.
  breaks: LIVENESS,
  // The waiter relies on one watch, which is lost with the connection.
  naive: (client) => naiveLock(withoutWatchRestore(client)), // Must violate the property in `breaks`.
  careful: ({ recipes }) => recipes.lock, // Must pass the same test.
  async test(world, lock) {
    await (await world.connect()).create("/lock");
    for (const name of ["ann", "bob", "carl"]) {
      world.process(name, (env) => holdOnce(world, env, lock, () => env.sleep(300)));
    }
    await world.sleep(200);
    // The restart is shorter than the session timeout.
    world.crash(world.leader!, 100);
    isolate(world, "bob", 150);
  },
});
