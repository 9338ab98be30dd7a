/** Every release has its own version, and the changelog says what it adds. */
import fs from "node:fs";
import path from "node:path";
import { expect, test } from "vitest";
import { ROOT } from "../support/project.ts";
import { RELEASES } from "./release.ts";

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
  const released = RELEASES.map(versionOf);
  expect(released).toEqual(
    expect.arrayContaining(["0.1.0", "0.2.0", "0.3.0", "0.4.0", "0.5.0", "0.6.0", "0.7.0", "0.8.0", "0.9.0", "0.10.0"]),
  );
  expect(released).not.toContain(version);
});
