/** What a server without its data or its `myid` advises, and that the advice works. */
import { execFile } from "node:child_process";
import fs from "node:fs";
import { promisify } from "node:util";
import { expect, test } from "vitest";
import { ASK_WHY } from "../../../core/protocol/words.ts";
import { diagnose } from "../../../net/doctor/doctor.ts";
import { freePort } from "../../../real/servers/free-port.ts";
import { testWith } from "../../support/features.ts";
import { COMMAND, ROOT } from "../../support/project.ts";
import { failCalls } from "../failing-calls.ts";
import { eventually, leaderFirst, Site, startAll, threeSites } from "../site.ts";

const MOUNTS = "check that the volumes of dataDir and dataLogDir are mounted";
const SAMPLE = ["db.autocreate=false"];
const RELEASE = JSON.parse(fs.readFileSync(`${ROOT}/package.json`, "utf8")).version;

const failureOf = (site: Site): Promise<string> =>
  site.start().then(
    () => "",
    ({ message }) => message,
  );
const firstLine = ({ log }: Site): string => log.split("\n")[0]!;

async function doctor(site: Site): Promise<string> {
  const { findings } = await diagnose(site.file, {});
  return findings.map(({ severity, message }) => `${severity} ${message}`).join("\n");
}

function vivarium(...args: string[]): Promise<string> {
  return new Promise((resolve) => execFile(process.execPath, [COMMAND, ...args], (_, out, err) => resolve(out + err)));
}

test("members without a database start after the advised steps, and an emptied one joins without them", async () => {
  const sites = await threeSites(SAMPLE);
  const [one] = sites as [Site];
  const advice = `dataDir: there is no database.* First ${MOUNTS}.* Only if this ensemble never had data, create the empty file`;
  expect(await doctor(one)).toMatch(new RegExp(`^warning .*${advice}`, "m"));
  expect((await diagnose(one.file, {})).ok).toBe(true);
  await one.start();
  expect(firstLine(one)).toBe(`info starting {"release":"${RELEASE}","serverId":1}`);
  expect(one.log).toMatch(new RegExp(`^warn .*${advice}`, "m"));
  await one.server.stop();

  for (const site of sites) site.write("data/initialize", "");
  expect(await doctor(one)).toMatch(
    new RegExp(
      `initialize allows the next start .* First ${MOUNTS}. Keep the file only if this ensemble never had data`,
    ),
  );
  const emptied = (await startAll(sites))[2]!;
  expect(emptied.log).toContain(`info starting without data; if this server had data, stop it, and ${MOUNTS}`);
  await emptied.server.stop();
  fs.rmSync(emptied.path("data/version-2"), { recursive: true });
  await emptied.start();
  await leaderFirst(sites);
});

/** The status of a member, once it waits with that name. */
const statusWith = (site: Site, name: string): Promise<string> =>
  eventually(async () => {
    const status = await site.word(`srvr${ASK_WHY}`);
    expect(status).toContain(`\nName: ${name}\n`);
    return status;
  });

/** Runs the command in the status that starts an empty ensemble, as a shell reads it. */
function startEmpty(status: string): Promise<unknown> {
  const [, words] = /run "vivarium (data accept-loss .* --empty)" on a voter/.exec(status)!;
  return promisify(execFile)("sh", ["-c", `"$0" "$1" ${words}`, process.execPath, COMMAND]);
}

test("by default, two voters that have lost their volumes wait for the third, and serve no empty tree", async () => {
  const sites = await startAll(await threeSites());
  await (await sites[0]!.connect()).create("/old");
  await Promise.all(sites.map(({ server }) => server.stop()));
  const [survivor, ...wiped] = sites as [Site, ...Site[]];
  for (const site of wiped) fs.rmSync(site.path("data/version-2"), { recursive: true });
  await Promise.all(wiped.map((site) => site.start()));
  for (const site of wiped) await statusWith(site, "noDataYet");
  await survivor.start();
  for (const site of sites) await statusWith(site, "bestCopy");
});

