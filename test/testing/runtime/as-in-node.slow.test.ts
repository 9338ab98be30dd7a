/** A service in a user's project: what it can observe of its loading, what it can do to the real process, and watch mode. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import path from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { ROOT } from "../../support/project.ts";
import { fullOnly, fullTest } from "../../support/size.ts";
import { userProject } from "../../support/user-project.ts";

const { project, write: writeAsIs, node } = userProject();
/** The check of imports would take a relative specifier for an import of this file. */
const write = (name, text) => writeAsIs(name, text.replaceAll("HERE/", "./"));
const HEADER = `import { simulate } from "vivarium/testing";
  const start = (main, options) => simulate({ runs: 1, faults: [], intended: ["idle-module"] }, (world) => void world.process("api", main, options));`;

const SHARED_PROBES = `
  // A compiler drops this line.
  let Job = class Job {};
  Job = ((target) => target)(Job);
  class Single { static instance = new Single(); }
  const shadows = () => { class Single {} function Job() {} const shadows = () => {}; return [Single, Job, shadows]; };
  const { prepareStackTrace } = Error;
  Error.prepareStackTrace = (_, sites) => sites;
  const [site] = new Error().stack;
  Error.prepareStackTrace = prepareStackTrace;
  const tag = (strings) => strings.raw;
  const seen = {
    names: [Job, Single, ...shadows()].map(({ name }) => name),
    "callSite.getFileName()": site.getFileName(),
    "callSite.isEval()": site.isEval(),
    "callSite.getLineNumber()": site.getLineNumber(),
    "error.stack": new Error().stack.split("\\n")[1].includes("file:"),
    "function.toString()": String(a=>a),
    "typeof arguments": typeof arguments,
    scope: [typeof this, typeof require, typeof module, typeof __dirname],
    strict: (function () { return this === undefined; })(),
    template: tag\`a\\n\${1}\`,
    argv: process.argv.slice(1),
  };`;

test("a module observes only the differences from Node that the doc comment of load lists", () => {
  write("cycle.mjs", 'import { hoisted } from "HERE/other.mjs"; export const early = hoisted();');
  write(
    "other.mjs",
    `export { early } from "HERE/cycle.mjs";
    export let count = 0;
    export function hoisted() { const inner = () => {}; return inner.name; }
    export function bump() { count++; return typeof this; }
    export default class {}`,
  );
  write("other.cjs", "exports.named = 1; exports.parent = module.parent?.filename;");
  write(
    "probe.mjs",
    `import Anonymous, * as namespace from "HERE/other.mjs";
    import { bump, count, early } from "HERE/other.mjs";
    import { named } from "HERE/other.cjs";
    ${SHARED_PROBES}
    console.log(JSON.stringify({
      ...seen,
      "this in an imported function": bump(),
      imports: [count, early, named, Anonymous.name],
      meta: [import.meta.url, import.meta.filename, import.meta.dirname, import.meta.resolve("./other.mjs")],
      namespace: [Object.keys(namespace), namespace[Symbol.toStringTag], namespace === (await import("HERE/other.mjs"))],
      "namespace.__esModule": namespace.__esModule === true,
      "Object.isSealed(namespace)": Object.isSealed(namespace),
      "import() with a query": namespace === (await import("HERE/other.mjs?query")),
      missing: await import("HERE/none.mjs").catch(({ code }) => code),
    }));`,
  );
  write(
    "probe.cjs",
    `${SHARED_PROBES}
    console.log(JSON.stringify({
      ...seen,
      require: [require("./other.cjs"), require.main === module, require.cache[__filename] === module, require.resolve("./other.cjs")],
      module: [module.id, module.filename, module.path, module.loaded, this === exports],
      "module.children": module.children.length,
      "module.paths": module.paths,
      "module instanceof Module": module instanceof require("node:module"),
    }));`,
  );
  write("probes.mjs", `${HEADER} await start("./probe.mjs"); await start("./probe.cjs");`);
  const underKit = node("probes.mjs")
    .split("\n", 2)
    .map((line) => JSON.parse(line));
  const differences = ["probe.mjs", "probe.cjs"].flatMap((file, i) =>
    Object.entries(JSON.parse(node(file))).flatMap(([name, value]) =>
      JSON.stringify(value) === JSON.stringify(underKit[i][name]) ? [] : name,
    ),
  );
  const source = readFileSync(path.join(ROOT, "testing/process/environment.ts"), "utf8");
  const section = source.split("can observe these differences")[1]!.split("*/")[0]!;
  expect(differences.toSorted()).toEqual(
    Array.from(section.matchAll(/^ +\* - `(.*?)`/gm), ([, name]) => name!).toSorted(),
  );
});

