import { always } from "../../testing/index.ts";
import type { Mode } from "../mode.ts";
import { mode } from "../mode.ts";
import { isolate, SESSION } from "../helpers.ts";
import { EXPIRY_IS_REPORTED } from "../properties.ts";
import { withoutExpiryReport } from "../naive-session.ts";

export const unreportedExpiry: Mode = mode({
  number: 12,
  title: "a partitioned client is not told that its session expired",
  reported: "node-zookeeper-client#20, kazoo#89",
  whose: "client", // The client library must handle it.
  breaks: EXPIRY_IS_REPORTED,
  naive: withoutExpiryReport, // Must violate the property in `breaks`.
  careful: (client) => client, // Must pass the same test.
  async test(world, client) {
    let isReported = false;
    const ann = world.process("ann", (env) => {
      const onState = (state: string): void => void (isReported ||= state === "lost");
      return client.connect(env, { hosts: world.connectString, sessionTimeout: SESSION, onState });
    });
    await ann.done;
    isolate(world, "ann", 3 * SESSION);
    const until = world.now + 2 * SESSION;
    always(world, EXPIRY_IS_REPORTED, () => isReported || world.now < until);
    await world.sleep(2 * SESSION + 100);
  },
});
