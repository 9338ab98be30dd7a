/**
 * Mixed ensembles of Apache ZooKeeper 3.9 and this server, with each as leader, follower and observer, and through
 * leader failures.
 */
import { afterEach, expect, test } from "vitest";
import { connect } from "../../net/client/client.ts";
import { Load, treeOf } from "../campaigns/chaos/load.ts";
import { Ensemble, type EnsembleOptions, type Member, QUICK } from "./support/ensemble.ts";
import { until } from "../support/until.ts";
import { awaitLastElection, prepareDowngrade } from "./support/passwords.ts";
import { RawClient } from "./support/raw-client.ts";
import type { ServerKind } from "./support/servers.ts";
import { expectSyncsAndRefusals } from "./support/syncs.ts";
import { fullOnly, fullTest, sample, sized } from "../support/size.ts";

const V: ServerKind = "vivarium";
const A: ServerKind = "apache";
const OPEN = [{ perms: 31, scheme: "world", id: "anyone" }];
/** `.ci/run --long` sets it. */
const SCALE = Number(process.env["CI_SCALE"] ?? 1);
const TIMEOUT = 30_000;
const SESSION_MOVED = -118;
const NO_NODE = -101;

let ensemble: Ensemble | undefined;
let load: Load | undefined;

afterEach(async () => {
  load?.abort();
  load = undefined;
  await ensemble?.close();
  ensemble = undefined;
});

async function start(kinds: readonly ServerKind[], options: Partial<EnsembleOptions> = {}): Promise<Ensemble> {
  ensemble = await Ensemble.start({ kinds, config: { ...QUICK, ...options.config }, ...options });
  return ensemble;
}

/** Expects that all members serve, accept writes, have the same tree, and have logged no alarm. */
async function verify(members: readonly Member[] = ensemble!.members): Promise<void> {
  await ensemble!.awaitServing(TIMEOUT, members);
  await load!.awaitProgress(TIMEOUT);
  await load!.verify(members);
  await load!.compareTrees(members);
  expect(ensemble!.alarms()).toEqual([]);
}

function create(
  path: string,
  data = "",
  flags = 0,
): { type: 1; path: string; data: string; acl: typeof OPEN; flags: number } {
  return { type: 1, path, data, acl: OPEN, flags };
}

/** `count` nodes below `path`, made through `member`. */
async function fill(member: Member, path: string, count: number): Promise<void> {
  const client = await RawClient.connect(member.clientPort);
  await client.send(create(path));
  await Promise.all(Array.from({ length: count }, (_, i) => client.ask(create(`${path}/${i}`, "x".repeat(i % 300)))));
  await client.closeSession();
}

async function sameTrees(members: readonly Member[] = ensemble!.members): Promise<void> {
  const [first, ...others] = members;
  const tree = await treeOf(first!);
  for (const member of others) expect(await treeOf(member), `member ${member.id}`).toEqual(tree);
  expect(ensemble!.alarms()).toEqual([]);
}

/** The kind of sync (diff, snap, …) that `leader`, one of ours, last gave a learner. */
function lastSync(leader: Member): string | undefined {
  return [...leader.log().matchAll(/"how":"([a-z+ ]+)"/g)].at(-1)?.[1];
}

test.each([
  { kinds: [A, A, V] as const, leads: V },
  ...fullOnly({ kinds: [V, V, A], leads: A }, { kinds: [V, A, A], leads: A }, { kinds: [A, V, V], leads: V }),
])("$kinds under $leads lose no write when leaders are killed", { timeout: 180_000 }, async ({ kinds, leads }) => {
  const { members } = await start(kinds, { first: 3 });
  expect((await ensemble!.awaitLeader(TIMEOUT)).kind).toBe(leads);
  load = await Load.start(ensemble!, { seed: 1 });
  await verify();
  const led = new Set<ServerKind>();
  for (let i = 0; i < sized(1, 2); i++) {
    const leader = await ensemble!.awaitLeader(TIMEOUT);
    led.add(leader.kind);
    await leader.kill();
    await load.awaitProgress(TIMEOUT);
    leader.launch();
    await verify();
  }
  expect(led.size, [...led].join()).toBeGreaterThan(0);
  await load.stop();
  expect(members.every(({ running }) => running)).toBe(true);
});

