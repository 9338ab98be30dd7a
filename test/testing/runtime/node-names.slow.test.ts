/**
 * A new function of Node can bring real time, randomness or I/O into a simulation. So someone must have decided about each
 * name, in node-names.txt.
 */
import { readFileSync } from "node:fs";
import path from "node:path";
import { expect, test } from "vitest";
import { runNode } from "../../support/launch.ts";

const TABLE = readFileSync(path.join(import.meta.dirname, "node-names.txt"), "utf8");
/** Modules whose names are listed under another. */
const ALIASES = /^node:sys$|(?<=^node:(?:assert|path|dns|fs|inspector|readline))\/\w+$/;
const CONSTANT = /^[A-Z\d]+(_[A-Z\d]+)+$/;

/** Each entry is an owner and one of its names. */
function classified(table: string): string[] {
  return Array.from(table.matchAll(/^([\w:/.]+): (.*(?:\r?\n {2}.*)*)/gm)).flatMap(([, owner, names]) =>
    names
      .replace(/(\w+)\+/g, "$1 $1Sync")
      .split(/\s+/)
      .map((name) => `${owner} ${name}`),
  );
}

function unclassified(...flags: string[]): string[] {
  const known = classified(TABLE);
  const objects = new Set(known.map((entry) => entry.split(" ")[0]).filter((owner) => !/^node:[^.]+$/.test(owner)));
  const program = path.join(import.meta.dirname, "print-node-names.cjs");
  const { stdout, stderr, status } = runNode([...flags, program, ...objects], { env: { NODE_OPTIONS: "" } });
  expect(status, stderr).toBe(0);
  return Object.entries<string[]>(JSON.parse(stdout)).flatMap(([given, names]) => {
    const owner = given.replace(ALIASES, (alias) => (alias === "node:sys" ? "node:util" : ""));
    const entries = names.filter((name) => !CONSTANT.test(name)).map((name) => `${owner} ${name}`);
    return entries.filter((entry) => !known.includes(entry));
  });
}

test("every name that this Node exports is classified", () => {
  const advice = `Find out what these do in Node ${process.version}, simulate or refuse each that needs it, and add them to node-names.txt`;
  expect(unclassified(), advice).toEqual([]);
});

test("a new global, export or member is reported", () => {
  const additions = `import util from "node:util"; globalThis.later = util.later = performance.later = () => {};`;
  expect(new Set(unclassified("--import", `data:text/javascript,${additions}`))).toEqual(
    new Set(["globalThis later", "node:util later", "performance later"]),
  );
});

test("no name is in two classes", () => {
  const known = classified(TABLE);
  expect(known.filter((entry, i) => known.indexOf(entry) !== i)).toEqual([]);
});

test.each(["24.11.0", "26.0.0"])("the kit refuses Node %s, and names the release that it needs", (version) => {
  const register = new URL("../../../dist/testing/register.js", import.meta.url).href;
  const code = `Object.defineProperty(process.versions, "node", { value: "${version}" }); import(${JSON.stringify(register)});`;
  expect(runNode(["-e", code]).stderr).toContain(`needs Node 26.1 or newer, and this is ${version}`);
});
