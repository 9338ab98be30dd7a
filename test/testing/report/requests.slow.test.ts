/** A report has the data of each request, the line that made it, and the requests next to each fault. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { connect as importedConnect } from "../../../net/client/client.ts";
import { Mutex } from "../../../recipes/index.ts";
import type { Environment, World } from "../../../testing/index.ts";
import { eventually, never, simulate } from "../../../testing/index.ts";
import { readPage } from "../../../viewer/html.ts";
import { failAndReplay, ONCE } from "../failure.ts";

const SOURCE = readFileSync(new URL(import.meta.url), "utf8").split("\n");

/** Also checks that recording does not change the run. */
async function reportOf(body: (world: World) => unknown) {
  const { message, file } = await failAndReplay(() => simulate(ONCE, body));
  const list = /^Causes:\n([^]*?)\n\n/m.exec(message)?.[1] ?? "";
  const causes = list.split(/^ +\d+\. +[\d.]+ +/m).flatMap((line) => line.replace(/\s+/g, " ").trim() || []);
  const html = readFileSync(file!.replace(/json$/, "html"), "utf8");
  const requests = readPage(html)!.recording.items.filter(({ kind }) => kind === "operation");
  return { message, causes, html, requests: requests.map(({ label }) => label) };
}

/** The comment at the end of the line that a request names. */
const markOf = (text: string): string | undefined =>
  SOURCE[Number(/, at \S*requests\.slow\.test\.ts:(\d+)\.?$/.exec(text)?.[1]) - 1]?.split("// ")[1];

const failing = (main: (its: Environment, world: World) => Promise<unknown>) => (world: World) => {
  world.process("ann", async (its) => {
    await main(its, world);
    throw new Error("the end");
  });
};

test("a lost update shows what was read and written", async () => {
  const { causes } = await reportOf(async (world) => {
    await (await world.connect()).create("/sub", JSON.stringify({ state: "pending", rate: 1 }));
    const update =
      (change: object, before: number, between: number) =>
      async ({ connect, sleep }: Environment) => {
        const zk = await connect();
        await sleep(before);
        const { data } = await zk.getData("/sub", { encoding: "utf8" }); // read
        await sleep(between);
        await zk.setData("/sub", JSON.stringify({ ...JSON.parse(data!), ...change })); // write
      };
    world.process("consumer", update({ state: "active" }, 0, 200));
    world.process("admin", update({ rate: 54321 }, 100, 0));
    eventually(world, "both changes stay", () => world.tree().get("/sub")!.data!.includes("54321"), 500);
  });
  expect(causes).toEqual([
    expect.stringContaining(`consumer reads /sub: '{"state":"pending","rate":1}'`),
    expect.stringContaining(`admin sets /sub to '{"state":"pending","rate":54321}'`),
    expect.stringContaining(`consumer sets /sub to '{"state":"active","rate":1}'`),
  ]);
  expect(causes.map(markOf)).toEqual(["read", "write", "write"]);
});

test("data in multis stays text, and credentials are not shown", async () => {
  const { message, html, requests } = await reportOf(
    failing(async ({ connect }) => {
      const zk = await connect();
      await zk.addAuth("digest", "ann:hunter2");
      const acl = [{ perms: 31, scheme: "digest", id: "bob:hunter2" }];
      await zk.create("/private", "x".repeat(1_000_000), { acl });
      await zk
        .transaction()
        .create("/a", "\u001b[2J</script><b>")
        .check("/a", { version: 0 })
        .create("/b", "ü")
        .commit();
      await zk.multiRead([{ type: "getData", path: "/b" }]);
    }),
  );
  expect(requests).toEqual([
    expect.stringMatching(/^creates \/private with "x{48}…" \(1,000,000 bytes\)/),
    expect.stringMatching(/\/a with "\\u\{1b\}\[2J<\/script><b>"; checks \/a if .*; creates \/b with "ü"\]/),
    expect.stringContaining('runs multiRead on /b: "ü"'),
  ]);
  expect(message).not.toContain("\u001b");
  expect(html).not.toContain("</script><b>");
  expect(message + html).not.toContain("hunter2");
});