test("a class or function keeps its name, even if it is the only one that the compiler renames", () => {
  const forms = [
    "let Job = class Job {}; console.log(Job.name);",
    "let Job = async function* Job() {}; console.log(Job.name);",
    "let Job; { const Job = () => {}; console.log(Job.name); }",
    "class Job { static own = Job.name; } console.log(Job.own);",
  ];
  for (const [i, form] of forms.entries()) write(`named${i}.mjs`, form);
  write("names.mjs", `${HEADER} for (let i = 0; i < ${forms.length}; i++) await start("./named" + i + ".mjs");`);
  expect(node("names.mjs").split("\n", forms.length)).toEqual(forms.map(() => "Job"));
});

fullTest("c8 finds the lines that a service has not run", () => {
  for (const type of ["mjs", "cjs"])
    write(`covered.${type}`, "// A comment\nfunction used() {}\nfunction unused() {\n  return 2;\n}\nused();\n");
  write("covers.mjs", `${HEADER} await start("./covered.mjs"); await start("./covered.cjs");`);
  expect(node("node_modules/c8/bin/c8.js node covers.mjs")).toMatch(/covered\.cjs.*3-5[^]*covered\.mjs.*3-5/);
});

test("a service neither ends nor changes the real process", () => {
  write("service.env", "FROM_FILE=yes");
  write(
    "settings.mjs",
    `import assert from "node:assert/strict";
    ${HEADER}
    const state = () => [process.cwd(), process.umask(), process.title, process.getuid?.(), process.getegid?.(), process.env.FROM_FILE,
      process.getMaxListeners(), process.hasUncaughtExceptionCaptureCallback(), process.throwDeprecation, process.sourceMapsEnabled];
    const before = state();
    const ends = [() => process.abort(), () => process.reallyExit(3), () => process._kill(process.pid, 9)];
    const { restarts, warnings } = await start(async ({ run, sleep }) => {
      assert.deepEqual(state(), before);
      process.loadEnvFile("service.env");
      process.chdir("node_modules");
      process.umask(0o77);
      process.setgid?.(4321);
      process.setuid?.(4321);
      process.setMaxListeners(77);
      process.setSourceMapsEnabled(true);
      Object.assign(process, { title: "api", throwDeprecation: true });
      assert.deepEqual([process.title, process.env.FROM_FILE, process.geteuid?.() ?? 4321], ["api", "yes", 4321]);
      process.on("exit", () => assert.fail("an exit listener ran"));
      ends[run - 1]?.();
      await sleep(10);
      setTimeout(() => { throw new Error("captured"); });
      await new Promise((resolve) => process.setUncaughtExceptionCaptureCallback(resolve));
    }, { restartAfter: 1 });
    assert.deepEqual(state(), before);
    console.log(String(restarts), warnings[0]);`,
  );
  expect(node("settings.mjs")).toMatch(/^3 api died .*process\.abort\(\)/);
});

fullTest.each([
  [
    "vitest",
    "node_modules/vitest/vitest.mjs --watch --no-color --reporter=default watched.test",
    /Waiting for file changes/,
  ],
  ...fullOnly(["node:test", "--watch watched.test.mjs", /Completed running/]),
])("watch mode of %s reruns a test when a module of its service changes", async (runner, words, waiting) => {
  const files = { "watched.mjs": 'import "HERE/middle.cjs";', "leaf.cjs": "" };
  for (const [name, text] of Object.entries(files)) write(name, text);
  write("middle.cjs", 'require("./leaf.cjs");');
  write(
    "watched.test.mjs",
    `import { test } from "${runner}"; ${HEADER} test("starts", () => start("./watched.mjs"));`,
  );
  const child = spawn(process.execPath, words.split(" "), { cwd: project });
  const closed = once(child, "exit");
  onTestFinished(async () => void (child.kill(), await closed));
  let output = "";
  child.stdout.on("data", (chunk) => (output += chunk));
  const printed = (pattern) => expect.poll(() => output, { timeout: 30_000 }).toMatch(pattern);
  await printed(waiting);
  for (const [name, text] of Object.entries(files)) {
    write(name, `${text} console.log("edited ${name}");`);
    await printed(new RegExp(`edited ${name}[^]*${waiting.source}`));
  }
});
