/** From a finding to a regression test: the options `regressions` and `known`, and replays whose faults miss. */
import { readFileSync, writeFileSync } from "node:fs";
import path from "node:path";
import { pathToFileURL } from "node:url";
import * as fc from "fast-check";
import { beforeAll, expect, test, vi } from "vitest";
import { connect as connectOnNode } from "../../net/client/client.ts";
import { forAll } from "../../testing/fast-check.ts";
import type { SimulationError, World } from "../../testing/index.ts";
import { never, simulate } from "../../testing/index.ts";
import { readSettings } from "../../testing/base/settings.ts";
import { failAndReplay, failureOf, messageOf, muteConsole, ONCE, savedFailureOf } from "./failure.ts";
import { ignore, retry } from "./reported-bugs.ts";
import { directoryForFile } from "../support/file-directory.ts";

const SEARCH = { name: "jobs", servers: 1, faults: ["cut"], runs: 20 };
const folder = directoryForFile("vivarium-regressions-");
const file = path.join(folder, "job-twice.json");

/** Queues a job with a retry, which is safe only if the node has a fixed name. */
const queue =
  (mode: "persistent" | "persistent_sequential", node = "/job") =>
  (world: World) => {
    world.process("ann", async ({ connect }) => {
      const zk = await connect();
      await retry(() => zk.create(node, null, { mode })).catch(ignore("NODEEXISTS"));
    });
    never(world, "a job twice", () => world.tree("/").size > 1);
  };
const buggy = queue("persistent_sequential");

beforeAll(async () => {
  const found = (await simulate({ ...SEARCH, exhaustive: true }, buggy).catch((error) => error)) as SimulationError;
  writeFileSync(file, readFileSync(found.file!));
  await failureOf(Promise.reject(found));
});
muteConsole("warn");

test("regressions: a saved run runs first, and fails with its timeline while the bug is there", async () => {
  const error = await simulate({ ...ONCE, servers: 1, regressions: [file] }, buggy).catch((thrown) => thrown);
  expect(error).toMatchObject({ file, violation: { property: "a job twice" } });
  expect(error.message).toMatch(/Found by the saved run.*ann creates \/job.*identical to the recorded one/s);
});

test("regressions: a saved run may be in UTF-16 with CRLF, as Windows PowerShell copies text", async () => {
  const copy = path.join(folder, "utf-16.json");
  writeFileSync(copy, `\uFEFF${readFileSync(file, "utf8").replaceAll("\n", "\r\n")}`, "utf16le");
  const error = await simulate({ ...ONCE, servers: 1, regressions: [copy] }, buggy).catch((thrown) => thrown);
  expect(error.message).toContain("identical to the recorded one");
});

test("variables: the quotes and the blank that `set` keeps in cmd.exe are dropped", () => {
  const env = { VIVARIUM_REPLAY: '"my runs/a.json" ', VIVARIUM_SHARD: "1/4 ", VIVARIUM_TIMELINE: "full " };
  expect(readSettings(env)).toMatchObject({ replay: "my runs/a.json", shard: { nth: 1, of: 4 }, fullTimeline: true });
});

test("regressions: a saved run passes after the fix, and the search follows it", async () => {
  const options = { ...ONCE, servers: 1, strict: true, regressions: [pathToFileURL(file)] };
  expect(await simulate(options, queue("persistent"))).toMatchObject({ runs: 2, faultsByKind: { cut: 1 } });
});

test("regressions: a fault that no longer strikes fails the test, unless the file marks it optional", async () => {
  const run = (saved: string) => simulate({ ...ONCE, servers: 1, regressions: [saved] }, queue("persistent", "/task"));
  await expect(run(file)).rejects.toThrow(/no longer tests what it found: .*create \/job.* did not strike/);
  await expect(run(file)).rejects.toThrow('ann now passes "reply to create /task"');
  const marked = path.join(folder, "marked.json");
  writeFileSync(marked, readFileSync(file, "utf8").replace('{"when"', '{"optional":true,"when"'));
  expect(await run(marked)).toMatchObject({ runs: 2, faults: 0 });
});

