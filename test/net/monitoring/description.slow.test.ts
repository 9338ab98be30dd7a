import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { pathToFileURL } from "node:url";
import { expect, onTestFinished } from "vitest";
import type { describeServer } from "../../../net/monitoring/description.ts";
import { testWith } from "../../support/features.ts";
import { ROOT } from "../../support/project.ts";

async function versionIn(root: string): Promise<string> {
  const { href } = pathToFileURL(path.join(root, "dist/net/monitoring/description.js"));
  const built = (await import(href)) as { describeServer: typeof describeServer };
  return built.describeServer({} as Parameters<typeof describeServer>[0]).version;
}

testWith("links to directories")(
  "version line: an installed copy names the time of the build, whatever the times of its files",
  async () => {
    const copy = fs.mkdtempSync(path.join(os.tmpdir(), "vivarium-installed-"));
    onTestFinished(() => fs.rmSync(copy, { recursive: true }));
    for (const name of ["package.json", "dist/net", "dist/core"])
      fs.cpSync(path.join(ROOT, name), path.join(copy, name), { recursive: true });
    fs.symlinkSync(path.join(ROOT, "node_modules"), path.join(copy, "node_modules"), "junction");
    fs.utimesSync(path.join(copy, "package.json"), 0, 0);
    for (const name of fs.readdirSync(path.join(copy, "dist/net"), { recursive: true }))
      fs.utimesSync(path.join(copy, "dist/net", name), 0, 0);
    const version = await versionIn(copy);
    expect(version).toMatch(/, built on 2\d{3}-\d\d-\d\d \d\d:\d\d UTC$/);
    expect(version).toBe(await versionIn(ROOT));
  },
);
