/** If a restart would lose nothing, clients keep their connections, and no operator is needed. */
import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import path from "node:path";
import { gunzipSync } from "node:zlib";
import { expect, onTestFinished, test, vi } from "vitest";
import { Inventory } from "../../net/host/inventory.ts";
import { runVivarium } from "../support/launch.ts";
import {
  COMPLETE,
  compress,
  errorsOf,
  filesOf,
  logs,
  posix,
  remove,
  replace,
  underWrites,
  withNodes,
} from "./changed-files.ts";
import { ADMIN, eventually, leaderFirst, startThree } from "./site.ts";
import { fullOnly } from "../support/size.ts";

const snapshotsOf = (site) => filesOf(site, "snapshot.").filter((file) => /\.[0-9a-f]+$/.test(file));
const spare = (site, file) => site.path(path.basename(file));
const removeBelow = (site, bytes) => eachFile(site, (file) => fs.statSync(file).size < bytes && remove(file));

/** The server may rename or remove a file meanwhile. */
function eachFile(site, act) {
  for (const file of filesOf(site, "")) {
    try {
      if (!file.endsWith(".tmp")) act(file);
    } catch (error) {
      if (error.code !== "ENOENT") throw error;
    }
  }
}

function unpack(file) {
  const bytes = gunzipSync(fs.readFileSync(`${file}.gz`));
  fs.writeFileSync(file, bytes);
  remove(`${file}.gz`);
}

/** Resolves once each of so many servers has ended a check that began after this call. */
async function checked(servers) {
  const inspect = vi.spyOn(Inventory.prototype, "inspect");
  const countOf = (inventory) => inspect.mock.contexts.filter((one) => one === inventory).length;
  await eventually(() => expect(new Set(inspect.mock.contexts.filter((one) => countOf(one) > 1)).size).toBe(servers));
  inspect.mockRestore();
}

/** `costs` is the most that clients may notice. */
const JOBS = [
  {
    name: "a backup",
    costs: "nothing",
    run: (site) => eachFile(site, (file) => fs.copyFileSync(file, spare(site, file))),
  },
  {
    name: "a purge",
    costs: "nothing",
    run(site) {
      const [oldest] = snapshotsOf(site);
      expect(runVivarium(["data", "purge", site.file]).status).toBe(0);
      expect(fs.existsSync(oldest)).toBe(false);
    },
  },
  {
    name: "chown",
    costs: "nothing",
    run: (site) => eachFile(site, (file) => fs.chownSync(file, process.getuid(), process.getgid())),
  },
  {
    name: "hard links",
    costs: "nothing",
    run: (site) => eachFile(site, (file) => fs.linkSync(file, spare(site, file))),
  },
  {
    name: "a copy in place of a snapshot",
    costs: "nothing",
    run: (site) => replace(snapshotsOf(site).at(-1)),
  },
  ...fullOnly({ name: "a cleaner of empty files", costs: "a delay", run: (site) => removeBelow(site, 1) }),
  { name: "a cleaner of small files", costs: "a delay", run: (site) => removeBelow(site, 300) },
  {
    name: "a cleaner beside an old snapshot",
    costs: "a delay",
    run(site) {
      fs.copyFileSync(snapshotsOf(site)[0], site.path("data/version-2/snapshot.1"));
      removeBelow(site, 300);
    },
  },
  {
    name: "gzip of a snapshot, and a late gunzip",
    costs: "an election",
    async run(site) {
      const file = snapshotsOf(site).at(-1);
      compress(file);
      await logs(site, "was removed");
      unpack(file);
    },
  },
];

posix.each(JOBS)("on three members under writes, $name costs $costs", async ({ costs, run }) => {
  const sites = await startThree("preAllocSize=64", "admin.rateLimiterIntervalInMS=0", ...ADMIN);
  const { more, failed, expectAfterKill } = await underWrites(sites, 1);
  for (let i = 0; i < 3; i++) {
    await more();
    for (const site of sites)
      expect((await site.http("snapshot?streaming=false", { headers: { authorization: "ip" } })).status).toBe(200);
  }
  for (const site of sites) site.log = "";
  await Promise.all(sites.map(async (site) => run(site)));
  if (costs !== "nothing") for (const site of sites) await logs(site, COMPLETE);
  await checked(3);
  await leaderFirst(sites);
  await more();
  for (const site of sites) expect(await site.word("srvr why")).not.toContain("Waiting");
  if (costs === "nothing") expect(sites.flatMap(errorsOf)).toEqual([]);
  if (costs !== "an election") {
    expect(failed).toEqual([]);
    for (const site of sites) expect(site.log).not.toContain("leaving the role");
  }
  await expectAfterKill();
});

posix("a single server silently writes its oldest mark again after a cleaner of superseded files", async () => {
  const { site, zk } = await withNodes(1, "snapCount=10");
  while (snapshotsOf(site).length < 4) await zk.setData("/", "");
  site.log = "";
  for (const name of ["snapshot.0", "log.1", "newestLog.1"]) remove(site.path(`data/version-2/${name}`));
  await eventually(() => expect(fs.existsSync(site.path("data/version-2/reached.1"))).toBe(true));
  await zk.create("/later");
  expect(await site.word("mntr")).toContain("zk_lost_files_count\t0\n");
  expect(errorsOf(site)).toEqual([]);
  expect(site.log).not.toContain(COMPLETE);
});

test.each(["stat statfs readdir open", "stat"])(
  "a dataDir that stalls in %s holds one thread, and writes go on",
  async (calls) => {
    const { site, zk } = await withNodes(1, "dataLogDir=./log", ...ADMIN);
    const stalled = [];
    const restore = () => {
      vi.restoreAllMocks();
      syncBuiltinESMExports();
      for (const resume of stalled.splice(0)) resume();
    };
    onTestFinished(restore);
    for (const module of [fs, fs.promises])
      for (const name of calls.split(" ")) {
        const call = module[name];
        vi.spyOn(module, name).mockImplementation((...args) =>
          String(args[0]).startsWith(site.path("data"))
            ? new Promise((resume) => stalled.push(resume)).then(() => call(...args))
            : call(...args),
        );
      }
    syncBuiltinESMExports();
    const answers = [1, 2, 3].flatMap(() => [site.word("dirs"), site.http("dirs")]);
    // The check and the gauge of free space come due meanwhile.
    for (const end = performance.now() + 2000; performance.now() < end;) await zk.setData("/", await site.word("mntr"));
    expect(stalled).toHaveLength(1);
    restore();
    await Promise.all(answers);
  },
);
