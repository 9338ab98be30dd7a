/** "Causes" has the error of a process or a condition, with its time and the line of the user's code. */
import assert from "node:assert";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import type { Environment, World } from "../../../testing/index.ts";
import { always, eventually, simulate } from "../../../testing/index.ts";
import { messageOf, muteConsole, ONCE } from "../failure.ts";
import { entriesOf, matching } from "./entries.ts";

const SOURCE = readFileSync(new URL(import.meta.url), "utf8").split("\n");
const PLACE = /, (at|after) \S*errors\.slow\.test\.ts:(\d+)\.$/;

muteConsole("warn");

/** The entry, with the comment of the line that it names in place of that line. */
const marked = (text: string): string =>
  text.replace(PLACE, (_, word, line) => `, ${word} ${SOURCE[Number(line) - 1]!.split("// ")[1]}`);

/** The error comes half a second into the run. */
async function expectLast(body: (world: World) => unknown, expected: RegExp): Promise<void> {
  const { at, text } = (await entriesOf(body)).at(-1)!;
  expect(marked(text)).toMatch(expected);
  expect(at).toBeCloseTo(0.51, 1);
}

const FORMS: [RegExp, (its: Environment) => unknown][] = [
  [
    /^ann throws Error: boom, at throw$/,
    () => {
      throw new Error("boom"); // throw
    },
  ],
  [
    /^ann throws AssertionError: 1 == 2, at assert$/,
    () => assert.equal(1, 2), // assert
  ],
  [
    /^ann throws AssertionError: expected 1 to be 2.*, at expect$/,
    () => expect(1).toBe(2), // expect
  ],
  [
    /^ann throws Error: boom, at rejection$/,
    () => void Promise.reject(new Error("boom")), // rejection
  ],
  [
    /^ann throws SyntaxError: .*, at timer$/,
    () => setTimeout(() => JSON.parse("{"), 1), // timer
  ],
  [
    /^ann throws ZooKeeperError: NONODE .*, at request$/,
    async ({ connect }) => void (await (await connect()).getData("/none")), // request
  ],
  [
    /^ann exits with code 3, at exit$/,
    () => process.exit(3), // exit
  ],
  [
    /^ann throws boom, after rejection$/,
    () => void Promise.reject("boom"), // rejection
  ],
  [
    /^ann throws \{ code: 3 \}, after await$/,
    async ({ sleep }) => {
      await sleep(1); // await
      throw { code: 3 };
    },
  ],
  [
    /^ann exits with code 3, after await$/,
    async ({ sleep }) => {
      await sleep(1); // await
      process.exitCode = 3;
    },
  ],
];

test.each(FORMS)("a process: %s", (expected, fail) =>
  expectLast((world) => {
    world.process("ann", async (its) => {
      await its.sleep(500);
      return fail(its);
    });
    return world.sleep(1000);
  }, expected),
);

test("an assertion of the body", () =>
  expectLast(async (world) => {
    await world.sleep(500);
    expect(1).toBe(2); // body
  }, /^test throws AssertionError: .*, at body$/));

test("an assertion in always", () =>
  expectLast(async (world) => {
    always(world, "early", () => expect(world.now).toBeLessThan(500)); // always
    await world.sleep(500);
  }, /^test checks a condition, which throws AssertionError: .*, at always$/));

test("an assertion in eventually", () =>
  expectLast((world) => {
    eventually(world, "equal", () => expect(1).toBe(2), 500); // eventually
  }, /^test checks a condition, which throws AssertionError: .*, at eventually$/));

test("a TypeScript module's error has the line of its source", async () => {
  const folder = mkdtempSync(join(tmpdir(), "errors-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  writeFileSync(join(folder, "worker.mts"), 'interface Unused {\n  a: number;\n}\nthrow new Error("boom");\n');
  const entries = await entriesOf((world) => void world.process("ann", join(folder, "worker.mts")));
  expect(entries.at(-1)!.text).toMatch(/^ann throws Error: boom, at .*worker\.mts:4\.$/);
});

test("a process that keeps restarting: its error is listed once, before an exit", async () => {
  const entries = await entriesOf((world) => {
    const main = async ({ sleep }: Environment) => {
      await sleep(2000);
      throw new Error("boom"); // restart
    };
    world.process("ann", main, { restartAfter: 100 });
  });
  expect(marked(entries[0]!.text)).toBe("ann throws Error: boom, at restart");
  expect(entries[1]!.text).toMatch(/^ann exits with that error/);
  expect(matching(entries, /throws/)).toHaveLength(1);
});

const hiding = async ({ sleep, run }: Environment) => {
  await sleep(500);
  if (run === 1) throw new Error("once"); // hidden
};
const dropping = async ({ sleep }: Environment) => {
  await sleep(500);
  try {
    assert.equal(1, 2); // dropped
  } catch {}
};

test.each([
  ["hidden", hiding],
  ["dropped", dropping],
])("the replay of a warning about a %s error", async (mark, main) => {
  const run = () =>
    simulate({ ...ONCE, strict: false }, (world) => void world.process("ann", main, { restartAfter: 100 }));
  await run();
  const file = /VIVARIUM_REPLAY=(\S+)/.exec(vi.mocked(console.warn).mock.calls.join("\n"))![1]!;
  onTestFinished(() => [file, file.replace(/\.json$/, "-replay.html")].forEach((one) => rmSync(one, { force: true })));
  vi.stubEnv("VIVARIUM_REPLAY", file);
  const entry = /0\.5\d\d (ann throws [^]*?:\d+\.) /.exec((await messageOf(run())).replace(/\s+/g, " "))![1]!;
  expect(marked(entry)).toMatch(new RegExp(`, at ${mark}$`));
});
