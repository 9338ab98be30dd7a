/** A client whose server loses its quorum just as the reply to a write is lost. */
import type { ZooKeeper } from "../../core/client/index.ts";
import { simulate } from "../../testing/index.ts";
import type { World } from "../../testing/index.ts";

const SESSION_TIMEOUT = 20_000;

/** `loseNext`: the next write takes effect but its reply is lost. The quorum returns five seconds later. */
export function withLonelyServer(body: (world: World, zk: ZooKeeper, loseNext: () => void) => unknown): Promise<void> {
  const config = { readOnlyModeEnabled: true, maxSessionTimeout: SESSION_TIMEOUT };
  return simulate({ runs: 1, faults: [], faultPeriod: 10_000, config }, async (world) => {
    const zk = await world.connect({ readOnly: true, hosts: "server1:2181", sessionTimeout: SESSION_TIMEOUT });
    const groups = [["server1", "test"], world.servers.filter((name) => name !== "server1")];
    await body(world, zk, () => {
      const committed = { client: "test", nth: 1, write: "committed" } as const;
      world.arm(committed, { kind: "partition", groups, oneWay: false, lasts: 5000 });
      world.arm(committed, { kind: "cut", from: "test", to: "server1", how: "reset" });
    });
  });
}
