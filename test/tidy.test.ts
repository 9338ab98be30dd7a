/** The repository's own rules. Each is small enough to read, and to change when it stops being right. */
import { readFileSync } from "node:fs";
import { dirname, join, normalize } from "node:path/posix";
import { expect, test } from "vitest";
import { projectFiles, ROOT } from "./support/project.ts";
import { bannedNames, importsOf, withoutComments } from "./support/tidy.ts";

const FILES = projectFiles();
const SOURCES = FILES.filter(
  (file) =>
    /^(core|recipes|sim|check|net|real|cli|scenarios|testing|torture|viewer|bench|test)\/.*\.tsx?$/.test(file) &&
    !file.includes("/fixtures/"),
);
const read = (file: string): string => readFileSync(join(ROOT, file), "utf8");

/** What each top-level folder may import from. */
const FOLDERS: Readonly<Record<string, readonly string[]>> = {
  core: ["core"],
  recipes: ["core", "recipes"],
  check: ["check"],
  sim: ["core", "check", "sim"],
  net: ["core", "net"],
  real: ["core", "sim", "net", "real"],
  scenarios: ["core", "check", "sim", "scenarios"],
  testing: ["core", "check", "sim", "net", "real", "viewer", "testing"],
  torture: ["core", "recipes", "sim", "testing", "torture"],
  viewer: ["core", "check", "sim", "scenarios", "viewer"],
  bench: ["core", "check", "sim", "net", "real", "scenarios", "testing", "viewer", "cli", "test", "bench"],
  cli: ["viewer", "core", "check", "sim", "net", "real", "scenarios", "testing", "torture", "cli"],
  test: [
    "bench",
    "viewer",
    "core",
    "recipes",
    "check",
    "sim",
    "net",
    "real",
    "scenarios",
    "testing",
    "torture",
    "cli",
    "test",
  ],
};

/** Inside core a folder imports itself, folders of earlier rows, and the files at core's root. */
const CORE_ROWS: readonly (readonly string[])[] = [
  ["base"],
  ["jute"],
  ["protocol"],
  ["tree", "auth"],
  ["quorum"],
  ["watch", "session", "storage"],
  ["pipeline", "election"],
  ["zab"],
  ["server"],
];
/** The same for core/storage, types included. */
const STORAGE_ROWS: readonly (readonly string[])[] = [
  ["disk"],
  ["snapshot"],
  ["member"],
  ["log"],
  ["rewrite"],
  ["startup", "lost-files", "past"],
];
/** The same for sim, types included. A subfolder that is not listed belongs to its parent. */
const SIM_ROWS: readonly (readonly string[])[] = [
  ["base", "spec"],
  ["world/kernel"],
  ["world/disk", "world/network"],
  ["world/host"],
  ["world"],
  ["wire"],
  ["faults"],
  ["ensemble", "workload"],
  ["model", "scenario"],
  ["checkers"],
  ["run"],
  ["probes", "timeline"],
  ["replay"],
  ["shrink", "search"],
  ["explore"],
  ["api"],
];
/** The same for the testing kit. */
const TESTING_ROWS: readonly (readonly string[])[] = [
  ["warnings"],
  ["base"],
  ["platform"],
  ["syntax"],
  ["runtime"],
  ["runners", "backend", "faults", "process"],
  ["state"],
  ["findings", "triggers"],
  ["world"],
  ["run"],
  ["properties", "report"],
  ["search"],
  ["simulate"],
  ["for-all"],
  ["simulations"],
];
/** The same for the recipes. */
const RECIPE_ROWS: readonly (readonly string[])[] = [
  ["base"],
  ["sessions"],
  ["late-writes"],
  ["contention"],
  ["locks", "barriers", "queues", "values", "caches"],
  ["elections", "membership", "partitions"],
];
const CLIENT_MAY_IMPORT = ["base", "jute", "protocol", "client"];
/** Where promises begin, and the asynchronous iterations over them. */
const PROMISES_ALLOWED =
  "zookeeper dispatcher delivery lifecycle following parents subtree transaction-builder tree-calls"
    .split(" ")
    .map((name) => `core/client/${name}.ts`);

test("the specification imports nothing but itself", () => {
  const files = SOURCES.filter((file) => file.startsWith("sim/spec/"));
  const imports = files.flatMap((file) => importsOf(readFileSync(join(ROOT, file), "utf8")));
  expect(new Set(imports.map((name) => dirname(name)))).toEqual(new Set(["."]));
});