test("regressions: if no call resembles the saved one, the error lists the calls that the process makes", async () => {
  const fixed = (world: World) => {
    world.process("ann", async ({ connect }) => {
      const zk = await connect();
      await zk.transaction().create("/queued-exactly-once").commit();
    });
  };
  await expect(simulate({ ...ONCE, servers: 1, regressions: [file] }, fixed)).rejects.toThrow(
    /ann now passes .*"reply to multi \(create \/queued-exactly-once/,
  );
});

test("regressions: a missing file and a wrong type are refused", async () => {
  await expect(simulate({ regressions: ["gone.json"] }, buggy)).rejects.toThrow(/cannot read the saved run.*gone.json/);
  await expect(simulate({ regressions: file as never }, buggy)).rejects.toThrow("expected a list of saved runs");
});

test("regressions: a warning names the run of another test, and one that a known finding ends", async () => {
  const options = { ...ONCE, name: "jobs", servers: 1, strict: true, regressions: [file] };
  expect((await simulate(options, queue("persistent"))).warnings).toEqual([]);
  const other = await simulate({ ...options, name: "tasks" }, queue("persistent"));
  expect(other.warnings.join()).toContain(`${file} is a run of "jobs"`);
  const hidden = await simulate({ ...options, known: ["twice"] }, buggy);
  expect(hidden.warnings).toEqual([
    `${file} ended with the known finding twice, so it did not pass. Fix that finding, or narrow its entry.`,
  ]);
});

test.each([
  ["damaged values", { values: "AAAA" }, "values: "],
  ["a host that is gone", { faults: [{ when: { at: 1 }, fault: { kind: "stop", host: "bob" } }] }, "there is no bob"],
])("regressions: the error for %s names the file", async (_, change, text) => {
  const changed = path.join(folder, "changed.json");
  writeFileSync(changed, JSON.stringify({ ...JSON.parse(readFileSync(file, "utf8")), drawn: false, ...change }));
  await expect(simulate({ ...ONCE, regressions: [changed] }, buggy)).rejects.toThrow(`${changed}: ${text}`);
});

test("regressions: a new failure with the same seed does not overwrite a file in .vivarium", async () => {
  const first = await savedFailureOf(simulate(ONCE, (world) => world.reportViolation("old", "x")));
  const before = readFileSync(first.file, "utf8");
  let runs = 0;
  const second = simulate({ ...ONCE, regressions: [path.resolve(first.file)] }, (world) => {
    if (runs++ > 0) world.reportViolation("new", "x");
  });
  expect((await failureOf(second)).file).toBe(first.file.replace(".json", "-2.json"));
  expect(readFileSync(first.file, "utf8")).toBe(before);
});

test("known: a match must begin in the first line, so the data in an assertion hides nothing", async () => {
  const run = (known: string | RegExp) =>
    simulate({ ...ONCE, known: [known], intended: ["all-known"] }, (world) =>
      world.reportViolation("p", "differs\nNONODE"),
    );
  expect(await messageOf(run("NONODE"))).toMatch(/^p: differs/);
  for (const known of ["differs\nNONODE", /differs$/, /^p.*NONODE/s])
    expect((await run(known)).known).toEqual({ [String(known)]: 1 });
});

test("known: a warning says if the finding ends a run without faults", async () => {
  const { warnings } = await simulate({ ...ONCE, runs: 2, known: ["p: x"] }, (world) => {
    if (world.seed === 2) world.reportViolation("p", "x");
  });
  expect(warnings.join()).toContain("The known finding p: x ends a run without any fault");
});

test("replay: a fault that no longer strikes fails the test, and is printed without strict", async () => {
  vi.spyOn(console, "log").mockReturnValue();
  vi.stubEnv("VIVARIUM_REPLAY", file);
  expect((await simulate(SEARCH, queue("persistent"))).warnings).toEqual([]);
  expect((await simulate({ ...SEARCH, strict: false }, queue("persistent", "/task"))).warnings.join()).toContain(
    "did not strike",
  );
  expect(console.warn).toHaveBeenCalledWith(expect.stringContaining("did not strike"));
  await expect(simulate(SEARCH, queue("persistent", "/task"))).rejects.toThrow("did not strike");
});

