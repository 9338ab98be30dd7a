/** Real members under load, with default limits. The timeouts are long, so that a busy machine causes no election. */
import { expect, onTestFinished, test } from "vitest";
import { connect } from "../../net/client/client.ts";
import { testWith } from "../support/features.ts";
import { leaderFirst, serveApart, threeSites } from "./site.ts";

async function ensemble() {
  const sites = await threeSites(["syncLimit=90", "initLimit=90", "maxSessionTimeout=300000"]);
  for (const site of sites) await serveApart(site);
  return leaderFirst(sites);
}

/** A client, and the states that it has entered since it connected. */
async function open({ server }) {
  const zk = await connect(`127.0.0.1:${server.clientPort}`, { sessionTimeout: 300_000 });
  onTestFinished(() => zk.close());
  const states = [];
  zk.onState((state) => states.push(state));
  return Object.assign(zk, { states });
}

const lostRoles = (sites) => sites.flatMap(({ log }) => log.match(/.*(closing a learner's|leaving the role).*/g) ?? []);

test("bursts of large writes cost no election, request or connection", { timeout: 300_000 }, async () => {
  const sites = await ensemble();
  const idle = await open(sites[1]);
  const writers = await Promise.all(Array.from({ length: 9 }, (_, i) => open(sites[i % 3])));
  await idle.create("/state");
  const { czxid } = await idle.exists("/state");
  const value = Buffer.alloc(900_000, 1);
  for (let burst = 0; burst < 3; burst++)
    await Promise.all(writers.flatMap((zk) => Array.from({ length: 16 }, () => zk.setData("/state", value))));
  const { version, mzxid } = await idle.setData("/state", "");
  // An election would have changed the epoch in the zxid.
  expect([version, Number(mzxid - czxid)]).toEqual([433, 433]);
  expect([idle.states, lostRoles(sites)]).toEqual([[], []]);
  expect(await sites[0].word("mntr")).toMatch(/^zk_write_waits_count\t[1-9]/m);
});

testWith("POSIX signals")(
  "a follower that stalls for more than the leader keeps in memory catches up, and keeps its clients",
  { timeout: 300_000 },
  async () => {
    const sites = await ensemble();
    const [leader, follower] = sites;
    const idle = await open(follower);
    const writers = await Promise.all([0, 1, 2, 3].map(() => open(leader)));
    await idle.create("/view");
    follower.child.kill("SIGSTOP");
    const write = async (zk) => {
      for (let i = 0; i < 200; i++) await zk.setData("/view", Buffer.alloc(200 * 1024, i));
    };
    await Promise.all(writers.map(write));
    expect(await leader.word("mntr")).toMatch(/^zk_lagging_learners\t1$/m);
    follower.child.kill("SIGCONT");
    await idle.sync("/");
    const { data, stat } = await idle.getData("/view");
    expect([stat.version, data.at(-1), idle.states, lostRoles(sites)]).toEqual([800, 199, [], []]);
  },
);
