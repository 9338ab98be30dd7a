/** A client sees each behaviour of the table with `target: "apache"`, and none without it. */
import fs from "node:fs";
import { expect, test } from "vitest";
import { APACHE_BEHAVIOURS } from "../../../sim/ensemble/apache.ts";
import { simulate } from "../../../testing/index.ts";
import { REMEDIES } from "../../../testing/report/apache-needs.ts";
import { runOnce } from "../../../testing/run/run.ts";
import { planOf } from "../../../testing/simulate/regressions.ts";
import { MODES, torture } from "../../../torture/index.ts";

const ONCE = { faults: [], faultPeriod: 30_000, config: { enforceQuota: true }, ensemble: { syncLimit: 50 } };
const ignore = () => {};
const connectTo = (world, server, options) => world.connect({ hosts: `${server}:2181`, ...options });
const followersOf = (world) => world.servers.filter((server) => server !== world.leader);

async function holderAt(world, server) {
  const zk = await connectTo(world, server);
  await zk.create("/held", "", { mode: "ephemeral" });
  return zk;
}

async function depose(world) {
  const [old, followers] = [world.leader, followersOf(world)];
  world.partition([[old], followers], 900);
  for (const from of followers) world.strike({ kind: "cut", from, to: old, how: "half" });
  await world.sleep(200);
  return holderAt(world, followers[0]);
}

/** Each resolves with whether a client has seen the behaviour. */
const SHOWS = {
  async "no lease"(world) {
    const [follower, other] = followersOf(world);
    const zk = await holderAt(world, follower);
    world.partition([[follower], [other, world.leader]], 4000);
    await world.until(() => !world.tree().has("/held"));
    return zk.state === "connected";
  },
  async "stale sync"(world) {
    const zk = await connectTo(world, world.leader);
    await depose(world);
    return (await zk.sync("/").then(() => zk.exists("/held"), ignore)) === null;
  },
  async "false expiry"(world) {
    const old = world.leader;
    const { id, password } = (await depose(world)).session;
    const outcome = await connectTo(world, old, { session: { id, password }, connectTimeout: 300 }).catch(
      (error) => error,
    );
    return outcome.code === "SESSIONEXPIRED";
  },
  async "late write"(world) {
    const [follower] = followersOf(world);
    const zk = await connectTo(world, follower);
    world.strike({ kind: "block", from: follower, to: world.leader, lasts: 900 });
    zk.create("/late").catch(ignore);
    await world.sleep(10);
    world.cut("test", follower);
    await world.sleep(200);
    await zk.updateServerList(`${world.leader}:2181`);
    await zk.sync("/");
    expect(await zk.exists("/late")).toBe(null);
    await world.sleep(1000);
    return world.tree().has("/late");
  },
  async "closed at elections"(world) {
    const zk = await holderAt(world, followersOf(world)[0]);
    const states = [];
    zk.onState((state) => states.push(state));
    world.crash(world.leader, 1000);
    await world.sleep(1000);
    return states.includes("connecting");
  },
  async "inexact quota"(world) {
    const zk = await world.connect();
    await zk.create("/zookeeper/quota/q");
    await zk.create("/zookeeper/quota/q/zookeeper_limits", "countHardLimit=1");
    await zk.create("/zookeeper/quota/q/zookeeper_stats");
    await zk.multi(["/q", "/q/a"].map((path) => ({ type: "create", path }))).catch(ignore);
    return world.tree().has("/q/a");
  },
  async "expiry after a stall"(world) {
    await holderAt(world, followersOf(world)[0]);
    world.pause(world.leader, 2300);
    await world.sleep(2400);
    return !world.tree().has("/held");
  },
  async "renewal only by pings"(world) {
    const [follower] = followersOf(world);
    const zk = await holderAt(world, follower);
    world.strike({ kind: "block", from: world.leader, to: follower, lasts: 4000 });
    await world.sleep(1000);
    // The client must not return to the follower, because its handshake would renew the session.
    world.strike({ kind: "refuse", host: follower, port: "client", how: "refused", lasts: 3000 });
    zk.setData("/held", "").catch(ignore);
    await world.sleep(1500);
    return !world.tree().has("/held");
  },
};

async function isSeen(name, run) {
  let seen;
  await run(async (world) => void (seen = await SHOWS[name](world)));
  return seen;
}

test.each(Object.keys(APACHE_BEHAVIOURS))("%s", async (name) => {
  expect(await isSeen(name, (body) => simulate({ ...ONCE, runs: 1 }, body))).toBe(true);
  expect(await isSeen(name, (body) => simulate({ ...ONCE, runs: 1, target: "vivarium" }, body))).toBe(false);
});

test.each(["stale sync", "false expiry", "inexact quota"])("a saved run of format 6 still has the %s", async (name) => {
  const replay = (version) => (body) => runOnce(planOf(ONCE, { version, seed: 1, faults: [] }), body);
  expect([await isSeen(name, replay(6)), await isSeen(name, replay(7))]).toEqual([true, false]);
});

test("a saved run of format 9 still loses its connections at an election", async () => {
  const replay = (version) => (body) => runOnce(planOf(ONCE, { version, seed: 1, faults: [] }), body);
  const name = "closed at elections";
  expect([await isSeen(name, replay(9)), await isSeen(name, replay(10))]).toEqual([true, false]);
});

test("torture takes the target, and refuses another", async () => {
  const run = (target) => (body) => torture({ ...MODES[0], plan: ONCE }, body, { first: 1, count: 1, target });
  expect([await isSeen("no lease", run()), await isSeen("no lease", run("vivarium"))]).toEqual([true, false]);
  await expect(isSeen("no lease", run("java"))).rejects.toThrow(TypeError);
});

test("each behaviour that a report can blame has a remedy", () =>
  expect(Object.keys(REMEDIES)).toEqual(
    Object.keys(APACHE_BEHAVIOURS).filter((name) => name !== "closed at elections"),
  ));

function rowsOf(page, heading) {
  const text = fs.readFileSync(new URL(`../../../docs/${page}`, import.meta.url), "utf8");
  const section = text.split(`# ${heading}\n`)[1].split("\n#")[0];
  const lines = section.split("\n").filter((line) => line.startsWith("|"));
  return lines.slice(2).map((line) =>
    line
      .split("|")
      .slice(1, -1)
      .map((cell) => cell.trim()),
  );
}

test("the manual has the table's behaviours, and marks each other difference as not simulated", () => {
  const behaviours = Object.entries(APACHE_BEHAVIOURS);
  expect(rowsOf("testing/apache.md", "What changes").map(([name]) => name)).toEqual(behaviours.map(([name]) => name));
  const simulated = rowsOf("reference/compatibility.md", "For clients").filter((cells) => cells[3] !== "not simulated");
  expect(Object.fromEntries(simulated.map((cells) => [cells[3], cells[0]]))).toEqual(
    Object.fromEntries(behaviours.map(([name, { row }]) => [name, row])),
  );
});