test("saved run: a fault that did not strike in the failure is saved as optional", async () => {
  const faults = [{ when: { at: 2000 }, fault: { kind: "stop", host: "server1" } }] as const;
  const found = await savedFailureOf(simulate({ ...ONCE, faults }, (world) => world.reportViolation("p", "x")));
  expect(JSON.parse(readFileSync(found.file, "utf8")).faults).toEqual([{ ...faults[0], optional: true }]);
});

test("known: the search counts a known finding, and goes on to the next bug", async () => {
  const { known } = await simulate({ ...SEARCH, strict: true, known: ["a job twice"], regressions: [file] }, buggy);
  expect(known["a job twice"]).toBeGreaterThan(1);
  const next = simulate({ ...SEARCH, shrinkFor: 0, known: [/^a job tw/g] }, (world) => {
    buggy(world);
    if (world.seed > 15) world.reportViolation("another", "bug");
  });
  expect(await messageOf(next)).toMatch(/^another: bug/);
});

test("known: warnings name an entry that never matches, and a search that it always ends", async () => {
  const unused = await simulate({ ...ONCE, strict: true, known: ["gone"] }, queue("persistent"));
  expect(unused.warnings).toEqual(["No run had the known finding gone. If it is fixed, remove it from known."]);
  const always = simulate({ ...ONCE, runs: 2, strict: true, known: ["p: x"] }, (world) =>
    world.reportViolation("p", "x"),
  );
  expect(await messageOf(always)).toContain("Every run ended with a known finding");
  await expect(simulate({ known: [""] }, buggy)).rejects.toThrow("empty text would match every finding");
});

test.each([
  ["plain values", (size: number) => size],
  [
    "values that are generated again",
    (size: number) => ({ valueOf: () => size, [fc.toStringMethod]: () => `${size}` }),
  ],
])("forAll: %s shrink although the fault counts requests, and replay", async (_, wrap) => {
  const sizes = fc.array(fc.nat(9).map<unknown>(wrap), { maxLength: 12, size: "max" });
  const run = () =>
    forAll({ ...SEARCH, runs: 100, shrinkFor: 0 }, sizes, (world, jobs) => {
      world.process("ann", async ({ connect }) => {
        const zk = await connect();
        for (const [i, size] of jobs.entries()) {
          const send = () => zk.create("/job-", `${i}`, { mode: "persistent_sequential" });
          await (Number(size) >= 6 ? retry(send) : send().catch(ignore("CONNECTIONLOSS")));
        }
      });
      const data = () => Array.from(world.tree("/").values(), (node) => node.data);
      never(world, "a job twice", () => new Set(data()).size < data().length);
    });
  expect((await failAndReplay(run)).message).toContain("Values: [6]\n");
});

test("regressions: clients of a saved run of format 4 wait before they fail over, and those of later runs do not", async () => {
  const saved = path.join(folder, "format-4.json");
  writeFileSync(saved, JSON.stringify({ version: 4, test: "failover", property: "p", seed: 1, faults: [] }));
  const runs = new Set<string>();
  await simulate({ ...ONCE, name: "failover", seed: 1, regressions: [saved] }, (world) => {
    world.process("ann", async ({ connect, now }) => {
      // Nothing listens on two of the ports.
      const hosts = "server1:1,server1:2,server1:2181";
      const delayed: boolean[] = [];
      for (const open of [() => connect({ hosts }), () => connectOnNode(hosts)]) {
        const began = now();
        await Promise.all(Array.from({ length: 6 }, async () => (await open()).close()));
        delayed.push(now() - began > 25);
      }
      runs.add(delayed.join());
    });
  });
  expect([...runs]).toEqual(["true,true", "false,false"]);
});
