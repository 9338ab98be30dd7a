/** Reports name the right file and line under each test runner, whatever the project's folder is called. */
import { readFileSync } from "node:fs";
import path from "node:path";
import { describe, expect, test } from "vitest";
import { fullOnly } from "../../support/size.ts";
import { userProject } from "../../support/user-project.ts";

/** Compilers drop the comments and the empty line, so a place in the compiled code has another line. */
const WORKER = `async ({ connect, sleep }, lock, ended) => {
  /*
   * Comment.
   */

  const zk = await connect();
  await zk.create("/lock-", null, { mode: "ephemeral_sequential" });
  [1].forEach(() => ended.refresh());
  await lock.run(() => sleep(1000));
};`;
const MODULES = {
  "plain (1).cjs": `exports.worker = ${WORKER}`,
  "100%20%.mjs": `export const worker = ${WORKER}`,
  "typé.ts": `export const worker: unknown = ${WORKER}`,
};
const BODY = `const worker = ${WORKER}
test("places", async () => {
  const reports = [];
  for (const file of [undefined, ...${JSON.stringify(Object.keys(MODULES))}]) {
    const run = simulate({ runs: 1, servers: 1, faults: [] }, async (world) => {
      const lock = exclusive(world, "the lock");
      let ended;
      world.process("first", ({ sleep }) => ((ended = setTimeout(() => {}, 9000)), sleep(9000)));
      await world.sleep(10);
      world.crash("first", Infinity);
      const main = async (env) => (file ? await env.load(process.cwd() + "/" + file) : { worker }).worker(env, lock, ended);
      for (const name of ["ann", "bob"]) world.process(name, main);
    });
    reports.push(await run.catch((error) => error.message));
  }
  writeFileSync("reports.json", JSON.stringify(reports));
});`;
const IMPORTS = `import { writeFileSync } from "node:fs"; import { exclusive, simulate } from "vivarium/testing";`;
const RUNNERS = {
  vitest: {
    command: "node_modules/vitest/vitest.mjs run --testTimeout 100000",
    file: "my%20vitest.test.mjs",
    head: `import { test } from "vitest"; ${IMPORTS}`,
  },
  jest: {
    command: "node_modules/jest/bin/jest.js --preset vivarium --no-cache --no-watchman --testTimeout 100000",
    file: "jest.test.cjs",
    head: `const { writeFileSync } = require("node:fs"); const { exclusive, simulate } = require("vivarium/testing");`,
  },
  "node:test": { command: "--test", file: "node.test.mjs", head: `import { test } from "node:test"; ${IMPORTS}` },
};

describe.each([
  // vitest loads no file whose path has a #, and no package whose path has a %.
  ["Zoë's Projects (2) :-( ", ["vitest"]],
  ["Zoë's C# Projects (2) 100% a%20b :-( ", ["jest", "node:test"]],
  ...fullOnly(["plain-", Object.keys(RUNNERS)], ["1) a\u00a0[b] $& 日本 ", Object.keys(RUNNERS)]),
])("in a folder named %j", (folder, runners) => {
  const { project, write, node } = userProject(folder);

  test.each(runners)("%s: causes and warnings have the places of the test and of loaded modules", (runner) => {
    const { command, file, head } = RUNNERS[runner];
    for (const [name, text] of Object.entries({ ...MODULES, [file]: head + BODY })) write(name, text);
    node(`${command} ${file}`);
    const reports = JSON.parse(readFileSync(path.join(project, "reports.json"), "utf8"));
    const places = reports.map((report) => [
      /creates \/lock-.*?, at (.*:\d+)\./.exec(report.replace(/\n {14}/g, " "))?.[1],
      /has ended, at (.*:\d+):\d+\./.exec(report)?.[1],
    ]);
    expect(places, reports.join("\n")).toEqual(
      [file, ...Object.keys(MODULES)].map((name) => [`${name}:7`, `${name}:8`]),
    );
  });
});
