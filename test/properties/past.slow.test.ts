/** The export and the history of a path, from the disks of simulated ensembles, against a naive model of the tree. */
import { expect, test } from "vitest";
import { counterOf } from "../../core/base/zxid.ts";
import { DEFAULT_SERVER_CONFIG } from "../../core/config.ts";
import { Reader } from "../../core/jute/reader.ts";
import { OpCode } from "../../core/protocol/op-codes.ts";
import { readTxnEntry } from "../../core/protocol/txns.ts";
import { LINEAGE_FILE, logsIn, snapshotsIn } from "../../core/storage/disk/files.ts";
import { parseSpans } from "../../core/storage/member/lineage.ts";
import { changesBelow } from "../../core/storage/past/changes.ts";
import type { PastFiles } from "../../core/storage/past/files.ts";
import { load, loggedFrom } from "../../core/storage/past/files.ts";
import { deletedBy } from "../../core/storage/past/by-session.ts";
import { subtreeOf } from "../../core/storage/past/nodes.ts";
import { reachOf } from "../../core/storage/past/reach.ts";
import { treeAt, treeAtTime, treeBefore } from "../../core/storage/past/tree-at.ts";
import { DiskTruth } from "../../sim/checkers/disk-truth.ts";
import { runOnce } from "../../testing/run/run.ts";
import "../../testing/register.ts";
import { CONTAINER, NaiveTree } from "../support/naive-tree.ts";
import { sized } from "../support/size.ts";

const ACLS = [31, 23].map((perms) => [{ scheme: "world", id: "anyone", perms }]);
/** Seed 31 has a fuzzy snapshot whose digest matches although one of its ACLs is wrong. */
const SEEDS = Array.from({ length: Number(process.env["PAST_SEEDS"] ?? sized(8, 120)) }, (_, i) => i + 31);
const ignore = () => {};

async function write({ connect, random, sleep }) {
  const pick = (items) => items[Math.floor(random() * items.length)];
  const path = () => pick(["/a", "/b", "/c"]) + pick(["", "/x", "/y", "/x/1", "/x/2"]);
  const data = () => pick([null, "", "text", Uint8Array.of(0xff, 0, random() * 256)]);
  const mode = () => pick(["persistent", "persistent", "persistent", "ephemeral", "container"]);
  const operation = () =>
    pick([
      { type: "create", path: path(), data: data(), mode: mode(), acl: pick(ACLS) },
      { type: "create", path: path(), data: data() },
      { type: "setData", path: path(), data: data() },
      { type: "delete", path: path() },
    ]);
  for (;;) {
    const zk = await connect({ sessionTimeout: 400 });
    for (let left = 25; left > 0 && !zk.over; left--) {
      const burst = [
        () => zk.multi([operation()]),
        () => zk.multi([operation(), operation()]),
        () => zk.create(path(), data(), { mode: mode() }),
        () => zk.setData(path(), data()),
        () => zk.setACL(path(), pick(ACLS)),
        () => zk.delete(path()),
      ];
      await Promise.all([1, 2, 3].map(() => pick(burst)().catch(ignore)));
      if (random() < 0.2) await sleep(150);
    }
    await zk.close();
  }
}

/** Returns copies of the servers' disks from during and after the run, and each txn that reached a disk. */
async function simulateHistory(seed) {
  const digestEnabled = seed % 4 !== 0;
  const config = {
    digestEnabled,
    snapCount: 40,
    commitLogCount: 10,
    purgeInterval: seed % 2 === 0 ? 700 : 0,
    containerCheckInterval: 300,
    sizes: { snapshotNodes: 1, batchBytes: 64, queueBytes: 4096, committedTxns: 10 },
  };
  let simulator;
  const truth = new DiskTruth(ignore, (host, only) => simulator.host(host).disk.files(only));
  const disks: Map<string, Uint8Array>[] = [];
  const body = async (world) => {
    for (const name of ["ann", "bob"]) world.process(name, write, { daemon: true, restartAfter: 50 });
    const random = world.random("faults");
    for (let round = 0; round < 4; round++) {
      await world.sleep(300);
      const victim = random() < 0.6 ? "leader" : "server1";
      if (random() < 0.5) world.crash(victim, 100 + random() * 500);
      else world.partition([["server1"], ["server2", "server3"]], 500);
      await world.sleep(300);
      const host = simulator.host(world.servers[(round + seed) % 3]);
      if (round > 0) disks.push(new Map(Array.from(host.disk.files(), ([name, bytes]) => [name, bytes.slice()])));
    }
  };
  const attach = (_, backend) => (simulator = backend.simulator);
  const { violation } = await runOnce({ seed, faults: [], jobsOnly: true, config }, body, {
    listeners: [truth],
    attach,
  });
  expect(violation).toBeUndefined();
  const spans = ["server1", "server2", "server3"].flatMap((name) =>
    spansOf(new Map(simulator.host(name).disk.files())),
  );
  return { disks: disks.filter((disk) => !disk.has("data/version-2/rewriting")), payloads: truth.payloads, spans };
}

