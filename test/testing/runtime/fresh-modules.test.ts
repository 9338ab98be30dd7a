/** Processes that start from a module, with fresh state at each start. */
import { mkdirSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import path from "node:path";
import { expect, test } from "vitest";
import { simulate } from "../../../testing/index.ts";
import { resolveEntry } from "../../../testing/runtime/modules/registry.ts";
import { failureOf, ONCE } from "../failure.ts";
import { directoryForFile } from "../../support/file-directory.ts";

const folder = directoryForFile("vivarium modules ");

function write(name: string, text: string) {
  const file = path.join(folder, name);
  mkdirSync(path.dirname(file), { recursive: true });
  // A literal "./" would look like an import of this file to test/tidy.test.ts.
  writeFileSync(file, text.replaceAll("HERE/", "./"));
  return file;
}
const pool = write("pool.cjs", "let client; exports.shared = (connect) => (client ??= connect());");

test("each simulated process loads ESM, CommonJS and TypeScript as Node does, with fresh module state", async () => {
  write("node_modules/counter/package.json", '{ "type": "module", "exports": { "import": "./index.js" } }');
  write(
    "node_modules/counter/index.js",
    "export let count = await (Promise.resolve(0)); export default () => ++count;",
  );
  write("data.json", '{ "n": 5 }');
  write("lazy.cjs", 'module.exports = () => import("counter");');
  write(
    "all.mjs",
    'export * from "counter"; export * as space from "counter"; export { default as bump } from "counter";',
  );
  write(
    "cycle.ts",
    'import { hoisted } from "HERE/main.mjs"; export enum Color { red } export const early: string = hoisted();',
  );
  const main = write(
    "main.mjs",
    `#!/usr/bin/env node
    import { createRequire } from "node:module";
    import { env } from "node:process";
    import { bump, count as live, space } from "HERE/all.mjs";
    import lazy from "HERE/lazy.cjs";
    import pool, { shared } from "HERE/pool.cjs";
    import data from "HERE/data.json" with { type: "json" };
    import { early, Color } from "HERE/cycle.js";
    const require = createRequire(import.meta.url);
    export function hoisted() { return \`\nimport "x";\nimport(\`; }
    export default async ({ connect, run }) => {
      await (await shared(connect)).exists("/");
      bump();
      if (run === 1) process.exit(1);
      return [live, space.count, (await lazy()).count, data.n++, early, Color.red, require("./pool.cjs") === pool, env.ROLE];
    };`,
  );
  await simulate({ ...ONCE, runs: 2 }, async (world) => {
    for (const name of ["ann", "bob"]) {
      const { done } = world.process(name, main, { restartAfter: 1, env: { ROLE: name } });
      expect(await done).toEqual([1, 1, 1, 5, '\nimport "x";\nimport(', 0, true, name]);
    }
  });
});

test("a process given as a function gets fresh modules from load(), or from require with freshModules", () =>
  simulate({ ...ONCE, runs: 2 }, (world) => {
    for (const name of ["ann", "bob"]) {
      world.process(
        name,
        async ({ connect, load }) => {
          const required = createRequire(import.meta.url)(pool);
          expect((await load(pool))["default"]).toBe(required);
          await (await required.shared(connect)).create(`/${name}`);
        },
        { freshModules: true },
      );
    }
  }));

test("a process started from a script runs until it has no timers or connections left", () =>
  simulate(ONCE, async (world) => {
    const script = write(
      "script.cjs",
      "setInterval(() => {}, 10).unref(); if (require.main === module) setTimeout(() => {}, process.argv[2]);",
    );
    const began = world.now;
    await world.process("job", script, { args: ["200"] }).done;
    expect(world.now - began).toBe(200);
  }));

test.each([
  ["server.cjs", 'require("net").createServer().listen(80)', /port 80; .*needs daemon: true/],
  ["line.ts", "type A = 1;\n\n// comment\nexport default () => {\n  null.x;\n};", /line\.ts:5:/],
  ["syntax.js", "\nconst = 1", /syntax\.js:2/],
  ["missing.mjs", 'import "HERE/nowhere.js"', /Cannot find module .*nowhere/],
])("a process whose script %s fails is reported with the cause", async (name, source, expected) => {
  const { message, cause } = await failureOf(
    simulate({ ...ONCE, faultPeriod: 10, doneWithin: 10 }, (world) => world.process("ann", write(name, source))),
  );
  expect(`${message} ${(cause as Error | undefined)?.stack}`).toMatch(expected);
});

test("a module's path from the working directory needs no leading dot", () => {
  const relative = path.relative("", import.meta.filename);
  expect(resolveEntry(relative)).toBe(import.meta.filename);
  expect(() => resolveEntry(path.join("nowhere", "service.js"))).toThrow("nowhere");
});
