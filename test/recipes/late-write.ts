/** Makes a write of the test's client arrive at a simulated Apache leader after the client has moved on. */
import { Sessions } from "../../recipes/index.ts";
import { simulate } from "../../testing/index.ts";

export const SESSION = 3000;
const STALL = 3000;

/**
 * `stall(method)` holds up the next such call of `zk` at its follower. `arrival()` resolves some time after the leader
 * has got it, with the changes to the tree since the call of `arrival`.
 */
export function withLateWrite(body, options = {}) {
  const config = { maxSessionTimeout: SESSION };
  return simulate({ runs: 1, faults: [], faultPeriod: 30_000, target: "apache", config }, async (world) => {
    await world.settle();
    const { leader } = world;
    const [follower, healthy] = world.servers.filter((server) => server !== leader);
    const other = await world.connect({ hosts: leader, sessionTimeout: SESSION });
    const zk = await world.connect({ hosts: follower, sessionTimeout: SESSION, reconnectDelayMax: 20, ...options });
    const sessions = new Sessions(() => zk);
    let arrivesAt;
    const strike = async () => {
      arrivesAt = world.now + STALL;
      world.strike({ kind: "block", from: follower, to: leader, lasts: STALL });
      await world.sleep(20);
      world.cut("test", follower);
      // The client's next handshake waits behind the write.
      await world.sleep(300);
      await zk.updateServerList(healthy);
    };
    const stall = (method) =>
      new Promise((resolve) => {
        zk[method] = (...args) => {
          delete zk[method];
          resolve(strike());
          return zk[method](...args);
        };
      });
    const arrival = async () => {
      if (!(world.now < arrivesAt)) throw new Error("no write is waiting");
      const changes = [];
      await other.sync("/");
      await other.addWatch("/", "persistentRecursive", ({ type }) => changes.push(type));
      await world.sleep(arrivesAt - world.now + SESSION);
      await other.removeAllWatches("/");
      if (zk.over) throw new Error("the session has ended");
      return changes.filter((type) => type.startsWith("node"));
    };
    await other.create("/app");
    await body({ world, zk, sessions, other, stall, arrival });
    await Promise.all([sessions.close(), zk.close(), other.close()]);
  });
}
