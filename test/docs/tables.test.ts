/** The generated tables in the docs match the code. `npm run docs` regenerates them. */
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { ZooKeeper } from "../../core/client/index.ts";
import { COMMAND_NAMES } from "../../cli/shell/session.ts";
import { projectFiles } from "../support/project.ts";
import { PART_NAMES, partsOf, withTables } from "./tables.ts";
import { zookeeper } from "../support/node-zookeeper-client.ts";
import { METRICS } from "../../core/server/monitoring/metrics.ts";

const read = (page: string): string => readFileSync(new URL(`../../${page}`, import.meta.url), "utf8");
const PAGES = projectFiles().filter((file) => /^docs\/.*\.md$/.test(file) && partsOf(read(file)).length > 0);
const readme = read("README.md");
const manifest = JSON.parse(readFileSync(new URL("../../package.json", import.meta.url), "utf8")) as {
  readonly exports: Readonly<Record<string, string>>;
  readonly scripts: Readonly<Record<string, string>>;
};

test.each(PAGES)("the generated tables of %s are up to date", async (page) => {
  await expect(withTables(read(page), page), `${page} is behind the code: npm run docs`).toMatchFileSnapshot(
    `../../${page}`,
  );
});

test("every generated table is used on some page", () => {
  expect(PAGES.flatMap((page) => partsOf(read(page))).sort()).toEqual([...PART_NAMES].sort());
});

test("the manual names every method of the client, and none that it does not have", () => {
  const section = read("docs/client/client.md");
  const named = new Set([...section.matchAll(/`(?:zk\.)?([a-zA-Z0-9]+)(?:\(|`)/g)].map((match) => match[1]!));
  const own = Object.getOwnPropertyNames(ZooKeeper.prototype).filter((name) => name !== "constructor");
  expect(own.filter((name) => !named.has(name))).toEqual([]);
  const called = [...section.matchAll(/\bzk\.([a-zA-Z0-9]+)/g)].map((match) => match[1]!);
  expect(called.filter((name) => !own.includes(name))).toEqual([]);
});

test("the section for other clients maps every method of node-zookeeper-client, to methods that exist", () => {
  const page = read("docs/client/switching.md");
  const theirs = Object.keys(Object.getPrototypeOf(zookeeper.createClient("127.0.0.1:2181", {})));
  expect(theirs.filter((name) => !page.includes(`\`${name}(`))).toEqual(["onConnectionManagerState"]);
  const ours = [...page.matchAll(/\bzk\.(\w+)/g)].map((match) => match[1]!);
  expect(ours.filter((name) => !(name in ZooKeeper.prototype))).toEqual([]);
});

test("the manual names every command of the shell", () => {
  const section = read("docs/client/shell.md");
  expect(COMMAND_NAMES.filter((name) => !section.includes(name))).toEqual([]);
});

test("the manual names every entry point of the package, and none that it does not have", () => {
  const entries = Object.keys(manifest.exports)
    .filter((name) => name !== "./package.json")
    .map((name) => name.replace(/^\./, "vivarium"));
  const section = read("docs/reference/formats.md");
  const named = [...section.matchAll(/^\| `(vivarium[^`]*)`/gm)].map((match) => match[1]);
  expect(named).toEqual(entries);
});

test("README mentions only scripts that package.json has", () => {
  const named = [...readme.matchAll(/\bnpm run ([\w:-]+)/g)].map((match) => match[1]!);
  expect(named.filter((name) => !Object.hasOwn(manifest.scripts, name))).toEqual([]);
});

test("the table for dashboards names only metrics that exist", () => {
  const rows = read("docs/operate/migration.md").split("## Dashboards")[1].split("\n## ")[0].match(/^\|.*/gm);
  const named = rows.flatMap((row) => row.split("|")[2].match(/(?<=`)\w+(?=`)/g) ?? []);
  expect(named).toContain("znode_count");
  expect(named.filter((name) => !METRICS.some((metric) => metric.name === name))).toEqual([]);
});

test("the manual has the package's number of dependencies", () => {
  expect(read("docs/start/install.md")).toContain(
    `has ${Object.keys(manifest.dependencies).length} direct dependencies`,
  );
});
