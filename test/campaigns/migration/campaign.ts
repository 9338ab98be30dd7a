/**
 * Follows migration.md under writes, from Apache's servers with the data of years. Each member is away long enough to be
 * sent a snapshot. For comparison, a second ensemble on the same files goes through the same steps and stays on Apache.
 */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { whole } from "../../../cli/options/integer.ts";
import type { Member } from "../../interop/support/ensemble.ts";
import { Ensemble } from "../../interop/support/ensemble.ts";
import { metric, overwriteBusyNode } from "../../interop/support/old-members.ts";
import { removeDirectory, run, temporaryDirectory } from "../../interop/support/processes.ts";
import type { ServerKind } from "../../interop/support/servers.ts";
import { COUNTERS, writeOldData } from "../../support/old-data.ts";
import { COMMAND } from "../../support/project.ts";
import type { Campaign } from "../runner.ts";
import { startWriter } from "./writers.ts";

const MIB = 2 ** 20;
const TIMEOUT = 180_000;
/** Apache's default. */
const PRE_ALLOC_BYTES = 64 * MIB;
/** The default too. Apache's leader sends a DIFF as long as one log has all that a member lacks. */
const SNAP_COUNT = 100_000;

function statsIn({ dataDir }: Member) {
  const directory = path.join(dataDir, "version-2");
  return fs.readdirSync(directory).flatMap((name) => {
    const stat = fs.statSync(path.join(directory, name), { throwIfNoEntry: false });
    return stat === undefined ? [] : { name, used: stat.blocks * 512 };
  });
}
const usedBytes = (member: Member) => statsIn(member).reduce((sum, { used }) => sum + used, 0);

async function vivarium(...args: string[]) {
  const { code, output } = await run(process.execPath, [COMMAND, ...args], { timeout: TIMEOUT });
  assert.equal(code, 0, `vivarium ${args.join(" ")}: ${output}`);
  return output;
}

async function syncsBy(leader: Member) {
  return { snaps: await metric(leader, "snap_count"), diffs: await metric(leader, "diff_count") };
}

/** Steps 1 to 3 of the manual, except for the copy of the directory. */
async function replace(ensemble: Ensemble, member: Member, kind: ServerKind) {
  await member.stop();
  await ensemble.awaitLeader(TIMEOUT);
  await ensemble.awaitServing(
    TIMEOUT,
    ensemble.members.filter((other) => other !== member),
  );
  const leader = await ensemble.awaitLeader(TIMEOUT);
  const snapshotBytes = Math.max(...statsIn(member).map(({ name, used }) => (name.startsWith("snapshot.") ? used : 0)));
  await overwriteBusyNode(leader, SNAP_COUNT);

  const before = { ...(await syncsBy(leader)), used: usedBytes(member) };
  let peak = before.used;
  const sampling = setInterval(() => (peak = Math.max(peak, usedBytes(member))), 250);
  const began = performance.now();
  await ensemble.restart(member, kind, TIMEOUT).finally(() => clearInterval(sampling));
  const seconds = (performance.now() - began) / 1000;
  const used = usedBytes(member);
  const { snaps, diffs } = await syncsBy(leader);
  assert.ok(snaps > before.snaps, `member ${member.id} was sent no snapshot`);
  assert.match(await vivarium("status", member.configFile), /^Mode: follower$/m);
  return {
    server: kind,
    leader: leader.kind,
    attempts: snaps - before.snaps + diffs - before.diffs,
    seconds: Number(seconds.toFixed(1)),
    snapshotMiB: Math.round(snapshotBytes / MIB),
    peakGrowthMiB: Math.round((Math.max(peak, used) - before.used) / MIB),
    keptLogs: statsIn(member).filter(({ name }) => /^truncated-\d+-log/.test(name)).length,
    growthMiB: Math.round((used - before.used) / MIB),
  };
}

