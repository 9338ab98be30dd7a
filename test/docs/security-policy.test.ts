/** The tests that SECURITY.md names exist. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { ROOT } from "../support/project.ts";

const read = (file: string): string => readFileSync(join(ROOT, file), "utf8");
/** The rows of the tables whose last column is "Test", as their first and last cells. */
const ROWS = read("SECURITY.md")
  .split(/\r?\n\r?\n/)
  .filter((block) => /^\|.*\| Test +\|/.test(block))
  .flatMap((table) => table.trim().split(/\r?\n/).slice(2))
  .map((row) => row.split("|").map((cell) => cell.trim()))
  .map((cells) => [cells[1]!, cells.at(-2)!] as const);

/** The lines that begin a test, or a case in the table of a `test.each`. */
const titlesIn = (file: string): string[] => read(file).match(/^\s*(test\b|\]\)\(|\[?").*/gm) ?? [];

test("SECURITY.md has its tables, and only the advisory for the C shell has no test", () => {
  expect(ROWS.length).toBeGreaterThan(30);
  expect(ROWS.filter(([, tests]) => !tests.startsWith("`test/"))).toEqual([["CVE-2016-5017", "none"]]);
});

test("every test that SECURITY.md names is in the file that it names", () => {
  const missing: string[] = [];
  for (const [subject, tests] of ROWS) {
    for (const [, file, rest] of tests.matchAll(/`(test\/[^`]+)`([^`]*)/g)) {
      const titles = Array.from(rest!.matchAll(/"([^"]+)"/g), ([, title]) => title!);
      const lines = titlesIn(file!);
      if (titles.length === 0 || !titles.every((title) => lines.some((line) => line.includes(title))))
        missing.push(`${subject}: ${file}`);
    }
  }
  expect(missing).toEqual([]);
});
