/** `vivarium torture`: its output for our client and for another library, and its errors for bad input. */
import { fileURLToPath } from "node:url";
import { Command } from "commander";
import { beforeEach, expect, test } from "vitest";
import { tryClient } from "../../../cli/torture/trial.ts";
import type { TortureOptions } from "../../../cli/torture/command.ts";
import { register, runTorture } from "../../../cli/torture/command.ts";
import { MODES } from "../../../torture/index.ts";
import { runVivarium } from "../../support/launch.ts";
import { Site } from "../../net/site.ts";

const OTHERS = fileURLToPath(new URL("../../torture/node-zookeeper-client.mjs", import.meta.url));

let out = "";
let err = "";
beforeEach(() => {
  [out, err] = ["", ""];
});

function run(numbers: readonly number[], more: Partial<TortureOptions> = {}): Promise<number> {
  const terminal = {
    print: (text: string) => void (out += `${text}\n`),
    complain: (text: string) => void (err += text),
  };
  const only = MODES.filter(({ number }) => numbers.includes(number));
  return runTorture({ seeds: 2, from: 1, workers: 0, target: "apache", only, ...more }, terminal);
}

test("torture exits with 0 if the naive client fails and Vivarium's client passes", async () => {
  expect(await run([1, 8])).toBe(0);
  expect(out).toMatch(
    /^ +a naive client +vivarium\n 1 .* fails, seed 1 +survives 2\n 8 .* fails, seed 1 +survives 2\n$/,
  );
});

test("torture --timeline shows the fault of the failed run", async () => {
  await run([1], { timeline: true });
  expect(out).toMatch(/ann creates \/lock\/lock-[\s\S]*Connections between ann and server1 are reset/);
});

test("torture runs node-zookeeper-client unchanged, and finds that it misses an expiry in a partition", async () => {
  expect(await run([3, 12], { client: OTHERS })).toBe(1);
  expect(out).toMatch(/ 3 .* no recipe\n12 .* fails, seed 1 +fails, seed 1\n/);
  expect(out).toContain('12: "session expiry is reported within two timeouts" is violated: ');
  expect(out).not.toContain("Apache");
  expect(out).toContain("--target apache --only 12 --from 1 --seeds 1 --timeline\n");
});

test("torture --target vivarium keeps the target in the command that repeats a failure", async () => {
  expect(await run([12], { client: OTHERS, target: "vivarium" })).toBe(1);
  expect(out).toContain("--target vivarium --only 12 --from 1 --seeds 1 --timeline\n");
});

test("torture finds by default a failure that needs Apache's behaviour, and its advice and command work", () => {
  const library = new URL("../../../dist/torture/index.js", import.meta.url);
  const file = new Site().write(
    "adapter.mjs",
    `import { VIVARIUM } from "${library.href}";
    async function connect(...args) {
      const session = await VIVARIUM.connect(...args);
      return { ...session, set: (path) => session.sync(path) };
    }
    export const adapter = { name: "syncs in place of a write", recipes: {}, connect };`,
  );
  const torture = (...args: string[]) =>
    runVivarium(["torture", "--client", file, "--workers", "0", "--seeds", "1", ...args]);
  const report = /^19: .*\n +This failure needs .*\n +stale sync: .*\n.* pass (--target \w+)\.\n.* (--target .*)$/m;
  const { status, stdout } = torture("--only", "19");
  expect([status, stdout]).toEqual([1, expect.stringMatching(report)]);
  const [text, advice, again] = report.exec(stdout)!;
  expect(torture(...again.split(" ")).stdout).toContain(text);
  expect(torture("--only", "19", ...advice.split(" ")).status).toBe(0);
});

test("torture: exits with 2 if the client has a recipe for none of the selected modes", async () => {
  expect(await run([3], { client: OTHERS })).toBe(2);
  expect(err).toContain("has no recipe for any selected mode, so it was not tested");
});

test("the timeline attributes requests correctly for a client whose xids start at 0", async () => {
  await run([1], { client: OTHERS, timeline: true });
  expect(out).toMatch(
    /ann creates \/lock\/lock- with "" \(ephemeralSequential\) at server1; server3 proposes it as 1:\d;/,
  );
});

test("torture: a worker thread reports its verdict even if the client's error cannot be cloned", async () => {
  const connect = (): Promise<never> => Promise.reject(Object.assign(new Error("no"), { cause: { retry() {} } }));
  const verdict = await tryClient({ name: "bad", connect, recipes: {} }, 8, { seeds: 1, from: 1, target: "apache" });
  expect(structuredClone(verdict)).toMatchObject({ careful: { seed: 1, violation: { what: "Error: no" } } });
});

test("torture: a client adapter that throws on connect is an error, not the naive client's failure", async () => {
  const file = new Site().write(
    "adapter.cjs",
    "module.exports = { adapter: { name: 'bad', recipes: {}, connect() { throw new Error('no'); } } }",
  );
  expect(await run([16], { client: file })).toBe(1);
  expect(out).toContain("16, a naive client: ann fails: Error: no\n");
});

test("torture: long output reaches a pipe in full, even if the client adapter keeps a timer running", () => {
  const long = "x".repeat(900_000);
  const file = new Site().write(
    "adapter.mjs",
    `setInterval(() => {}, 1000);
    const connect = () => { throw new Error("${long}"); };
    export const adapter = { name: "bad", recipes: {}, connect };`,
  );
  const { status, stdout } = runVivarium(["torture", "--only", "16", "--client", file], { timeout: 20_000 });
  expect([status, stdout.includes(`${long}\n`)]).toEqual([1, true]);
});

test("torture: exits with 2 and names a client module that is missing or exports no adapter", async () => {
  expect(await run([1], { client: "./missing.js" })).toBe(2);
  expect(err).toContain("--client: ./missing.js cannot be loaded");
  expect(
    await run([1], { client: fileURLToPath(new URL("../../../dist/cli/options/integer.js", import.meta.url)) }),
  ).toBe(2);
  expect(err).toContain("integer.js exports no `adapter`");
});

test("torture refuses an unknown failure mode number", async () => {
  const command = new Command("torture").exitOverride().configureOutput({ writeErr: (text) => void (err += text) });
  register(command);
  await expect(command.parseAsync(["--only", "1,99"], { from: "user" })).rejects.toThrow('Unknown failure mode "99"');
});
