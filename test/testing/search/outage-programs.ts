/** Small programs that notice the long outage, and the options with which a test has one. */
import { simulate } from "../../../testing/index.ts";
import { sized } from "../../support/size.ts";
import { messageOf } from "../failure.ts";

/** From 30 runs on, one outage begins before the first connection. */
export const OPTIONS = { runs: sized(30, 100), servers: sized(1, 3), shrinkFor: 0 };
export const sessionEnd = (zk) =>
  new Promise((resolve) => (zk.over ? resolve() : zk.onState(() => zk.over && resolve())));
export const warningsOf = async (body, options = {}) => (await simulate({ ...OPTIONS, ...options }, body)).warnings;
export const failureWith = (body, options = {}) => messageOf(simulate({ ...OPTIONS, ...options }, body));

/** A service that keeps a session. `onTimeout` runs whenever it has had none for 30 s, and `onSession` in each new one. */
export function service(world, onTimeout, onSession = () => {}) {
  const main = async ({ connect }) => {
    for (;;) {
      const zk = await connect().catch(async () => void (await onTimeout()));
      if (zk === undefined) continue;
      onSession();
      await zk.exists("/").catch(() => {});
      await sessionEnd(zk);
    }
  };
  world.process("app", main, { daemon: true, restartAfter: 100 });
}

/** `declare` gets a function that tells whether the service is late. */
export const watching = (declare) => (world) => {
  let isLate = false;
  service(
    world,
    () => (isLate = true),
    () => (isLate = false),
  );
  declare(world, () => isLate);
};

/** A job that returns what it could do. It stores nothing if it gets no session within 30 s. */
export function job(world) {
  const main = async ({ connect }) => {
    const zk = await connect().catch(() => undefined);
    if (zk === undefined) return "skipped";
    await zk.create("/order").catch((error) => error.code === "NODEEXISTS" || Promise.reject(error));
    await zk.close();
    return "stored";
  };
  return world.process("job", main, { restartAfter: 100 }).done;
}
