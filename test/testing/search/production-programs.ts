/** Programs with the timeouts of production code. Each has a faulty and a correct form. */
import assert from "node:assert/strict";
import { createServer, get } from "node:http";
import { text } from "node:stream/consumers";
import { Mutex } from "../../../recipes/index.ts";
import { eventually, exclusive } from "../../../testing/index.ts";

const JOB = { restartAfter: 5000 };
const SERVICE = { daemon: true, restartAfter: 100 };
const ifExists = (value) => (error) => (error.code === "NODEEXISTS" ? value : Promise.reject(error));

/** A job tries for `patience` to store its result, and then ends as if it had. `around` wraps its first attempt. */
export const storesResult =
  (sessionTimeout, patience, around = (_zk, work) => work()) =>
  (world) => {
    eventually(world, "the result is stored", () => world.tree().has("/result"));
    const job = async ({ connect, sleep }) => {
      let zk = await connect({ sessionTimeout });
      const store = async () => {
        for (const until = performance.now() + patience; performance.now() < until; await sleep(2000)) {
          try {
            if (zk.over) zk = await connect({ sessionTimeout });
            return await zk.create("/result").catch(ifExists());
          } catch {
            // It tries again.
          }
        }
      };
      await around(zk, store);
      await zk.close();
    };
    world.process("job", job, JOB);
  };

/** The release is then the job's last write. */
export async function underLock(zk, work) {
  const lock = await new Mutex(zk, "/locks/job").acquire();
  await work();
  await lock.release();
}

/** A later write stores something too. */
export async function withStatus(zk, work) {
  await work();
  await zk.create("/status").catch(() => {});
}

/** A reader polls every second for the writer's message, which does not pass through ZooKeeper. */
export const readsAfterPoll = (sessionTimeout, writesFirst) => (world) => {
  let isPosted = false;
  const writer = async ({ connect, sleep }) => {
    const zk = await connect({ sessionTimeout });
    await sleep(1200);
    await zk.create("/table").catch(ifExists());
    isPosted = true;
    await zk.close();
  };
  const reader = async ({ connect, sleep }) => {
    const zk = await connect({ sessionTimeout });
    do await sleep(1000);
    while (!isPosted);
    // A write needs a quorum. On Apache's servers a sync does not, so a replaced leader could answer it.
    if (writesFirst) await zk.transaction().check("/").commit();
    assert.ok(await zk.exists("/table"), "the table is missing");
    await zk.close();
  };
  world.process("writer", writer, JOB);
  world.process("reader", reader, JOB);
};

/** The holder of a lock never notices that its session has expired. */
export const ignoresExpiry = (sessionTimeout) => (world) => {
  const section = exclusive(world, "the lock");
  const worker = async ({ connect, sleep }) => {
    const zk = await connect({ sessionTimeout });
    while (!(await zk.create("/lock", null, { mode: "ephemeral" }).catch(ifExists(false)))) await sleep(1000);
    section.enter();
    for (;;) await sleep(1000);
  };
  for (const name of ["ann", "bob"]) world.process(name, worker, SERVICE);
};

/** The holder of a lock reads an offset from a service, and stores the next. The service may refuse an old token. */
export const advancesOffset = (isFenced) => (world) => {
  let [offset, highest] = [0, 0];
  const serve = ({ url, headers }, response) => {
    const token = Number(headers.token);
    highest = Math.max(highest, token);
    if (url === "/" || (isFenced && token < highest)) return response.end(`${offset}`);
    const next = Number(url.slice(1));
    if (next < offset) world.reportViolation("the offset never goes back", `${offset} became ${next}`);
    response.end(`${(offset = next)}`);
  };
  const call = (path, { token }) =>
    new Promise((resolve, reject) => {
      get(`http://offsets${path}`, { headers: { token } }, (reply) => resolve(text(reply))).on("error", reject);
    });
  const worker = async ({ connect, sleep }) => {
    const mutex = new Mutex(await connect(), "/consumer");
    const consume = async (lock) => {
      for (await sleep(150); lock.held; await sleep(150)) await call(`/${Number(await call("/", lock)) + 1}`, lock);
    };
    for (;;) await mutex.run(consume);
  };
  world.process("offsets", () => createServer(serve).listen(80), { daemon: true });
  for (const name of ["first", "second"]) world.process(name, worker, SERVICE);
};