test("top-level folders import only the folders that the table allows", () => {
  const wrong: string[] = [];
  for (const file of SOURCES) {
    const from = file.split("/")[0]!;
    for (const target of resolvedImports(file)) {
      const to = target.split("/")[0]!;
      if (!FOLDERS[from]!.includes(to)) wrong.push(`${file} imports ${target}`);
    }
  }
  expect(wrong).toEqual([]);
});

test("the folders of core import only lower layers", () => {
  const wrong: string[] = [];
  for (const file of SOURCES.filter((name) => name.startsWith("core/"))) {
    const from = coreFolder(file);
    if (from === undefined) continue;
    for (const target of resolvedImports(file)) {
      const to = coreFolder(target);
      if (to === undefined || to === from) continue;
      const fine = from === "client" ? CLIENT_MAY_IMPORT.includes(to) : rowOf(to) < rowOf(from);
      if (!fine) wrong.push(`${file} imports ${target}`);
    }
  }
  expect(wrong).toEqual([]);
});

test.each([
  ["core/storage", STORAGE_ROWS, []],
  ["recipes", RECIPE_ROWS, ["index"]],
  ["sim", SIM_ROWS, ["index"]],
  ["testing", TESTING_ROWS, ["index", "register", "fast-check"]],
])("the folders of %s import only lower layers, types included", (top, rows, entries) => {
  const wrong: string[] = [];
  const isEntry = (file: string): boolean => entries.some((name) => file === `${top}/${name}.ts`);
  for (const file of SOURCES.filter((name) => name.startsWith(`${top}/`) && !isEntry(name))) {
    const from = layerOf(file, top, rows);
    for (const target of resolvedImports(file).filter((name) => name.startsWith(`${top}/`))) {
      const to = layerOf(target, top, rows);
      if (to.folder !== from.folder && to.row >= from.row) wrong.push(`${file} imports ${target}`);
    }
  }
  expect(wrong).toEqual([]);
});

test("importing the testing kit or torture loads no module of sim/probes", () => {
  const loaded = new Set(["testing/index.ts", "testing/fast-check.ts", "testing/register.ts", "torture/index.ts"]);
  for (const file of loaded) for (const target of eagerImports(file)) loaded.add(target);
  expect(loaded).toContain("sim/run/execute.ts");
  expect([...loaded].filter((file) => file.startsWith("sim/probes/"))).toEqual([]);
});

/** Their parts still import each other's types. */
const TYPE_CYCLES = /^(core\/(pipeline|zab\/leader|server)|net\/config|bench|test)\//;
const hasNoTypeCycle = (file: string): boolean => !TYPE_CYCLES.test(file);

test.each([
  ["at run time", SOURCES, eagerImports],
  ["even for a type", SOURCES.filter(hasNoTypeCycle), (file: string) => resolvedImports(file).filter(hasNoTypeCycle)],
])("no module imports itself through others %s", (_, files, targetsOf) => {
  expect(cyclesIn(files, targetsOf)).toEqual([]);
});

test("no folder of net imports itself through other folders or files, types included", () => {
  const partOf = (file: string): string => file.split("/", 2).join("/");
  const files = SOURCES.filter((file) => file.startsWith("net/"));
  const targetsOf = (part: string): string[] =>
    files
      .flatMap((file) => (partOf(file) === part ? resolvedImports(file).map(partOf) : []))
      .filter((to) => to !== part);
  expect(cyclesIn(files.map(partOf), targetsOf)).toEqual([]);
});

test("recipes import nothing of core but the client", () => {
  const targets = SOURCES.filter((name) => name.startsWith("recipes/")).flatMap((file) => resolvedImports(file));
  expect(targets.filter((name) => !name.startsWith("recipes/") && !name.startsWith("core/client/"))).toEqual([]);
});

