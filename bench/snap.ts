/** `npm run bench:snap`: a large tree reaches an empty member, and then a stale one, while a client writes. Linux only. */
import { spawn } from "node:child_process";
import type { ChildProcess } from "node:child_process";
import { once } from "node:events";
import fs from "node:fs";
import path from "node:path";
import { createInterface } from "node:readline";
import { whole } from "../cli/options/integer.ts";
import { connect } from "../net/client.ts";
import { freePort } from "../real/servers/free-port.ts";
import { temporaryDirectory } from "../test/interop/support/processes.ts";
import { ROOT } from "../test/support/project.ts";
import { script } from "../test/support/script.ts";

const { megabytes, value } = script("bench:snap", "time and memory of a SNAP under write load")
  .option("--megabytes <n>", "data in the tree, in MiB", whole(1), 2048)
  .option("--value <bytes>", "data of a node", whole(1), 10_000)
  .parse()
  .opts<{ megabytes: number; value: number }>();

const WRITERS = 8;
const directory = temporaryDirectory("snap");
const ports: number[] = [];
while (ports.length < 9) ports.push(await freePort());
const members = [1, 2, 3].map(
  (id) => `server.${id}=127.0.0.1:${ports[id + 2]}:${ports[id + 5]};127.0.0.1:${ports[id - 1]}`,
);
const running = new Set<ChildProcess>();
let rolesLeft = 0;

/** Resolves when the member serves. */
function start(id: number): Promise<ChildProcess> {
  const dataDir = path.join(directory, String(id));
  fs.mkdirSync(dataDir, { recursive: true });
  fs.writeFileSync(`${dataDir}/myid`, String(id));
  // The last line keeps the leader from sending its log instead of the tree.
  const lines = [`dataDir=${dataDir}`, "tickTime=2000", "initLimit=10", "syncLimit=5", "forceSnapshotSync=true"];
  fs.writeFileSync(`${dataDir}/zoo.cfg`, [...members, ...lines].join("\n"));
  const server = spawn(process.execPath, [path.join(ROOT, "dist/cli/main.js"), "serve", `${dataDir}/zoo.cfg`], {
    stdio: ["ignore", "pipe", "inherit"],
  });
  running.add(server);
  return new Promise((resolve, reject) => {
    server.on("exit", () => (running.delete(server), reject(new Error(`server ${id} exited`))));
    createInterface({ input: server.stdout }).on("line", (line) => {
      const { msg, level } = JSON.parse(line) as { msg: string; level: number };
      if (level >= 40 || msg === "synchronizing a learner") console.error(`server ${id}: ${line}`);
      if (msg === "leaving the role") rolesLeft++;
      if (msg === "leading" || msg === "following") resolve(server);
    });
  });
}

function mebibytes({ pid }: ChildProcess, key: "VmRSS" | "VmHWM"): number {
  return Number(new RegExp(`${key}:\\s*(\\d+)`).exec(fs.readFileSync(`/proc/${pid}/status`, "utf8"))![1]) >> 10;
}

function inParallel(work: () => Promise<void>): Promise<void[]> {
  return Promise.all(Array.from({ length: WRITERS }, work));
}

try {
  // Of two empty members, the higher id leads.
  const [, leader] = await Promise.all([start(1), start(2)]);
  const zk = await connect(`127.0.0.1:${ports[1]}`);
  const data = new Uint8Array(value).fill(7);
  const nodes = Math.ceil((megabytes * 2 ** 20) / value);
  const batch = Math.ceil(500_000 / (value + 100));
  let created = 0;
  await inParallel(async () => {
    while (created < nodes) {
      const multi = zk.transaction();
      for (let i = 0; i < batch && created < nodes; i++) multi.create(`/n${created++}`, data);
      await multi.commit();
    }
  });
  console.log(`${nodes} nodes of ${value} bytes; the leader holds them in ${mebibytes(leader, "VmRSS")} MiB`);

  for (const kind of ["empty", "stale"]) {
    const [began, steady] = [performance.now(), mebibytes(leader, "VmRSS")];
    const load = { isOn: true, writes: 0, longest: 0 };
    const writing = inParallel(async () => {
      while (load.isOn) {
        const sent = performance.now();
        await zk.setData(`/n${load.writes++ % nodes}`, data);
        load.longest = Math.max(load.longest, performance.now() - sent);
      }
    });
    const member = await start(3);
    const seconds = (performance.now() - began) / 1000;
    load.isOn = false;
    await writing;
    const peak = mebibytes(member, "VmHWM");
    console.log(
      `${kind} member: serves after ${seconds.toFixed(1)} s, peak ${peak} MiB (${(peak / steady).toFixed(2)} of the leader); ` +
        `${Math.round(load.writes / seconds)} writes/s, longest ${Math.round(load.longest)} ms; ${rolesLeft} roles left`,
    );
    member.kill("SIGKILL");
    await once(member, "exit");
  }
  await zk.close();
} finally {
  await Promise.all([...running].map((server) => (server.kill("SIGKILL"), once(server, "exit"))));
}
