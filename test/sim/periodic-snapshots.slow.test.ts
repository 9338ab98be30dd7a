/** A periodic snapshot needs no earlier log (F7), so a backup of it and the later logs is complete. */
import { afterEach, expect, test, vi } from "vitest";
import { Snapshots } from "../../core/server/snapshots.ts";
import { HeldEntries } from "../../core/storage/log/held-entries.ts";
import { TxnLog } from "../../core/storage/log/txn-log.ts";
import { NO_NODE } from "../../core/tree/data-tree.ts";
import { faultAt, isolate } from "../../sim/faults/records.ts";
import type { Scenario, Simulator } from "../../sim/index.ts";
import { runScenario, scenario } from "../../sim/index.ts";
import { around, returning } from "../support/planted-bugs.ts";
import { ServerBench } from "../support/server-bench.ts";

afterEach(() => vi.restoreAllMocks());

const SERVERS = ["server1", "server2", "server3"];

/** Eight clients that each create a node at the same moments. */
function busy(voters: number, more: Partial<Scenario>, { rounds = 30, every = 10 } = {}): Scenario {
  const clients = Array.from({ length: 8 }, (_, client) => ({
    steps: Array.from({ length: rounds }, (_, i) => ({
      at: 400 + every * i,
      op: "create" as const,
      path: `/n${client}-${i}`,
    })),
  }));
  const calmAt = 500 + every * rounds;
  return scenario({ voters, ...(voters === 1 ? { standalone: true } : { phases: [] }), clients, calmAt, ...more });
}

const zxidOf = (name: string) => Number.parseInt(name.split(".")[1]!, 16);

test.each([1, 3])("backup: a snapshot and the logs modified after it recover every node (%i voters)", (voters) => {
  const plan = busy(voters, { config: { snapCount: 100 }, oneVolume: true }, { rounds: 70, every: 20 });
  const appends: { host: string; name: string }[] = [];
  let world!: Simulator;
  const { violation } = runScenario(plan, {
    listeners: [{ onDiskOp: (host, { verb, name }) => void (verb === "append" && appends.push({ host, name })) }],
    attach: (attached) => (world = attached),
  });
  expect(violation).toBeUndefined();
  const paths = plan.clients.flatMap(({ steps }) => steps.map(({ path }) => path));

  for (const host of SERVERS.slice(0, voters)) {
    const files = [...world.host(host).disk.files()].map(([name, bytes]) => ({ name: name.split("/").at(-1)!, bytes }));
    const modified = ({ name }) =>
      appends.findLastIndex((one) => one.host === host && one.name.replace(".tmp", "").endsWith(`/${name}`));
    const snapshots = files.filter(({ name }) => /^snapshot\.\w+$/.test(name) && zxidOf(name) % 2 ** 32 > 0);
    expect(snapshots.length).toBeGreaterThanOrEqual(5);
    for (const snapshot of snapshots) {
      const copy = new ServerBench({}, { asleep: true });
      copy.write(`data/version-2/${snapshot.name}`, snapshot.bytes);
      for (const log of files.filter(({ name }) => name.startsWith("log.")))
        if (modified(log) > modified(snapshot) && zxidOf(log.name) > zxidOf(snapshot.name))
          copy.write(`log/version-2/${log.name}`, log.bytes);
      copy.start();
      expect(paths.filter((path) => copy.state.tree.find(path) === NO_NODE)).toEqual([]);
    }
  }
});

const atLastApplied = around(Snapshots, "takeAt", (_, snapshots, cx) => snapshots.take(cx));
const rollsWhileHolding = () => {
  vi.spyOn(TxnLog.prototype, "isHolding", "get").mockReturnValue(false);
  returning(HeldEntries, "roll")();
};
const fullDisk = (seed: number) => [faultAt(395, { kind: "diskFull", host: "server1", room: 200 * seed, lasts: 50 })];

