/** Apache's servers have each behaviour that the testing kit simulates for `target: "apache"`. */
import { afterAll, afterEach, beforeAll, expect, onTestFinished, test } from "vitest";
import { Code } from "../../core/protocol/codes.ts";
import { OPEN_ACL_UNSAFE } from "../../core/protocol/data.ts";
import { OpCode } from "../../core/protocol/op-codes.ts";
import { APACHE_BEHAVIOURS } from "../../sim/ensemble/apache.ts";
import { sized } from "../support/size.ts";
import { until } from "../support/until.ts";
import { Ensemble, QUICK } from "./support/ensemble.ts";
import { RawClient } from "./support/raw-client.ts";

const SHORT = 3000;
const LONG = 60_000;
let ensemble;

beforeAll(async () => {
  ensemble = await Ensemble.start({
    kinds: ["apache", "apache", "apache"],
    config: { ...QUICK, syncLimit: 120, enforceQuota: true },
  });
});
afterEach(() => ensemble.proxy.heal());
afterAll(() => ensemble?.close());

const create = (path, flags = 0) => ({ type: OpCode.create, path, data: "", acl: OPEN_ACL_UNSAFE, flags });
const sync = (client) => client.ask({ type: OpCode.sync, path: "/" });

async function has(client, path) {
  const { err } = await client.send({ type: OpCode.exists, path, watch: false });
  expect([Code.OK, Code.NONODE]).toContain(err);
  return err === Code.OK;
}

async function clientAt(member, timeout = LONG, session) {
  const client = await RawClient.connect(member.clientPort, timeout, session);
  onTestFinished(() => client.drop());
  return client;
}

async function holderAt(member, path, timeout = SHORT) {
  const client = await clientAt(member, timeout);
  await client.ask(create(path, 1));
  return client;
}

function separate(one, other) {
  ensemble.proxy.block(one.name, other.name);
  ensemble.proxy.block(other.name, one.name);
}

/** Runs `show` while the followers have a new leader, of which the old one does not know. */
async function whileDeposed({ leader, followers }, show) {
  for (const follower of followers) {
    separate(leader, follower);
    ensemble.proxy.cut(follower.name, leader.name, "half");
  }
  const modes = () => Promise.all(followers.map((one) => one.mode()));
  const hasElected = (found) => found.includes("leader") && found.includes("follower");
  await until("the followers elect a leader", () => modes().then(hasElected), LONG);
  await show();
  await leader.kill();
  ensemble.proxy.heal();
  await ensemble.restart(leader);
}

const SHOWS = {
  async "no lease"({ leader, followers: [follower], observer }) {
    const holder = await holderAt(follower, "/lease");
    separate(leader, follower);
    await sync(observer);
    await until("the session expires", async () => !(await has(observer, "/lease")), LONG);
    expect(await has(holder, "/lease")).toBe(true);
  },
  async "inexact quota"({ observer }) {
    const quota = "/zookeeper/quota/q";
    await observer.ask(create(quota));
    await observer.ask({ ...create(`${quota}/zookeeper_limits`), data: "count=-1,bytes=-1=;countHardLimit=1" });
    await observer.ask({ ...create(`${quota}/zookeeper_stats`), data: "count=0,bytes=0" });
    await observer.ask({ type: OpCode.multi, ops: [create("/q"), create("/q/a")] });
    expect(await has(observer, "/q/a")).toBe(true);
    expect((await observer.send(create("/q/b"))).err).toBe(Code.QUOTAEXCEEDED);
  },
  "stale sync": (roles) =>
    whileDeposed(roles, async () => {
      await holderAt(roles.followers[0], "/new", LONG);
      await sync(roles.observer);
      expect(await has(roles.observer, "/new")).toBe(false);
    }),
  "false expiry": (roles) =>
    whileDeposed(roles, async () => {
      const holder = await holderAt(roles.followers[0], "/alive", LONG);
      await expect(clientAt(roles.leader, LONG, holder.session)).rejects.toThrow("the session has expired");
      await holder.ask(create("/still-alive", 1));
    }),
  // The handshake and the write race at the leader, so many sessions try.
  async "late write"({ leader, followers: [follower], observer }) {
    const paths = Array.from({ length: 20 }, (_, i) => `/late${i}`);
    const clients = await Promise.all(paths.map(() => clientAt(follower)));
    ensemble.proxy.block(follower.name, leader.name);
    const handshakes = [];
    for (const [i, client] of clients.entries()) {
      const write = client.send(create(paths[i]));
      await sync(observer);
      handshakes.push(clientAt(follower, LONG, client.session));
      expect(await write).toBeUndefined();
      const moved = await clientAt(leader, LONG, client.session);
      await sync(moved);
      expect(await has(moved, paths[i])).toBe(false);
    }
    ensemble.proxy.heal();
    await Promise.allSettled(handshakes);
    const isAnyApplied = async () => (await Promise.all(paths.map((path) => has(observer, path)))).includes(true);
    await until("a write is applied after its check", isAnyApplied, LONG);
  },
  async "closed at elections"({ leader, followers: [follower] }) {
    const client = await clientAt(follower);
    await leader.kill();
    expect(await client.send(create("/elected"))).toBeUndefined();
    await ensemble.restart(leader);
  },
  // The leader's threads race after the stall, so it may take several.
  async "expiry after a stall"({ leader, followers: [follower], observer }) {
    let stalls = 0;
    const hasExpired = async () => {
      const path = `/stalled${stalls++}`;
      const holder = await holderAt(follower, path);
      leader.pause();
      const overAt = Date.now() + 1.5 * SHORT;
      await until(
        "the client is served beyond its timeout",
        async () => (await has(holder, path)) && Date.now() > overAt,
        LONG,
      );
      leader.resume();
      await observer.ask(create(`${path}-after`));
      await sync(observer);
      return !(await has(observer, path));
    };
    await until("a stall expires a session", hasExpired, LONG);
  },
  async "renewal only by pings"({ leader, followers: [follower], observer }) {
    const holder = await holderAt(follower, "/busy");
    ensemble.proxy.block(leader.name, follower.name);
    let writes = 0;
    const hasExpired = async () => {
      const path = `/busy${writes++}`;
      void holder.send(create(path));
      await until(
        "the write is decided",
        async () => (await has(observer, path)) || !(await has(observer, "/busy")),
        LONG,
      );
      return !(await has(observer, "/busy"));
    };
    await sync(observer);
    await until("the session expires", hasExpired, 5 * SHORT);
    expect(writes).toBeGreaterThan(2);
  },
};

test.each(sized(["no lease", "late write", "inexact quota"], Object.keys(APACHE_BEHAVIOURS)))(
  "Apache has this behaviour: %s",
  async (name) => {
    await ensemble.awaitServing(LONG);
    const leader = await ensemble.awaitLeader(LONG);
    const followers = ensemble.members.filter((member) => member !== leader);
    await SHOWS[name]({ leader, followers, observer: await clientAt(leader) });
  },
);