test(
  "our server syncs from an Apache leader that is far ahead, a little ahead, or behind",
  { timeout: 180_000 },
  async () => {
    const { members } = await start([V, A, A], { absent: [1] });
    const [ours, follower] = members as [Member, Member, Member];
    await fill(follower, "/before", 700);
    // With no data, it gets a snapshot.
    ours.launch();
    await ensemble!.awaitServing(TIMEOUT);
    await sameTrees();
    // A little behind, it gets the leader's committed log.
    await ours.kill();
    await fill(follower, "/little", 50);
    await ensemble!.restart(ours);
    await sameTrees();
    // Behind the leader's in-memory log, it gets the log on disk or a snapshot.
    await ours.kill();
    await fill(follower, "/much", 900);
    await ensemble!.restart(ours);
    await fill(ours, "/through-ours", 20);
    await sameTrees();
  },
);

fullTest(
  "an Apache server syncs from our leader that is far ahead, a little ahead, or behind",
  { timeout: 180_000 },
  async () => {
    const { members } = await start([A, V, V], { absent: [1] });
    const [java, , leader] = members as [Member, Member, Member];
    await fill(leader, "/before", 700);
    java.launch();
    await ensemble!.awaitServing(TIMEOUT);
    await sameTrees();
    await java.kill();
    await fill(leader, "/little", 50);
    await ensemble!.restart(java);
    expect(lastSync(leader)).toBe("diff");
    await sameTrees();
    await java.kill();
    await fill(leader, "/much", 900);
    await ensemble!.restart(java);
    await fill(java, "/through-java", 20);
    await sameTrees();
  },
);

test.each(
  sample([
    { lonely: V, others: A },
    { lonely: A, others: V },
  ]),
)(
  "txns that only the leader ($lonely) logged are truncated when it rejoins $others",
  { timeout: 120_000 },
  async (kinds) => {
    const { members, proxy } = await start([kinds.others, kinds.others, kinds.lonely], { first: 3 });
    const [one, two, lonely] = members as [Member, Member, Member];
    await fill(one, "/before", 20);
    expect((await ensemble!.awaitLeader(TIMEOUT)).id).toBe(3);
    const client = await RawClient.connect(lonely.clientPort);
    for (const other of [one, two]) proxy!.block(lonely.name, other.name);
    const answer = client.send(create("/alone"));
    await until(
      "the others elect another leader",
      async () => (await Promise.all([one.mode(), two.mode()])).includes("leader"),
      TIMEOUT,
    );
    await lonely.kill();
    expect(await answer).toBeUndefined();
    client.drop();
    await fill(one, "/after", 20);
    proxy!.heal();
    await ensemble!.restart(lonely);
    await sameTrees();
    expect((await treeOf(lonely)).has("/alone")).toBe(false);
  },
);

fullTest.each([
  { kinds: [A, A, V] as const, leads: V },
  { kinds: [V, V, A] as const, leads: A },
])("no write is lost when followers restart under load while $leads leads", { timeout: 180_000 }, async ({ kinds }) => {
  const { members } = await start(kinds, { first: 3 });
  load = await Load.start(ensemble!, { seed: 2 });
  const leader = await ensemble!.awaitLeader(TIMEOUT);
  expect(leader.id).toBe(3);
  for (let i = 0; i < 4; i++) {
    const follower = members[i % 2]!;
    await follower.kill();
    await load.awaitProgress(TIMEOUT);
    await ensemble!.restart(follower);
  }
  expect(await leader.mode()).toBe("leader");
  await verify();
  // Our leader must never trigger ZOOKEEPER-4394 in an Apache follower.
  if (leader.kind === V) expect(members.map((member) => member.log()).join("")).not.toMatch(/"pif" is null/);
  await load.stop();
});