test.each([
  ...[1, 3].flatMap((voters) => [
    {
      bug: `the snapshot begins at the last applied txn (${voters} voters)`,
      plant: atLastApplied,
      plan: (seed) => busy(voters, { seed, config: { snapCount: 20 } }),
    },
    {
      bug: `a roll among held entries is forgotten (${voters} voters)`,
      plant: rollsWhileHolding,
      plan: (seed) =>
        busy(voters, { seed, config: { snapCount: 10, txnLogSizeLimit: 200, maxBatchSize: 2 } }, { every: 1 }),
    },
  ]),
  {
    bug: "the snapshot still waits for a txn that a full disk has lost",
    plant: returning(Snapshots, "onTxnsLost"),
    plan: (seed) => busy(1, { seed, config: { snapCount: 16 }, faults: fullDisk(seed) }, { rounds: 8, every: 500 }),
  },
])("F7 is violated if $bug", ({ plant, plan }) => {
  plant();
  const failing = [1, 2, 3, 4, 5, 6, 7, 8].map(plan).find((one) => runScenario(one).violation?.invariant === "F7");
  expect(failing).toBeDefined();
  vi.restoreAllMocks();
  expect(runScenario(failing!).violation).toBeUndefined();
});

/** What `host` does in a run. Neither a start nor TRUNC or SNAP may be the cause of a later snapshot. */
function afterRejoining(host: string, plan: Scenario) {
  const seen = { logged: [] as number[], snapshots: [] as number[], rejoinedAt: 0 };
  let applied = 0;
  const syncs: string[] = [];
  const listener = {
    onSynced: (one, how) => void (one === host && applied > 0 && syncs.push(how)),
    onLogged: (one, zxid) => void (one === host && seen.logged.push(zxid)),
    onApplied: (one, zxid) => void (one === host && (applied = zxid)),
    onRole: (one, _, epoch) => void (one === host && epoch > 0 && (seen.rejoinedAt = applied)),
    onDiskOp(one, { verb, otherName }) {
      if (one === host && verb === "rename" && otherName.includes("/snapshot.")) seen.snapshots.push(zxidOf(otherName));
    },
  };
  expect(runScenario(plan, { listeners: [listener] }).violation).toBeUndefined();
  expect(syncs).toEqual(["diff"]);
  return seen;
}

test("a member makes up for a snapshot that was dropped with its role", () => {
  const plan = busy(3, { config: { snapCount: 200 }, calmAt: 4000 }, { rounds: 25 });
  let world!: Simulator;
  let [leader, logger] = ["", ""];
  let roll!: { zxid: number; at: number };
  around(Snapshots, "takeAt", (takeAt, _, cx, zxid) => {
    if (logger === leader) roll ??= { zxid, at: world.now / 1000 };
    takeAt(cx, zxid);
  })();
  runScenario(plan, {
    listeners: [{ onEstablished: (host) => void (leader = host), onLogged: (host) => void (logger = host) }],
    attach: (attached) => (world = attached),
  });

  // From its first roll on, the leader's proposals arrive, but their ACKs do not.
  const groups = [SERVERS.filter((one) => one !== leader), [leader]];
  const faults = [faultAt(roll.at, { kind: "partition", groups, oneWay: true, lasts: 1200 })];
  const { logged, snapshots, rejoinedAt } = afterRejoining(leader, { ...plan, faults });
  expect(logged).toContain(roll.zxid);
  expect(snapshots).not.toContain(roll.zxid);
  expect(snapshots).toContain(rejoinedAt);
});

test("a member makes up for a snapshot that came due during a DIFF", () => {
  const faults = [faultAt(390, isolate("server1", SERVERS, 2000))];
  const plan = busy(3, { config: { snapCount: 40 }, faults, calmAt: 4000 });
  const { snapshots, rejoinedAt } = afterRejoining("server1", plan);
  expect(snapshots).toContain(rejoinedAt);
});

test.each([{ snapCount: 20 }, { snapSizeLimit: 2048 }])(
  "a snapshot that is due at a txn which a full disk loses is taken once there is room, and is not early (%j)",
  (config) => {
    const burst = (client: number) =>
      [0, 1, 2].map((i) => ({ at: 400, op: "create" as const, path: `/n${client}-${i}`, data: 50 }));
    const clients = Array.from({ length: 8 }, (_, client) => ({
      pipeline: 3,
      steps: [{ at: 0, op: "exists" as const, path: "/" }, ...burst(client)],
    }));
    const snapshots: number[] = [];
    const onDiskOp = (_, { verb, otherName }) =>
      void (verb === "rename" && otherName.includes("/snapshot.") && snapshots.push(zxidOf(otherName)));
    const plan = busy(1, { clients, config, faults: fullDisk(0), calmAt: 2000 });
    expect(runScenario(plan, { listeners: [{ onDiskOp }] }).violation).toBeUndefined();
    // The eight sessions are all that the disk had room for.
    expect(snapshots).toContain(8);
  },
);