async function replaceAll(ensemble: Ensemble, verifyWrites: () => Promise<unknown>, kind: ServerKind) {
  const { members } = ensemble;
  if (kind === "vivarium") for (const member of members) await vivarium("doctor", member.configFile);
  const leader = await ensemble.awaitLeader(TIMEOUT);
  const joins = [];
  for (const member of [...members.filter((other) => other !== leader), leader]) {
    joins.push(await replace(ensemble, member, kind));
    console.error(`member ${member.id}: ${JSON.stringify(joins.at(-1))}`);
    await verifyWrites();
  }
  return joins;
}

/** After a restart, each member has every acknowledged write and the old nodes, and no digest has differed from Apache's. */
async function verify(ensemble: Ensemble, verifyWrites: () => Promise<unknown>, nodes: number) {
  for (const member of ensemble.members) {
    assert.equal(await metric(member, "digest_mismatches_count"), 0);
    assert.equal(await metric(member, "histories_set_aside"), 0);
    await ensemble.restart(member, "vivarium", TIMEOUT);
    await ensemble.awaitServing(TIMEOUT);
    await verifyWrites();
    assert.ok((await metric(member, "znode_count")) > nodes);
  }
  assert.deepEqual(ensemble.alarms(), []);
}

async function migrate(kind: ServerKind, source: string, nodes: number) {
  const ensemble = await Ensemble.prepare({
    kinds: ["apache", "apache", "apache"],
    proxied: false,
    javaFlags: ["-Xmx3g"],
    // The election for secret passwords would add to the synchronizations of the last join.
    config: { preAllocSize: PRE_ALLOC_BYTES / 1024, secretSessionPasswords: false },
  });
  const writers = [];
  try {
    for (const member of ensemble.members) execFileSync("cp", ["-R", `${source}/.`, member.dataDir]);
    // Otherwise a server's first fsync would wait for gigabytes.
    execFileSync("sync", ["--file-system", ensemble.directory]);
    for (const member of ensemble.members) member.launch();
    await ensemble.awaitServing(TIMEOUT);
    for (const node of Object.keys(COUNTERS)) writers.push(await startWriter(ensemble.connectString, node));
    const verifyWrites = () => Promise.all(writers.map((writer) => writer.verify(ensemble.members)));
    const joins = await replaceAll(ensemble, verifyWrites, kind);
    if (kind === "vivarium") await verify(ensemble, verifyWrites, nodes);
    console.log(`${kind}: the sessions have made ${(await verifyWrites()).join(", ")} writes, and none is lost`);
    return joins;
  } finally {
    await Promise.allSettled(writers.map((writer) => writer.stop()));
    await ensemble.close();
    removeDirectory(ensemble.directory);
  }
}

export const campaign: Campaign<{ nodes: number; logs: number }> = {
  about: "migrates an old ensemble from Apache's servers under writes, and compares each join with Apache's",
  options: (command) =>
    command
      .option("--nodes <n>", "the nodes of the tree", whole(1), 1_000_000)
      .option("--logs <n>", "the logs of each member, with 1.03 MiB of txns each", whole(1), 2000),
  async run({ nodes, logs }, runner) {
    const source = temporaryDirectory("old-data");
    writeOldData(source, {
      nodes,
      logs,
      txnsPerLog: 1000,
      valueBytes: 1003,
      preAllocBytes: PRE_ALLOC_BYTES,
      logsPerSnapshot: Math.ceil(logs / 4),
      logsPerEpoch: 20,
    });
    const ours = await migrate("vivarium", source, nodes);
    const apache = await migrate("apache", source, nodes);
    console.table([...ours, ...apache]);
    for (const [step, { attempts, keptLogs, peakGrowthMiB, snapshotMiB }] of ours.entries()) {
      if (attempts !== 1) runner.fail(`join ${step + 1} took ${attempts} attempts`);
      if (keptLogs < logs) runner.fail(`join ${step + 1} kept only ${keptLogs} logs`);
      if (peakGrowthMiB - apache[step].peakGrowthMiB > Math.max(1, snapshotMiB))
        runner.fail(`join ${step + 1} took over a snapshot more disk space than Apache's`);
    }
    return { joins: ours.length };
  },
};
