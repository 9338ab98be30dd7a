/** Writes that Apache's servers apply after the client has moved on cause no duplicate, and block no lock. */
import { once } from "node:events";
import net from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { connect } from "../../net/connect.ts";
import { LeaderLatch, Mutex, Semaphore, Sessions } from "../../recipes/index.ts";
import { sized } from "../support/size.ts";
import { until } from "../support/until.ts";
import { Ensemble } from "./support/ensemble.ts";

const HOST = "127.0.0.1";
/** For each use: the clients in a round, and the late writes to see in all. */
const TRIES = 20;
const LATE_MIN = sized(1, 20);
/** A round takes a third of it. */
const SESSION_MS = sized(15_000, 30_000);
/** The handshake must win a race between two threads of the leader, so not every write is applied. */
const ROUNDS_MAX = 10;
const LIMIT_MS = 60_000;

const USES = {
  retry: (zk, path) =>
    zk
      .create(`${path}/job-`, "", { mode: "persistent_sequential", retry: true })
      .catch((error) => expect(error).toMatchObject({ outcomeUnknown: true })),
  Mutex: (zk, path, signal) => new Mutex(zk, path).run(() => {}, { signal }),
  Semaphore: (zk, path, signal) => new Semaphore(zk, path, 1).run(() => {}, { signal }),
  async LeaderLatch(zk, path, signal) {
    await using latch = new LeaderLatch(new Sessions(() => zk), path);
    await latch.elected({ signal });
  },
};

/** One address, whose connections go to `members` in turn, and then always to the last. */
async function startBalancer(members) {
  let drop;
  const server = net.createServer((near) => {
    const { clientPort } = members.length > 1 ? members.shift() : members[0];
    const far = net.connect(clientPort, HOST);
    near.pipe(far).pipe(near);
    near.on("error", () => {}).on("close", () => far.destroy());
    far.on("error", () => {}).on("close", () => near.destroy());
    drop = () => near.destroy();
  });
  await once(server.listen(0, HOST), "listening");
  onTestFinished(() => void server.close());
  return { address: `${HOST}:${server.address().port}`, drop: () => drop() };
}

/** Many clients each make one call while their follower is stalled. Resolves with a name for each late write. */
async function round(ensemble, root) {
  const leader = await ensemble.awaitLeader(LIMIT_MS);
  const [follower, healthy] = ensemble.members.filter((member) => member !== leader);
  await using observer = await connect(`${HOST}:${leader.clientPort}`);
  await using witness = await connect(`${HOST}:${follower.clientPort}`, { sessionTimeout: LIMIT_MS });
  const tries = [];
  const closeAll = () => Promise.all(tries.map(({ zk }) => zk.close()));
  onTestFinished(closeAll);
  for (let index = 0; index < TRIES; index++) {
    for (const name of Object.keys(USES)) {
      const path = `${root}/${name}-${index}`;
      await observer.create(name === "Semaphore" ? `${path}/locks` : path, "", { recursive: true });
      const balancer = await startBalancer([follower, follower, healthy]);
      tries.push({ name, path, balancer, zk: await connect(balancer.address, { sessionTimeout: SESSION_MS }) });
    }
  }
  // `retry` repeats a create only if the client has seen the last change of its parent.
  await Promise.all(tries.map(({ zk }) => zk.sync(root)));

  ensemble.proxy.block(follower.name, leader.name);
  const calls = Promise.all(tries.map(({ name, zk, path }) => USES[name](zk, path)));
  const outstanding = async () => Number(/Outstanding: (\d+)/.exec(await follower.word("srvr"))?.[1]);
  await until("the follower has the writes", async () => (await outstanding()) >= tries.length);
  // Each client returns to the follower, gives up its handshake there, and ends its call at the healthy server.
  for (const { balancer } of tries) balancer.drop();
  await calls;
  const created = [];
  await observer.sync(root);
  await observer.addWatch(
    root,
    "persistentRecursive",
    ({ type, path }) => type === "nodeCreated" && created.push(path),
  );
  ensemble.proxy.unblock(follower.name, leader.name);
  // This write follows the late ones on the follower's link.
  await witness.create(`${root}/end`);
  await until("the late writes are decided", () => created.includes(`${root}/end`));
  const late = tries.filter(({ path }) => created.some((node) => node.startsWith(`${path}/`)));

  for (const { name, path, zk } of tries) {
    if (name === "retry") expect.soft((await observer.getChildren(path)).length, path).toBeLessThanOrEqual(1);
    else await USES[name](observer, path, AbortSignal.timeout(LIMIT_MS));
    // An expiry would have removed the node too.
    await zk.sync(path, { retry: true });
  }
  await closeAll();
  return late.map(({ name }) => name);
}

test("late writes on Apache: retry makes no duplicate, and no lock stays blocked", async () => {
  const config = { tickTime: 2000, syncLimit: 30, maxClientCnxns: 0, maxSessionTimeout: LIMIT_MS };
  const ensemble = await Ensemble.start({ kinds: ["apache", "apache", "apache"], config });
  onTestFinished(() => ensemble.close());
  const applied = Object.fromEntries(Object.keys(USES).map((name) => [name, 0]));
  const fewest = () => Math.min(...Object.values(applied));
  let rounds = 0;
  while (fewest() < LATE_MIN && rounds < ROUNDS_MAX)
    for (const name of await round(ensemble, `/round-${++rounds}`)) applied[name]++;
  console.log(`writes applied late, of ${rounds * TRIES} tries each:`, applied);
  expect(fewest()).toBeGreaterThanOrEqual(LATE_MIN);
});