test("core, recipes, sim and check import nothing of Node, and only pure packages", () => {
  const pure = [/^@noble\/hashes\//, /^fflate$/, /^valibot$/, /^jsonc-parser/];
  const wrong: string[] = [];
  for (const file of SOURCES.filter((name) => /^(core|recipes|sim|check|scenarios)\//.test(name))) {
    for (const name of importsOf(read(file))) {
      if (!name.startsWith(".") && !pure.some((allowed) => allowed.test(name))) wrong.push(`${file} imports ${name}`);
    }
  }
  expect(wrong).toEqual([]);
});

test("core, sim and check use no real clock, unseeded randomness, locale or Promise", () => {
  const wrong: string[] = [];
  for (const file of SOURCES.filter((name) => /^(core|sim|check|scenarios)\//.test(name))) {
    // The tripwires name what they guard against.
    if (file === "sim/world/kernel/tripwires.ts") continue;
    for (const name of bannedNames(read(file), PROMISES_ALLOWED.includes(file))) wrong.push(`${file}: ${name}`);
  }
  expect(wrong).toEqual([]);
});

/** The folders of test/ that mirror no source folder. Their subfolders are free. */
const SUITES = ["campaigns", "compat", "docs", "interop", "package", "properties", "support"];
/** Folders of data, which may be anywhere. */
const DATA = ["certificates", "fixtures", "saved-failures"];

test("every folder of tests mirrors a folder of the source, or is one of the suites", () => {
  const folders = new Set(FILES.map((file) => dirname(file)));
  const strays = [...folders].filter((folder) => {
    const [top, ...below] = folder.split("/");
    if (top !== "test" || below.length === 0 || SUITES.includes(below[0]!)) return false;
    const isMirror = FILES.some((file) => file.startsWith(`${below.join("/")}/`));
    return !below.some((name) => DATA.includes(name)) && !isMirror;
  });
  expect(strays).toEqual([]);
});

const TESTS = SOURCES.filter((file) => /\.(test|interop|package)\.ts$/.test(file));

test("npm test has tests for every top-level folder of the product", () => {
  const quick = TESTS.filter((file) => /(?<!\.slow)\.test\.ts$/.test(file));
  const product = Object.keys(FOLDERS).filter((folder) => folder !== "test" && folder !== "bench");
  expect(product.filter((folder) => !quick.some((file) => file.startsWith(`test/${folder}/`)))).toEqual([]);
});

test("a file with tests of the full size also has a test that .ci/run runs", () => {
  const onlyFull = TESTS.filter((file) => /\bfullTest\b/.test(read(file)) && !/^\s*test[.(]/m.test(read(file)));
  expect(onlyFull).toEqual([]);
});

/** What not every machine has, and the full size. */
const CONDITIONAL = ["test/support/features.ts", "test/support/size.ts"];

test("no test is skipped or exclusive, and no file has a FIXME", () => {
  const wrong: string[] = [];
  for (const file of SOURCES.filter((name) => name !== "test/tidy.test.ts")) {
    const text = read(file);
    if (/\b(FIXME|XXX|HACK)\b/.test(text)) wrong.push(`${file}: leftover`);
    if (/\b(test|fullTest|it|describe)\.(only|skip|todo)\b/.test(text))
      wrong.push(`${file}: skipped or exclusive test`);
    const conditions = text.match(/\b(runIf|skipIf)\b/g)?.length ?? 0;
    if (conditions !== (CONDITIONAL.includes(file) ? 1 : 0)) wrong.push(`${file}: ${conditions} conditional tests`);
  }
  expect(wrong).toEqual([]);
});

test("modules have only named exports, no enums, and no import cycles between index files", () => {
  const wrong: string[] = [];
  for (const file of SOURCES) {
    const text = withoutComments(read(file));
    if (/^export default\b/m.test(text)) wrong.push(`${file}: default export`);
    if (/^\s*(export )?(const )?enum\b/m.test(text)) wrong.push(`${file}: enum`);
  }
  expect(wrong).toEqual([]);
});

test("every page of documentation has one title", () => {
  const wrong: string[] = [];
  for (const file of FILES.filter((name) => name.endsWith(".md"))) {
    const prose = read(file).replace(/^```[\s\S]*?^```/gm, "");
    const titles = prose.split("\n").filter((line) => line.startsWith("# "));
    if (titles.length !== 1) wrong.push(`${file}: ${titles.length} titles`);
  }
  expect(wrong).toEqual([]);
});

test("links in the docs resolve, and those of packed pages stay inside the package", () => {
  const patterns: string[] = [...JSON.parse(read("package.json")).files, "README.md", "LICENSE"];
  const isPacked = (file: string): boolean =>
    patterns.findLast((pattern) => `${file}/`.startsWith(`${pattern.replace(/^!/, "")}/`))?.startsWith("!") === false;
  const wrong: string[] = [];
  for (const file of FILES.filter((name) => name.endsWith(".md"))) {
    for (const [, link] of read(file).matchAll(/\]\(([^)#\s]+)(?:#[^)]*)?\)/g)) {
      if (/^[a-z]+:/.test(link!)) continue;
      const target = normalize(join(dirname(file), link!)).replace(/\/$/, "");
      if (!FILES.some((name) => name === target || name.startsWith(`${target}/`))) wrong.push(`${file}: ${link}`);
      else if (isPacked(file) && !isPacked(target))
        wrong.push(`${file}: ${link} is not packed; name it without a link`);
    }
  }
  expect(wrong).toEqual([]);
});

test("each page of the internals that the manual names exists", () => {
  const pages = FILES.filter((file) => /^docs\/(?!internals).+\.md$/.test(file));
  const named = pages.flatMap((file) => read(file).match(/docs\/internals[^`\s]*/g) ?? []);
  expect(named.filter((name) => !FILES.includes(name))).toEqual([]);
});

test("package-lock.json records no download URLs", () => {
  expect(read("package-lock.json")).not.toContain('"resolved"');
});

// The rules themselves can fail:

test("the tidy check finds a real clock, unseeded randomness and promises", () => {
  expect(bannedNames("const t = Date.now();", false)).toEqual(["Date"]);
  expect(bannedNames("const r = Math.random();", false)).toEqual(["Math.random"]);
  expect(bannedNames("async function f() { await g(); }", false)).toContain("async");
  expect(bannedNames("async function f() { await g(); }", true)).toEqual([]);
  expect(bannedNames("list.sort();", false)).toEqual(["sort without a comparator"]);
  expect(bannedNames("// Date.now() in a comment is fine\nlist.sort((a, b) => a - b);", false)).toEqual([]);
});

test("the tidy check finds static, type-only and dynamic imports", () => {
  const text = `import { a } from "./a.ts";\nimport type { B } from "./b.ts";\nexport { c } from "./c.ts";\nawait import("./d.ts");`;
  expect(importsOf(text)).toEqual(["./a.ts", "./b.ts", "./c.ts", "./d.ts"]);
});

function cyclesIn(names: readonly string[], targetsOf: (name: string) => readonly string[]): string[] {
  const cycles: string[] = [];
  const done = new Set<string>();
  const visit = (name: string, trail: readonly string[]): void => {
    if (trail.includes(name)) return void cycles.push([...trail.slice(trail.indexOf(name)), name].join(" > "));
    if (done.has(name)) return;
    for (const target of targetsOf(name)) visit(target, [...trail, name]);
    done.add(name);
  };
  for (const name of names) visit(name, []);
  return cycles;
}

function resolvedImports(file: string, text = read(file)): string[] {
  return importsOf(text)
    .filter((name) => name.startsWith("."))
    .map((name) => normalize(join(dirname(file), name)));
}

/** The modules that are loaded with `file`: no types, and no dynamic imports. */
function eagerImports(file: string): string[] {
  return resolvedImports(file, read(file).replace(/^(?:import|export) type\b[^;]*;|\bimport\(/gm, ""));
}

function layerOf(file: string, top: string, rows: typeof SIM_ROWS): { folder: string; row: number } {
  // A listed subfolder comes before its parent.
  const folder = rows.flat().find((name) => file.startsWith(`${top}/${name}/`));
  expect(folder, `${file} is in a folder of the table`).toBeDefined();
  return { folder: folder!, row: rows.findIndex((names) => names.includes(folder!)) };
}

/** `core/planted/zab.ts` and `core/planted/zab-learner.ts` count as files of `core/zab`. */
function coreFolder(file: string): string | undefined {
  const parts = file.split("/");
  if (file.startsWith("core/planted/")) return parts[2]!.split(/[-.]/)[0];
  return parts[0] === "core" && parts.length > 2 ? parts[1] : undefined;
}

function rowOf(folder: string): number {
  const row = CORE_ROWS.findIndex((names) => names.includes(folder));
  expect(row, `core/${folder} has a row in the table`).toBeGreaterThanOrEqual(0);
  return row;
}

test.each([
  ["a jump of the epoch", /\bLOSS_EPOCH_JUMP\b/, ["storage/member/epochs.ts", "server/data-loss/acceptance.ts"]],
  ["the start of an ensemble", /(identity|origin|ensemble)\.since\b/, ["storage/member/identity.ts"]],
  [
    "the line `continues own`",
    /\bcontinuesOwn\b/,
    ["lineage-file", "recovery-events", "recovery-state"].map((name) => `storage/member/${name}.ts`),
  ],
])("in core, only evidence.ts infers from %s", (_, sign, writers) => {
  const users = SOURCES.filter((file) => file.startsWith("core/") && sign.test(withoutComments(read(file))));
  expect(users.filter((file) => !file.endsWith("/evidence.ts")).sort()).toEqual(
    writers.map((file) => `core/${file}`).sort(),
  );
});