fullTest.each([
  { kinds: [A, A, A, V] as const, observer: V },
  { kinds: [V, V, V, A] as const, observer: A },
])("an observer ($observer) follows a leader of the other implementation", { timeout: 180_000 }, async ({ kinds }) => {
  const { members } = await start(kinds, { observers: [4], first: 3 });
  const observer = members[3]!;
  expect(await observer.mode()).toBe("observer");
  load = await Load.start(ensemble!, { seed: 3 });
  await fill(observer, "/through-observer", 50);
  await verify();
  await observer.kill();
  await load.awaitProgress(TIMEOUT);
  await ensemble!.restart(observer);
  await verify();
  const leader = await ensemble!.awaitLeader(TIMEOUT);
  await leader.kill();
  await load.awaitProgress(TIMEOUT);
  leader.launch();
  await verify();
  expect(await observer.mode()).toBe("observer");
  await load.stop();
});

test.each([
  { kinds: [V, A, A] as const, from: 1, to: 2 },
  { kinds: [A, V, V] as const, from: 1, to: 3 },
  ...fullOnly({ kinds: [V, A, A], from: 2, to: 1 }, { kinds: [A, V, V], from: 3, to: 1 }),
])("a session and its node move in $kinds from $from to $to", { timeout: 60_000 }, async ({ kinds, from, to }) => {
  const { members } = await start(kinds);
  const [old, next] = [members[from - 1]!, members[to - 1]!];
  const before = await RawClient.connect(old.clientPort, 20_000);
  await before.ask(create("/mine", "", 1));
  const after = await RawClient.connect(next.clientPort, 20_000, before.session);
  expect(after.session.id).toBe(before.session.id);
  await after.ask({ type: 5, path: "/mine", data: "moved", version: -1 });
  // The old server may also close the connection instead.
  const refused = await before.send({ type: 5, path: "/mine", data: "stale", version: -1 });
  if (refused !== undefined) expect(refused.err).toBe(SESSION_MOVED);
  before.drop();
  const { body } = await after.ask({ type: 4, path: "/mine", watch: false });
  expect(Buffer.from(body.buffer()!).toString()).toBe("moved");
  await after.closeSession();
  await sameTrees();
});

test.each([
  { kinds: [A, A, V] as const, leads: V },
  { kinds: [V, V, A] as const, leads: A },
  ...fullOnly({ kinds: [A, A, A, V, V], leads: V }),
])(
  "each member of $kinds syncs, and refuses a closed session, under $leads",
  { timeout: 120_000 },
  async ({ kinds, leads }) => {
    const { members } = await start(kinds, { first: kinds.length });
    expect((await ensemble!.awaitLeader(TIMEOUT)).kind).toBe(leads);
    await expectSyncsAndRefusals(members);
    expect(ensemble!.alarms()).toEqual([]);
  },
);

// With an Apache leader or follower, the late write often wins; roaming-session.ts excuses that.
test("an unanswered write does not follow a later one, if its session returns to a stalled follower", async () => {
  const { members } = await start([V, V, V], { proxied: false, config: { ...QUICK, syncLimit: 40 } });
  const leader = await ensemble!.awaitLeader(TIMEOUT);
  const follower = members.find((member) => member !== leader)!;
  for (let round = 0; round < 10; round++) {
    const path = `/late${round}`;
    const first = await RawClient.connect(follower.clientPort);
    await first.ask(create(path));
    follower.pause();
    void first.send({ type: 5, path, data: "unanswered", version: -1 });
    const second = await RawClient.connect(leader.clientPort, TIMEOUT, first.session);
    await second.ask({ type: 5, path, data: "later", version: -1 });
    const returning = RawClient.connect(follower.clientPort, TIMEOUT, first.session);
    await second.ask({ type: 9, path });
    follower.resume();
    const third = await returning;
    await third.ask({ type: 9, path });
    const { body } = await third.ask({ type: 4, path, watch: false });
    expect(Buffer.from(body.buffer()!).toString()).toBe("later");
    for (const client of [first, second, third]) client.drop();
  }
}, 60_000);

