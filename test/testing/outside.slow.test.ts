/** The kit without vitest: as Node loads it, and as `vivarium spread` runs it on several cores. */
import { expect, test } from "vitest";
import { readSettings } from "../../testing/base/settings.ts";
import { runNode } from "../support/launch.ts";
import { ROOT } from "../support/project.ts";

function node(...words: readonly string[]): { readonly code: number | null; readonly output: string } {
  const { status, stdout, stderr } = runNode(words, { cwd: ROOT, timeout: 20_000 });
  return { code: status, output: stdout + stderr };
}

test("with --import vivarium/testing/register, a Date.now saved at load time uses virtual time", () => {
  const script = `
    const { now } = Date;
    const { simulate } = await import("vivarium/testing");
    await simulate({ runs: 1, faults: [] }, (world) => {
      world.process("ann", () => console.log(new Date(now()).getUTCFullYear()));
    });`;
  const { output } = node("--import", "vivarium/testing/register", "--input-type=module", "-e", script);
  expect(output).toBe("2024\n");
});

test("real servers started from a node --eval script do not rerun that script", () => {
  const script = `
    const { simulate } = await import("vivarium/testing");
    console.log("once");
    await simulate({ real: "vivarium", servers: 1, faults: [] }, (world) => world.connect().then((zk) => zk.close()));`;
  expect(node("--no-warnings", "--input-type", "module", "--eval", script)).toEqual({ code: 0, output: "once\n" });
}, 30_000);

test("vivarium spread gives each worker seeds of its own, and prints the first failure", () => {
  const script = (body: string): string => `
    const { simulate } = await import("vivarium/testing");
    await simulate({ faults: [] }, ({ seed }) => { ${body} }).catch(({ violation: { what } }) => {
      console.log(what);
      process.exit(1);
    });`;
  const spread = (body: string): ReturnType<typeof node> =>
    node("dist/cli/main.js", "spread", "--workers", "2", "--runs", "4", "--seed", "7", "node", "-e", script(body));
  expect(spread("if (seed > 10) throw 0")).toEqual({ code: 0, output: "seeds 7 to 10: every test passed\n" });
  expect(spread('if (seed === 10) throw new Error("ten")')).toEqual({ code: 1, output: "Error: ten\n" });
});

test("vivarium spread fails if its command passes without starting a simulation", () => {
  expect(node("dist/cli/main.js", "spread", "--workers", "2", "node", "-e", "")).toEqual({
    code: 2,
    output: expect.stringMatching(/^vivarium: the command passed, but no simulation reported its start: .*\n$/),
  });
});

test("vivarium spread exits at the first failure, even if other workers have children running", () => {
  // As npx does, this shell waits for another program and passes no signal on.
  const script = "[ $VIVARIUM_SHARD = 1/2 ] && exit 3; sleep 60; true";
  expect(node("dist/cli/main.js", "spread", "--workers", "2", "--runs", "2", "sh", "-c", script).code).toBe(3);
});

test("vivarium spread exits with 130 on a signal, even if the command then exits with 0", () => {
  const script = "process.on('SIGTERM', () => process.exit()); setInterval(() => {}, 1000); process.kill(process.ppid)";
  expect(node("dist/cli/main.js", "spread", "--workers", "1", "node", "-e", script)).toEqual({ code: 130, output: "" });
});

test("vivarium spread prints multi-byte characters intact, wherever the pipe splits them", () => {
  const script = "process.exitCode = 3; process.stdout.write('a' + 'é'.repeat(100_000))";
  const { output } = node("dist/cli/main.js", "spread", "--workers", "1", "node", "-e", script);
  expect(output === `a${"é".repeat(100_000)}`).toBe(true);
});

test("an invalid VIVARIUM_ environment variable is refused, and the error shows the valid syntax", () => {
  expect(() => readSettings({ VIVARIUM_RUNS: "many" })).toThrow(
    "VIVARIUM_RUNS is many: expected a whole number from 1 on",
  );
  expect(() => readSettings({ VIVARIUM_SHARD: "5/4" })).toThrow("VIVARIUM_SHARD is 5/4: expected something like 1/4");
});
