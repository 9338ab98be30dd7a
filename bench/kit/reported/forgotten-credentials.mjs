// A client replaces its expired session without the credentials that were added to it, and every later write fails with NOAUTH.
// Report: https://github.com/sgroschupf/zkclient/issues/69
import { isZooKeeperError, Perms } from "vivarium/client";
import { control, fixed, retrying, stage } from "./harness.mjs";

const LOGIN = { scheme: "digest", auth: "importer:secret" };

/** A client that opens a new session when it needs one. */
async function renewingClient(connect, sleep) {
  const auth = [];
  let zk = await connect();
  return {
    async addAuth(login) {
      if (fixed) auth.push(login);
      await retrying(sleep, () => zk.addAuth(login.scheme, login.auth));
    },
    async setData(path, data) {
      if (zk.over) zk = await connect({ auth });
      await zk.setData(path, data);
    },
    close: () => zk.close(),
  };
}

async function test(world) {
  const setup = await world.connect();
  await setup.addAuth(LOGIN.scheme, LOGIN.auth);
  const acl = [{ perms: Perms.ALL, scheme: "auth", id: "" }];
  await setup.create("/checkpoint", "0", { acl });
  await setup.close();

  world.process(
    "importer",
    async ({ connect, sleep, log }) => {
      const client = await renewingClient(connect, sleep);
      await client.addAuth(LOGIN);
      for (let batch = 1; batch <= 8;) {
        await sleep(250); // Imports the batch.
        try {
          await client.setData("/checkpoint", `${batch}`);
          batch++;
        } catch (error) {
          if (!isZooKeeperError(error)) throw error;
          log(`batch ${batch} will be repeated: ${error.message}`);
        }
      }
      await client.close();
    },
    { restartAfter: 200 },
  );
  // The requirement is the kit's own: the importer finishes its batches.
  if (control) {
    await world.sleep(600);
    world.pause("importer", 3000);
  }
}

await stage("forgotten-credentials", test, { faultPeriod: 5000 });
