/** A comment or a string in a module does not change how the kit loads it. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { afterAll, expect, test } from "vitest";
import { simulate } from "../../../testing/index.ts";
import { ONCE } from "../failure.ts";

const directory = mkdtempSync(path.join(tmpdir(), "vivarium-loading-"));
afterAll(() => rmSync(directory, { recursive: true }));
writeFileSync(path.join(directory, "package.json"), "{}");
let files = 0;

/** The exports of each source. The entry is CommonJS, so that the kit loads them, and not vitest. */
async function exportsOf(type, sources) {
  const names = sources.map((source) => {
    const file = path.join(directory, `probe${++files}.${type}`);
    writeFileSync(file, source);
    return file;
  });
  const entry = path.join(directory, `entry${files}.cjs`);
  writeFileSync(entry, `exports.all = Promise.all(${JSON.stringify(names)}.map((name) => import /**/ (name)));`);
  let all;
  await simulate({ ...ONCE, servers: 1 }, (world) => {
    world.process("ann", async ({ load }) => void (all = await (await load(entry)).all));
  });
  return all;
}

const TEXTS = [
  'import("node:os")',
  '\nimport os from "node:os";\nexport { os };\nexport * from "node:os";\n',
  'Symbol.for("undici.globalDispatcher.1")',
  "Job2 _Job",
  "\nclass Job3 {}\nJob4 = () => {};\n",
  "\nvar __name = (target, value) => target;\n",
  "await (1); import.meta",
];
const PLACEMENTS = TEXTS.flatMap((text) => [`/* ${text} */ ""`, JSON.stringify(text), `\`${text}\``]);
const PROBE = `[Job.name, typeof require, typeof this, globalThis === global, String(()=>{const a=()=>1})]`;

test.each([
  ["cjs", "exports.seen ="],
  ["js", "exports.seen ="],
  ["js", "export const seen ="],
  ["mjs", "export const seen ="],
  ["ts", "export const seen: unknown ="],
  ["mts", "export const seen ="],
])("text changes nothing in a .%s file with %s", async (type, exporting) => {
  // The compiler renames the second of these.
  const declaration = type === "mts" ? "class Job {}" : "let Job = class Job {}";
  const sourceWith = (text) => `${declaration};\n${exporting} [\n${text},\n${PROBE}];`;
  const [plain, ...others] = await exportsOf(type, ['""', ...PLACEMENTS].map(sourceWith));
  expect(plain.seen[1][0]).toBe("Job");
  expect(others.map(({ seen }) => seen)).toEqual(
    TEXTS.flatMap((text) => ["", text, text]).map((text) => [text, plain.seen[1]]),
  );
});

test("a string may be the name of an import or an export", async () => {
  const name = 'a; } as "b", c';
  const first = JSON.stringify(path.join(directory, `probe${files + 1}.mjs`));
  const [, second] = await exportsOf("mjs", [
    `const a = 1; export { a as '${name}' };`,
    `export { '${name}' as one } from ${first}; export * from ${first}; export * as all from ${first};`,
  ]);
  expect([second.one, second[name], second.all[name]]).toEqual([1, 1, 1]);
});

test("top-level await is found in each of its forms", async () => {
  const forms = ["a = await (1)", "for await (a of [1]);", "({ [a = await 1]() {} })", "class A { [a = await 1]; }"];
  const all = await exportsOf(
    "mjs",
    forms.map((form) => `export let a; ${form}`),
  );
  expect(all.map(({ a }) => a)).toEqual(forms.map(() => 1));
});

test("without a type, a module may mix import with the variables of CommonJS", async () => {
  const uses = [
    'export const sep = require("node:path").sep;',
    "export const sep = __filename[__dirname.length];",
    "module.exports = { sep: path.sep };",
  ];
  const sources = ["", 'import("node:os");', '/** @type {import("node:os")} */'].flatMap((line) =>
    uses.map((use) => `import path from "node:path"; ${line} ${use}`),
  );
  expect((await exportsOf("js", sources)).map(({ sep }) => sep)).toEqual(sources.map(() => path.sep));
});

test("without a type, a module with import() gets the default export of compiled CommonJS, as in 0.5.0", async () => {
  writeFileSync(path.join(directory, "compiled.cjs"), "exports.__esModule = true; exports.default = 1;");
  const [{ one }] = await exportsOf("js", ['export { default as one } from "./compiled.cjs"; import("node:os");']);
  expect(one).toBe(1);
});

test("a module that declares or tests a variable of CommonJS stays an ES module", async () => {
  writeFileSync(path.join(directory, "awaits.mjs"), "export const seen = await [];");
  const uses = [
    "const require = () => 1; seen.push(require());",
    'seen.push(typeof module === "undefined" ? 2 : module.exports);',
    "seen.push(this ?? 3);",
    "export { seen };",
  ];
  const all = await exportsOf(
    "js",
    uses.map((use) => `import { seen } from "./awaits.mjs"; ${use}`),
  );
  expect(all.at(-1).seen).toEqual([1, 2, 3]);
});