test.each([
  ["the kit's client", (its: Environment) => its.connect({ retry: true })],
  ["an imported client", (_: Environment, world: World) => importedConnect(world.connectString, { retry: true })],
])("%s: queued, retried and recursive requests have the line of their call", async (_, connect) => {
  const { requests } = await reportOf(
    failing(async (its, world) => {
      const zk = await connect(its, world);
      await zk.create("/a/b/c", "", { recursive: true }); // recursive
      world.loseReply("ann");
      const lost = Promise.all([
        zk.setData("/a", "x", { retry: false }).catch(() => {}),
        zk.getData("/a"), // retried
      ]);
      await new Promise((resolve) => zk.onState(resolve));
      const first = zk.exists("/a/b"); // first
      const second = zk.exists("/a/b"); // second
      await Promise.all([lost, first, second]);
    }),
  );
  const marksOf = (start: string) => requests.filter((one) => one.startsWith(start)).map(markOf);
  expect(new Set(marksOf("creates"))).toEqual(new Set(["recursive"]));
  expect(marksOf("reads")).toEqual(["retried", "retried"]);
  expect(marksOf("calls exists").slice(-2)).toEqual(["first", "second"]);
});

test("a recipe's requests have the line that called the recipe, also below a chroot", async () => {
  const { requests } = await reportOf(
    failing(async ({ connect }, world) => {
      await (await connect()).create("/app"); // setup
      const zk = await connect({ hosts: `${world.connectString}/app` });
      const mutex = new Mutex(zk, "/lock");
      await mutex.run(() => {}); // lock
    }),
  );
  expect(requests.length).toBeGreaterThan(3);
  expect(new Set(requests.slice(1).map(markOf))).toEqual(new Set(["lock"]));
});

test("node-zookeeper-client: a request has the line of its call, and a queued one has no wrong line", async () => {
  const library = createRequire(import.meta.url)("node-zookeeper-client");
  const { requests } = await reportOf(
    failing(async (_, world) => {
      const client = library.createClient(world.connectString);
      client.connect();
      await new Promise((resolve) => client.exists("/queued", resolve)); // queued
      await new Promise((resolve) => client.create("/a", Buffer.from("x"), resolve)); // create
    }),
  );
  expect(requests[0]).toBe("calls exists on /queued: NONODE");
  expect(markOf(requests[1]!)).toBe("create");
});

test("a TypeScript module's requests have the lines of its source", async () => {
  const folder = mkdtempSync(join(tmpdir(), "requests-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const lines = [
    "interface Unused {\n  a: number;\n}",
    "export default async function ({ connect }: any): Promise<void> {",
    '  await (await connect()).create("/a");',
    "}",
  ];
  writeFileSync(join(folder, "worker.mts"), lines.join("\n"));
  const { causes } = await reportOf((world) => {
    world.process("ann", join(folder, "worker.mts"));
    never(world, "created", () => world.tree().has("/a"));
  });
  expect(causes).toEqual([expect.stringMatching(/^ann creates \/a: .*, at .*worker\.mts:5\.$/)]);
});

test("a condition on variables: the watch event and the request next to the fault", async () => {
  const { causes } = await reportOf(async (world) => {
    const zk = await world.connect();
    await zk.create("/config", "1");
    let known: string | null = null;
    const reader = async ({ connect }: Environment) => {
      const own = await connect();
      const read = async () => void (known = (await own.getData("/config", { watch, encoding: "utf8" })).data);
      const watch = ({ type }: { type: string }) => {
        if (type === "none") return;
        read().catch(() => {});
        world.disconnect("reader");
      };
      await read();
    };
    await world.process("reader", reader).done;
    await zk.setData("/config", "2");
    await world.sleep(100);
    eventually(world, "current", () => known === "3", 100);
  });
  for (const part of ["receives NodeDataChanged /config", "reader reads /config", 'test sets /config to "2"'])
    expect(causes).toContainEqual(expect.stringContaining(part));
});

test("a write that fails in its client is a cause", async () => {
  const { causes } = await reportOf((world) => {
    world.process("ann", async ({ connect, sleep }) => {
      const zk = await connect({ sessionTimeout: 400 });
      await zk.create("/a");
      world.pause("ann", 1000);
      await sleep(1500);
      await zk.delete("/a").catch(() => {}); // unsent
    });
    eventually(world, "removed", () => !world.tree().has("/a"), 100);
  });
  const unsent = causes.filter((cause) => cause.startsWith("ann calls delete /a: SESSIONEXPIRED, and the request is"));
  expect(unsent.map(markOf)).toEqual(["unsent"]);
});

test("a missing node: the close of the session that owned it", async () => {
  const { causes } = await reportOf(async (world) => {
    const zk = await world.connect();
    await zk.create("/member", null, { mode: "ephemeral" });
    await zk.close();
    world.process("ann", async ({ connect }) => (await connect()).getData("/member"));
  });
  expect(causes).toContainEqual(expect.stringMatching(/^test closes its session: OK \S+, deleting \/member, at /));
});