const spansOf = (disk) => parseSpans(Buffer.from(disk.get(LINEAGE_FILE) ?? []).toString());

/** Apache's servers record no lineage. */
function filesOf(disk: Map<string, Uint8Array>, hasLineage: boolean): PastFiles {
  const entries = Array.from(disk, ([name, { length }]) => ({ name: name.split("/").at(-1)!, size: length }));
  return {
    snapshots: snapshotsIn(entries),
    logs: logsIn(entries),
    config: DEFAULT_SERVER_CONFIG,
    spans: hasLineage ? spansOf(disk) : [],
    read: (file, offset, length) => disk.get(file)!.subarray(offset, offset + length),
    onDamage: ignore,
  };
}

/** The tree after any txn, also one that was never committed: each leader goes on from the txn that its span names. */
class Model {
  readonly #payloads;
  readonly #spans;
  readonly #steps = new Map();

  constructor(payloads, spans) {
    this.#payloads = payloads;
    this.#spans = spans;
    const tree = (zxid) => {
      const naive = new NaiveTree();
      for (const one of this.chainTo(zxid)) {
        const { header, txn } = this.entry(one);
        naive.events.length = 0;
        naive.apply(header, txn);
        const acls = txn.type === OpCode.setACL ? [`changed ${txn.path}`] : [];
        const changes = [...naive.events.map(([kind, path]) => `${kind} ${path}`), ...acls];
        if (!this.#steps.has(one)) this.#steps.set(one, { nodes: nodesOf(naive), changes });
      }
    };
    for (const zxid of [...payloads.keys()].sort((a, b) => b - a)) if (!this.#steps.has(zxid)) tree(zxid);
    this.#steps.set(0, { nodes: nodesOf(new NaiveTree()) });
  }

  entry(zxid) {
    return readTxnEntry(new Reader(this.#payloads.get(zxid)))!;
  }
  /** The start of an epoch stands for the last txn before it. */
  txnAt(zxid) {
    return zxid > 0 && counterOf(zxid) === 0 ? this.txnAt(this.#spans.find(({ from }) => from === zxid).after) : zxid;
  }
  previous(zxid) {
    return this.txnAt(zxid - 1);
  }
  chainTo(zxid) {
    const chain: number[] = [];
    for (let at = this.txnAt(zxid); at > 0; at = this.previous(at)) chain.push(at);
    return chain.reverse();
  }
  after(zxid) {
    return this.#steps.get(this.txnAt(zxid));
  }
}

const lineOf = (path, data, acl, mode, version) =>
  JSON.stringify([path, data && [...data], acl[0].perms, mode, version]);

function nodesOf(naive: NaiveTree) {
  const nodes = [...naive.nodes].filter(([path]) => !path.startsWith("/zookeeper"));
  const modeOf = (owner) => (owner === 0n ? "persistent" : owner === CONTAINER ? "container" : "ephemeral");
  return new Map(
    nodes.map(([path, { data, acl, owner, version }]) => [path, lineOf(path, data, acl, modeOf(owner), version)]),
  );
}

const linesOf = (nodes) =>
  new Map(Array.from(nodes, ({ path, data, acl, mode, version }) => [path, lineOf(path, data, acl, mode, version)]));
const exported = (past) => linesOf(subtreeOf(past.tree, "/"));

/** Whether a snapshot that ended by `zxid`, and the logs, hold every txn up to it. */
function sufficesFor(files: PastFiles, model: Model) {
  const logged = new Set(Array.from(loggedFrom(files, 0), ({ zxid }) => zxid));
  const snapshots = files.snapshots.map((file) => ({ zxid: file.zxid, until: load(files, file)?.reader.writtenUntil }));
  return (zxid) => {
    const chain = model.chainTo(zxid);
    return snapshots.some(
      (snapshot) =>
        Math.max(snapshot.zxid, snapshot.until ?? Infinity) <= zxid &&
        (model.txnAt(snapshot.zxid) === 0 || chain.includes(model.txnAt(snapshot.zxid))) &&
        chain.every((one) => one <= snapshot.zxid || logged.has(one)),
    );
  };
}

const seen = { exact: 0, refused: 0, fuzzy: 0, epochStarts: 0, gaps: 0, purged: 0, ephemerals: 0, undone: 0 };

function checkExports(files: PastFiles, model: Model, zxids) {
  const suffices = sufficesFor(files, model);
  const ranges = reachOf(files);
  for (const zxid of zxids) {
    const past = treeAt(files, zxid);
    seen[past === undefined ? "refused" : "exact"]++;
    const isInRange = ranges.some(({ first, last }) => first.zxid <= zxid && zxid <= last.zxid);
    const isLogged = files.logs.length > 0 && past !== undefined && past.time !== undefined;
    if (past === undefined) expect(suffices(zxid), `the files suffice for ${zxid.toString(16)}`).toBe(false);
    else expect(exported(past), `at ${zxid.toString(16)}`).toEqual(model.after(zxid).nodes);
    if (isLogged && suffices(zxid)) expect(isInRange, `the reach has ${zxid.toString(16)}`).toBe(true);
    if (counterOf(zxid) > 2 && zxid % 7 !== 0) continue;
    const before = treeBefore(files, zxid);
    if (before !== undefined) expect(exported(before)).toEqual(model.after(model.previous(zxid)).nodes);
    else if (past?.time !== undefined)
      expect(suffices(model.previous(zxid)), `before ${zxid.toString(16)}`).toBe(false);
    if (before !== undefined && counterOf(zxid) === 1) seen.epochStarts++;
    const { time } = model.entry(zxid).header;
    const then = treeAtTime(files, time);
    if (then === undefined) continue;
    const next = Array.from(loggedFrom(files, 0)).find((logged) => logged.time > time)!;
    expect(exported(then)).toEqual(model.after(model.previous(next.zxid)).nodes);
  }
}

function checkHistory(files: PastFiles, model: Model) {
  const listed = new Map<number, string[]>();
  const stretches = [];
  let firstDelete;
  for (const one of changesBelow(files, "/")) {
    if (one.kind === "stretch") stretches.push(one);
    else {
      const kind = "parentCVersion" in one.txn ? "created" : "version" in one.txn ? "changed" : "deleted";
      listed.set(one.zxid, [...(listed.get(one.zxid) ?? []), `${kind} ${one.txn.path}`]);
      if (one.endsSession) seen.ephemerals++;
      else if (one.txn.type === OpCode.delete && one.zxid % 5 === 0) firstDelete ??= one;
    }
  }
  seen.gaps += Math.max(0, stretches.length - 1);
  for (const { first, last } of stretches)
    for (const zxid of model.chainTo(last.zxid).filter((one) => one >= first.zxid))
      expect(listed.get(zxid)?.toSorted() ?? [], zxid.toString(16)).toEqual(model.after(zxid).changes.toSorted());

  const before = firstDelete && treeBefore(files, firstDelete.zxid);
  const nodes = before && deletedBy(files, before, { root: "/", session: firstDelete.session })?.nodes;
  if (nodes === undefined) return;
  seen.undone++;
  const expected = new Map();
  for (const zxid of model.chainTo(stretches.at(-1).last.zxid).filter((one) => one >= firstDelete.zxid)) {
    const { header, txn } = model.entry(zxid);
    if (header.clientId !== firstDelete.session || txn.type === OpCode.closeSession) continue;
    const deleted = model.after(zxid).changes.flatMap((change) => /^deleted (.*)/.exec(change)?.[1] ?? []);
    for (const path of deleted) {
      const line = model.after(model.previous(zxid)).nodes.get(path);
      if (line !== undefined && !expected.has(path)) expected.set(path, line);
    }
  }
  const lines = linesOf(nodes);
  for (const [path, line] of expected) expect(lines.get(path)).toBe(line);
  const others = [...lines.keys()].filter((path) => !expected.has(path));
  for (const path of others)
    expect([...expected.keys()].some((one) => one.startsWith(path === "/" ? path : `${path}/`))).toBe(true);
}

test.each(SEEDS)("seed %i: an export is the model's tree, or is refused for lack of files", async (seed) => {
  const { disks, payloads, spans } = await simulateHistory(seed);
  const model = new Model(payloads, [...spans, ...disks.flatMap(spansOf)]);
  for (const [i, disk] of disks.entries()) {
    const files = filesOf(disk, (seed + i) % 3 > 0);
    seen.purged += Number(!files.snapshots.some(({ zxid }) => zxid === 0));
    seen.fuzzy += files.snapshots.filter((file) => (load(files, file)?.reader.writtenUntil ?? 0) > file.zxid).length;
    checkExports(files, model, [...payloads.keys()]);
    checkHistory(files, model);
    // A log that is lost in the middle must lead to refusals, and never to another tree.
    const lost = files.logs[1 + (seed % 3)];
    if (i > 0 || lost === undefined || lost === files.logs.at(-1)) continue;
    disk.delete(lost.file);
    checkExports(filesOf(disk, true), model, [...payloads.keys()]);
    checkHistory(filesOf(disk, true), model);
  }
});

test("the seeds reach fuzzy snapshots, purges, fail-overs, gaps and refusals", () => {
  expect(
    Object.keys(seen).filter((name) => seen[name] === 0),
    JSON.stringify(seen),
  ).toEqual([]);
  if (process.env["PAST_SEEDS"]) console.log(seen);
});