fullTest.each([
  { kinds: [V, A, A] as const, at: 1 },
  { kinds: [A, V, V] as const, at: 1 },
])(
  "a session at member $at of $kinds expires, and its node is deleted on every server",
  { timeout: 60_000 },
  async (world) => {
    const { members } = await start(world.kinds);
    const client = await RawClient.connect(members[world.at - 1]!.clientPort, 2000);
    await client.ask(create("/short", "", 1));
    const watcher = await RawClient.connect(members[1]!.clientPort);
    await watcher.ask({ type: 9, path: "/" });
    const began = Date.now();
    // Kept alive by nothing but its pings for twice its timeout.
    await until(
      "pings keep it",
      async () => {
        const { err } = (await watcher.send({ type: 3, path: "/short", watch: false }))!;
        expect(err).toBe(0);
        return Date.now() - began > 4000;
      },
      10_000,
    );
    client.drop();
    for (const member of members) {
      const reader = await RawClient.connect(member.clientPort);
      await until(
        `gone at member ${member.id}`,
        async () => {
          return (await reader.send({ type: 3, path: "/short", watch: false }))?.err === NO_NODE;
        },
        10_000,
      );
      await reader.closeSession();
    }
    await watcher.closeSession();
    await sameTrees();
  },
);

fullTest(
  "a rolling switch from Apache 3.8 to our server and back keeps every session",
  { timeout: 240_000 },
  async () => {
    const { members } = await start([A, A, A], { apache38: true });
    load = await Load.start(ensemble!, { seed: 4 });
    for (const kind of [V, A] as const) {
      if (kind === A) await prepareDowngrade(ensemble!, members[0]!);
      for (const member of members) {
        await ensemble!.restart(member, kind);
        if (kind === V && member === members.at(-1)) await awaitLastElection(members);
        await verify();
      }
    }
    await load.stop();
  },
);

fullTest.each([
  { kinds: [V, A, V] as const, writes: 12_000 * SCALE },
  { kinds: [A, V, A] as const, writes: 8000 * SCALE },
])("$kinds: the trees are equal after $writes mixed writes with kills", { timeout: 300_000 * SCALE }, async (world) => {
  const { members } = await start(world.kinds, { config: { ...QUICK, snapCount: 5000 } });
  load = await Load.start(ensemble!, { seed: 5, window: 16, pace: 0 });
  const { ledger } = load;
  const kills = 4;
  for (let kill = 1; kill <= kills; kill++) {
    const goal = (world.writes * kill) / kills;
    await until(`${goal} writes`, () => ledger.acknowledged >= goal, 120_000);
    load.check();
    const leader = await ensemble!.awaitLeader(TIMEOUT);
    const victim = kill % 2 === 0 ? leader : members.find((member) => member !== leader)!;
    await victim.kill();
    await load.awaitProgress(TIMEOUT);
    victim.launch();
    await ensemble!.awaitServing(TIMEOUT);
  }
  expect(ledger.acknowledged).toBeGreaterThanOrEqual(world.writes);
  await verify();
  await load.stop();
  console.log(`${world.kinds.join(" ")}: ${ledger.acknowledged} writes, ${ledger.unknown} without an answer`);
});

test.each([
  ["Vivarium", "Apache", V, A],
  ["Apache", "Vivarium", A, V],
])(
  "bursts of large writes and a stalled follower cost no role, with a leader of %s and a follower of %s",
  { timeout: 180_000 },
  async (_leader, _follower, leaderKind, kind) => {
    const { members } = await start([kind, V, leaderKind], {
      first: 3,
      config: { ...QUICK, syncLimit: 120 },
      javaFlags: ["-Xmx2g"],
    });
    const [follower, stalled, leader] = members as [Member, Member, Member];
    await using zk = await connect(`127.0.0.1:${follower.clientPort}`, { sessionTimeout: 60_000 });
    await zk.create("/state");
    const burst = () => Promise.all(Array.from({ length: 60 }, (_, i) => zk.setData("/state", Buffer.alloc(9e5, i))));
    for (const paused of [stalled, undefined]) {
      paused?.pause();
      await burst();
      paused?.resume();
    }
    follower.pause();
    await using other = await connect(`127.0.0.1:${leader.clientPort}`, { sessionTimeout: 60_000 });
    for (let i = 0; i < 90; i++) await other.setData("/state", Buffer.alloc(9e5, i));
    follower.resume();
    await zk.sync("/");
    const { stat } = await zk.getData("/state");
    expect([stat.version, stat.mzxid - stat.czxid < 2 ** 32]).toEqual([210, true]);
    expect(leader.log()).not.toContain("closing a learner's connection");
    expect(ensemble!.alarms()).toEqual([]);
  },
);