testWith("a POSIX shell")(
  "a first start with a voter down waits, begins by the advised command, and admits that voter later",
  async () => {
    const [late, ...first] = (await threeSites()) as [Site, Site, Site];
    await Promise.all(first.map((site) => site.start()));
    const status = await statusWith(first[0], "noDataYet");
    expect(status).toContain("If this ensemble never had data, start every voter, or begin without the absent ones");
    await startEmpty(status);
    await leaderFirst(first);
    await (await first[0].connect()).create("/early");
    await late.start();
    await leaderFirst([late, ...first]);
    await eventually(async () => expect(await (await late.connect()).exists("/early")).toBeTruthy());
  },
);

testWith("a POSIX shell")(
  "if the absent voter had data after all, that command leaves its data to the operator's choice",
  async () => {
    const [holder, ...wiped] = (await startAll(await threeSites())) as [Site, Site, Site];
    await (await holder.connect()).create("/old");
    await Promise.all([holder, ...wiped].map(({ server }) => server.stop()));
    for (const site of wiped) fs.rmSync(site.path("data/version-2"), { recursive: true });
    await Promise.all(wiped.map((site) => site.start()));
    await startEmpty(await statusWith(wiped[0], "noDataYet"));
    await leaderFirst(wiped);
    await holder.start();
    await statusWith(holder, "twoHistories");
  },
);

test("a member without myid is told to check the mounts, and gets no advice for a standalone server", async () => {
  const site = (await threeSites([...SAMPLE, `clientPort=${await freePort()}`]))[0]!;
  fs.rmSync(site.path("data/myid"));
  const failure = await failureOf(site);
  expect(failure).toContain(`myid. First ${MOUNTS}. If they are, create that file`);
  expect(await doctor(site)).toContain(failure);
  expect(await doctor(site)).not.toContain("initialize");
  expect(await vivarium("status", site.file)).toContain(failure);
});

test("a standalone server without a database logs its release, and starts after the advised step", async () => {
  const site = new Site("db.autocreate=false");
  const failure = await failureOf(site);
  expect(failure).toMatch(new RegExp(`First ${MOUNTS}.* Only if this server never had data, create the empty file`));
  expect(firstLine(site)).toBe(`info starting {"release":"${RELEASE}"}`);
  expect(await doctor(site)).toContain(failure);
  expect(await vivarium("data", "verify", site.file)).toContain(failure);

  site.log = "";
  site.withId(7).write("data/initialize", "");
  await site.start();
  expect(firstLine(site)).toContain('"serverId":7');
});

test.each(["data", "logs"])("a start without the volume of %s says to check the mounts first", async (volume) => {
  const site = await new Site("dataLogDir=./logs", "preAllocSize=64").start();
  await (await site.connect()).close();
  await site.server.stop();
  fs.renameSync(site.path(volume), site.path("unmounted"));
  expect(await doctor(site)).toContain(
    "does not exist; if this server had data, first check that the volume is mounted",
  );
  expect(await vivarium("data", "verify", site.file)).toContain("First check that its volume is mounted");
  expect(await failureOf(site)).toContain(`. First ${MOUNTS}. `);
});

test("a mount point that the server may not write to is taken for a missing mount", async () => {
  const site = new Site();
  fs.mkdirSync(site.path("data"));
  failCalls(site.path("data"), (call) => (call === "mkdir" ? "EACCES" : undefined));
  expect(await failureOf(site)).toContain(
    "(permission denied); it has no version-2, so first check that its volume is mounted",
  );
});

test("doctor and the data commands mention the mounts beside an empty database", async () => {
  const site = new Site();
  fs.mkdirSync(site.path("data/version-2"), { recursive: true });
  const advice = `this server had data, first ${MOUNTS}`;
  expect(await doctor(site)).toContain(`the database is empty; if ${advice}`);
  const outputs = await Promise.all(["verify", "repair"].map((tool) => vivarium("data", tool, site.file)));
  for (const output of outputs) expect(output).toContain(`There is no snapshot and no log. If ${advice}`);
});

test.each(["data", "logs"])("doctor reports a leftover initialize in %s, which a start removes", async (volume) => {
  const site = await new Site("dataLogDir=./logs").start();
  await site.server.stop();
  const file = site.write(`${volume}/initialize`, "");
  expect(await doctor(site)).toContain(`${file} is left over, and a start that loads the data removes it`);
  await site.start();
  expect(fs.existsSync(file)).toBe(false);
});
