/** Every release has its own version, and the changelog says what it adds. */
import fs from "node:fs";
import path from "node:path";
import { expect, test } from "vitest";
import { ROOT } from "../support/project.ts";
import { LAST_RELEASE, RELEASES } from "./release.ts";

const FIXTURES = path.join(import.meta.dirname, "fixtures");
const read = (...parts: string[]) => fs.readFileSync(path.join(...parts), "utf8");
const { version } = JSON.parse(read(ROOT, "package.json"));

/** A saved run names the build that wrote it. That of the first release does not, but its folder does. */
function versionOf(release: string): string {
  return JSON.parse(read(FIXTURES, release, "saved-run.json")).failure?.build.split("+")[0] ?? release;
}

test("the changelog begins with the package's version", () => {
  expect(/^## (.*)$/m.exec(read(ROOT, "CHANGELOG.md"))?.[1]).toBe(version);
});

test("the folder of a release is named by its version, and by its date if an earlier release has that version", () => {
  for (const folder of RELEASES) expect(folder.replace(/-\d{4}-\d\d-\d\d$/, "")).toBe(versionOf(folder));
});

test("the package's version is not that of a pinned release", () => {
  expect(RELEASES.map(versionOf)).not.toContain(version);
});

test("every release up to the last one has its folder", () => {
  const minors = [...new Set(RELEASES.map((release) => Number(versionOf(release).split(".")[1])))].sort(
    (a, b) => a - b,
  );
  expect(minors.map((minor) => `0.${minor}.0`).at(-1)).toBe(LAST_RELEASE.version);
  expect(minors).toEqual(minors.map((_, i) => i + 1));
});
