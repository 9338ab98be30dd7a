/**
 * Keeps three members under a paced load, with frequent snapshots. Each round renews their certificate, causes an
 * election and purges. No member is restarted, because a restart would hide a leak.
 */
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { whole } from "../../../cli/options/integer.ts";
import { connect } from "../../../net/client/client.ts";
import { freePort } from "../../../real/servers/free-port.ts";
import { issue, keyStoreOf } from "../../net/tls/issue.ts";
import { until } from "../../support/until.ts";
import { type Campaign, range } from "../runner.ts";
import { levelsOf, type Usage } from "./levels.ts";
import { Member } from "./member.ts";

const ROUND_MS = 20_000;
const BATCH_MS = 250;
const NODES = range(0, 25).map((i) => `/n${i}`);
const DATA = "x".repeat(1000);
/** Each election may leave a kept file. Under the default limit, those would level off only after the run. */
const SETTINGS = `tickTime=500 initLimit=20 syncLimit=5 maxSessionTimeout=60000 snapCount=400 preAllocSize=64
  autopurge.keptSizeLimitInKb=128 clientPortAddress=127.0.0.1 sslQuorum=true sslQuorumReloadCertFiles=true`.split(
  /\s+/,
);

function leaderOf(members: readonly Member[]): Promise<Member> {
  return until("the members serve", async () => {
    await pause(BATCH_MS);
    const modes = await Promise.all(members.map((member) => member.mode()));
    return modes.every(Boolean) && members[modes.indexOf("leader")];
  });
}

async function replaceLeader(members: readonly Member[]): Promise<void> {
  const leader = await leaderOf(members);
  leader.child.kill("SIGSTOP");
  await leaderOf(members.filter((member) => member !== leader));
  leader.child.kill("SIGCONT");
  await leaderOf(members);
}

/** One session writes and reads until `end`. Returns the number of acknowledged writes. */
async function load(members: readonly Member[], end: number): Promise<number> {
  const zk = await connect(members.map(({ port }) => `127.0.0.1:${port}`).join(), { sessionTimeout: 30_000 });
  // They exist from the first round on.
  await Promise.allSettled(NODES.map((node) => zk.create(node)));
  let writes = 0;
  while (performance.now() < end) {
    const calls = NODES.flatMap((node) => [zk.setData(node, DATA).then(() => writes++), zk.getData(node)]);
    await Promise.allSettled([...calls, pause(BATCH_MS)]);
  }
  await zk.close();
  return writes;
}

export const campaign: Campaign<{ minutes: number }> = {
  about: "checks that open files, disk and memory level off under snapshots, purges, elections and new certificates",
  // Resident memory can rise for seven minutes, which must end before the middle of the run.
  options: (command) => command.option("--minutes <n>", "how long", whole(1), 18),
  async run({ minutes }, runner) {
    const root = fs.mkdtempSync(path.join(os.tmpdir(), "vivarium-soak-"));
    const members: Member[] = [];
    process.on("exit", () => {
      for (const { child } of members) child.kill("SIGKILL");
      fs.rmSync(root, { recursive: true, maxRetries: 5 });
    });
    for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => process.exit(1));
    const ca = issue("ca", undefined, { isCa: true });
    const [keyStore, trustStore] = [path.join(root, "member.pem"), path.join(root, "ca.pem")];
    const renew = (): void => {
      fs.writeFileSync(`${keyStore}.new`, keyStoreOf([issue("member", ca)]));
      fs.renameSync(`${keyStore}.new`, keyStore);
    };
    fs.writeFileSync(trustStore, ca.pem);
    renew();
    const lines = [
      ...SETTINGS,
      `ssl.quorum.keyStore.location=${keyStore}`,
      `ssl.quorum.trustStore.location=${trustStore}`,
    ];
    for (const id of range(1, 3)) lines.push(`server.${id}=127.0.0.1:${await freePort()}:${await freePort()}`);
    for (const id of range(1, 3)) members.push(new Member(path.join(root, `${id}`), id, await freePort(), lines));
    await leaderOf(members);

    const done = { writes: 0, elections: 0, filesPurged: 0, filesRemoved: 0, reloads: 0 };
    const samples: Usage[][] = [];
    for (const round of range(0, (minutes * 60_000) / ROUND_MS)) {
      renew();
      const [writes] = await Promise.all([load(members, performance.now() + ROUND_MS), replaceLeader(members)]);
      done.writes += writes;
      done.elections++;
      for (const [i, member] of members.entries()) {
        if (i === round % members.length) done.filesPurged += await member.purge();
        else done.filesRemoved += member.removeOldFiles();
      }
      samples.push(members.map((member) => member.usage()));
      runner.progress(`${writes} writes; member 1: ${JSON.stringify(samples.at(-1)![0])}`);
    }
    for (const [i, { log }] of members.entries()) {
      done.reloads += log.match(/reloaded TLS certificates/g)?.length ?? 0;
      for (const { name, thirds, isLevel } of levelsOf(samples.map((sample) => sample[i]!))) {
        const line = `member ${i + 1}, ${name}, the median of each third: ${thirds.join(", ")}`;
        if (isLevel) console.log(line);
        else runner.fail(`does not level off: ${line}`);
      }
    }
    console.log(done);
    return done;
  },
};
