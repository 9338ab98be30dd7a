// A service warms up, registers, and does not register again after its session has expired.
import { eventually } from "vivarium/testing";
import { ignore, sessionEnd } from "../../reported/harness.mjs";
import { repeating, SERVICE } from "./common.mjs";

export function registersOnce({ sessionTimeout, warmUp = 0, isFixed }) {
  const service = async ({ connect, sleep }) => {
    await sleep(warmUp);
    do {
      const zk = await connect({ sessionTimeout });
      await register(zk, sleep);
      await sessionEnd(zk);
    } while (isFixed);
    await new Promise(() => {}); // It goes on serving.
  };
  return (world) => {
    world.process("api", service, SERVICE);
    const times = { within: 6 * sessionTimeout + warmUp, staysFor: 1.5 * sessionTimeout };
    eventually(world, "the service is registered", () => world.tree().has("/api"), times);
  };
}

/** Waits until the node of an earlier session is gone. */
async function register(zk, sleep) {
  for (;;) {
    const stat = await repeating(() => zk.exists("/api"));
    if (stat?.ephemeralOwner === zk.session.id) return;
    try {
      await repeating(() => zk.create("/api", null, { mode: "ephemeral" }));
    } catch (error) {
      ignore("NODEEXISTS")(error);
      await sleep(1000);
    }
  }
}
