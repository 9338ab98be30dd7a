// An example of an adapter for `vivarium torture`: the npm client node-zookeeper-client.
import { promisify } from "node:util";
import zookeeper from "node-zookeeper-client";

const MODES = zookeeper.CreateMode;

/** @type {import("../../torture/index.ts").Adapter} */
export const adapter = {
  name: "node-zookeeper-client",
  recipes: {},
  async connect(_env, { hosts, sessionTimeout, onState }) {
    const client = zookeeper.createClient(hosts, { sessionTimeout, spinDelay: 100 });
    client.on("connected", () => onState?.("connected"));
    client.on("disconnected", () => onState?.("suspended"));
    client.on("expired", () => onState?.("lost"));
    await new Promise((resolve, reject) => {
      client.once("connected", resolve);
      client.once("expired", reject);
      client.connect();
    });
    return {
      create: (path, data = "", mode = "persistent") =>
        call((done) => client.create(path, Buffer.from(data), MODES[mode.toUpperCase()], done)),
      async get(path, watch) {
        const [data, stat] = await call((done) =>
          client.getData(path, watch ?? null, (error, ...results) => done(error, results)),
        );
        return { ...stat, data: String(data ?? "") };
      },
      exists: async (path, watch) => (await call((done) => client.exists(path, watch ?? null, done))) ?? undefined,
      children: (path, watch) => call((done) => client.getChildren(path, watch ?? null, done)),
      set: (path, data, version = -1) => call((done) => client.setData(path, Buffer.from(data), version, done)),
      delete: (path, version = -1) => call((done) => client.remove(path, version, done)),
      close: () =>
        new Promise((resolve) => {
          client.once("disconnected", resolve);
          if (client.getState() !== zookeeper.State.SYNC_CONNECTED) resolve();
          client.close();
        }),
    };
  },
};

/** Errors say ZooKeeper's names: NO_NODE is NONODE. */
async function call(start) {
  try {
    return await promisify(start)();
  } catch (error) {
    throw Object.assign(new Error(error.message), { code: error.name.replaceAll("_", "") });
  }
}
