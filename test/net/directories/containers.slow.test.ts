/** One process at a time uses a directory, in whichever container of the machine it runs, and only while it lives. */
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import fs from "node:fs";
import { expect, onTestFinished } from "vitest";
import { diagnose } from "../../../net/doctor/doctor.ts";
import { CONTAINER, testWith } from "../../support/features.ts";
import { COMMAND } from "../../support/project.ts";
import { until } from "../../support/until.ts";
import { COMPLETE, lockOf, logs } from "../changed-files.ts";
import { Site } from "../site.ts";

const test = testWith("namespaces", "flock");
const IN_USE = "is in use by another process, which may run in another container";
const newSite = (...lines: string[]) => new Site("preAllocSize=16", "clientPortAddress=0.0.0.0", ...lines);

function inContainer(...args: string[]) {
  const child = spawn(CONTAINER[0], [...CONTAINER.slice(1), process.execPath, COMMAND, ...args]);
  let output = "";
  for (const stream of [child.stdout, child.stderr]) stream.on("data", (chunk) => (output += chunk));
  const ended = once(child, "close").then(([code]) => ({ code, output }));
  onTestFinished(async () => void (child.kill("SIGKILL"), await ended));
  return {
    ended,
    /** False if it exits instead. */
    async starts() {
      await until("the server starts or exits", () => child.exitCode !== null || output.includes("binding to port"));
      return child.exitCode === null;
    },
    signal: (signal: string) =>
      process.kill(Number(fs.readFileSync(`/proc/${child.pid}/task/${child.pid}/children`, "utf8")), signal),
  };
}

async function expectRefusal(site: Site, directory: string) {
  const second = inContainer("serve", site.file);
  expect(await second.starts()).toBe(false);
  expect(await second.ended).toEqual({ code: 3, output: expect.stringContaining(`${directory} ${IN_USE}`) });
}

test("a server, a repair and a seed in another container are refused, and leave the holder's files alone", async () => {
  const site = await new Site("preAllocSize=16", "dataLogDir=./log").start();
  const zk = await site.connect();
  await zk.create("/before");
  const names = () => ["data", "log"].map((volume) => fs.readdirSync(site.path(volume), { recursive: true }));
  const before = names();
  await expectRefusal(site, site.path("data"));
  await expectRefusal(newSite(`dataLogDir=${site.path("log")}`), site.path("log"));
  for (const command of [
    ["data", "repair", site.file, "--yes"],
    ["backup", "seed", site.file, site.path("data/version-2/snapshot.0"), "--yes"],
  ])
    expect(await inContainer(...command).ended).toEqual({ code: 3, output: expect.stringContaining(IN_USE) });
  expect(names()).toEqual(before);
  await zk.create("/after");
});

test("a stopped holder keeps the directory, but neither its copies nor, once it is killed, the directory", async () => {
  const site = newSite();
  const holder = inContainer("serve", site.file);
  expect(await holder.starts()).toBe(true);
  holder.signal("SIGSTOP");
  await expect(site.start()).rejects.toThrow(IN_USE);

  const copies = [
    (to) => fs.promises.cp(site.path("data"), to, { recursive: true }),
    (to) => execFileSync("cp", ["-a", site.path("data"), to]),
    (to) => execFileSync("sh", ["-c", 'mkdir "$1" && tar -cC "$0" . | tar -xC "$1"', site.path("data"), to]),
  ];
  for (const copy of copies) {
    const other = new Site("preAllocSize=16");
    await copy(other.path("data"));
    expect(await (await other.start()).server.stop()).toMatchObject({ code: 0 });
  }

  holder.signal("SIGKILL");
  await holder.ended;
  expect(await inContainer("serve", site.file).starts()).toBe(true);
});

test("of containers that start at once, exactly one gets the directories", async () => {
  const site = newSite("dataLogDir=./log");
  const servers = [1, 2, 3].map(() => inContainer("serve", site.file));
  expect((await Promise.all(servers.map((server) => server.starts()))).filter(Boolean)).toHaveLength(1);
});

test.for([
  ["its lock file is removed", (site) => fs.rmSync(lockOf(site))],
  ["its directory is moved away", (site) => fs.renameSync(site.path("data"), site.path("moved"))],
])("a server still keeps other containers out after %s", async ([, act]) => {
  const site = await new Site("preAllocSize=16").start();
  act(site);
  await logs(site, COMPLETE);
  await expectRefusal(site, site.path("data"));
  await site.server.stop();
  expect(await (await site.start()).server.stop()).toMatchObject({ code: 0 });
});

test("doctor tells whether a server in another container may have the only copy of damaged data", async () => {
  const site = newSite();
  const holder = inContainer("serve", site.file);
  expect(await holder.starts()).toBe(true);
  holder.signal("SIGSTOP");
  site.write("data/version-2/log.1", "This is not the header of a log.");
  site.add("clientPortAddress=127.0.0.1");
  const report = async () => JSON.stringify(await diagnose(site.file, {}));
  expect(await report()).toContain("a server is running on this directory");
  holder.signal("SIGKILL");
  await holder.ended;
  expect(await report()).not.toContain("a server is running on this directory");
});
