/** `vivarium data accept-loss` and `vivarium status` as they are built, beside members in this process. */
import { execFile } from "node:child_process";
import fs from "node:fs";
import { expect, test } from "vitest";
import { ADMIN, eventually, leaderFirst, Site, startThree, threeSites } from "../../net/site.ts";
import { COMMAND } from "../../support/project.ts";

/** `line` is what an operator would paste into a shell. */
function run(line: string): Promise<{ code: unknown; output: string }> {
  const script = `vivarium() { "$NODE" "$COMMAND" "$@"; }; ${line}`;
  return new Promise((resolve) =>
    execFile("sh", ["-c", script], { env: { NODE: process.execPath, COMMAND } }, (error, out, err) =>
      resolve({ code: error?.code ?? 0, output: out + err }),
    ),
  );
}

const waitOf = (site: Site) =>
  eventually(async () => {
    const { waiting } = await (await site.http("status")).json();
    expect(waiting?.kind).toBe("data");
    return waiting;
  });

test("three empty members say why they wait, ignore a stale request, and serve after data accept-loss", async () => {
  const sites = await threeSites([...ADMIN, "db.autocreate=false", "recoverFromBestCopy=true"]);
  sites[0]!.write("data/accept-loss", `${Date.now() - 3_600_000}`);
  await Promise.all(sites.map((site) => site.start()));
  await eventually(() => expect(sites[0]!.log).toContain("ignoring an old request"));
  const { reason, command } = await waitOf(sites[0]!);
  expect(reason).toContain("No voter that is present has any data");
  expect(sites[0]!.log).toContain(JSON.stringify({ reason, command }));
  expect(await sites[0]!.word("srvr")).toBe("This ZooKeeper instance is not currently serving requests\n");
  expect(await sites[0]!.word("srvr why")).toBe(`Waiting: ${reason}\nCommand: ${command}\n`);

  expect(await run(command)).toEqual({ code: 0, output: expect.stringContaining("has taken the request") });
  await leaderFirst(sites);
  expect(await (await sites[1]!.connect()).create("/first")).toBe("/first");
});

test("with recoverFromBestCopy, two empty members that start first wait for the third, and serve its data", async () => {
  const sites = await startThree(...ADMIN, "recoverFromBestCopy=true");
  const [survivor, ...emptied] = sites;
  await (await survivor!.connect()).create("/kept");
  for (const site of sites) await site.server.stop();
  for (const site of emptied) fs.rmSync(site.path("data/version-2"), { recursive: true });
  await Promise.all(emptied.map((site) => site.start()));
  expect((await waitOf(emptied[0]!)).reason).toContain("start it first");
  await survivor!.start();
  await leaderFirst(sites);
  expect(await (await emptied[0]!.connect()).exists("/kept")).toBeTruthy();
});

test("data accept-loss on a member that is serving changes nothing and leaves no request file", async () => {
  const [leader] = await startThree();
  const { code, output } = await run(`cd ${JSON.stringify(leader!.root)} && vivarium data accept-loss zoo.cfg`);
  expect([code, output]).toEqual([1, expect.stringContaining("Nothing was changed")]);
  expect(fs.readdirSync(leader!.path("data")).filter((name) => name.startsWith("accept"))).toEqual([]);
});

test("data accept-loss on a standalone server fails, and suggests data repair instead", async () => {
  const site = await new Site().start();
  const result = await run(`vivarium data accept-loss ${JSON.stringify(site.path("data"))}`);
  expect(result).toEqual({ code: 2, output: expect.stringContaining('use "vivarium data repair"') });
});

test("a member filled from a backup and restarted before it joins archives that data, and logs no damage", async () => {
  const source = await new Site().start();
  await (await source.connect()).create("/only-copy");
  await source.server.stop();
  const [first, second, seeded] = await startThree();
  for (const site of [seeded!, second!, first!]) await site.server.stop();
  fs.rmSync(seeded!.path("data/version-2"), { recursive: true });
  fs.cpSync(source.path("data/version-2"), seeded!.path("data/version-2"), { recursive: true });
  await Promise.all([first!.start(), seeded!.start()]);
  await eventually(() => expect(seeded!.log).toContain("still waiting"));
  await seeded!.server.stop();
  await leaderFirst([first!, await seeded!.start(), await second!.start()]);
  const names = fs.readdirSync(seeded!.path("data"), { recursive: true, encoding: "utf8" });
  expect(names.filter((name) => /damaged|log\.1$/.test(name))).toEqual([expect.stringMatching(/^set-aside.*log\.1$/)]);
});
