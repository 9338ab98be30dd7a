/** examples/pytest-fixture, with Debian's pytest and kazoo. */
import { readdirSync, symlinkSync } from "node:fs";
import path from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { COMMAND, ROOT } from "../support/project.ts";
import { removeDirectory, run, temporaryDirectory } from "./support/processes.ts";

test("the pytest fixture starts an ensemble, expires a session, and stops the ensemble", async () => {
  const directory = temporaryDirectory("pytest");
  onTestFinished(() => removeDirectory(directory));
  symlinkSync(COMMAND, path.join(directory, "vivarium"));
  const args = ["-m", "pytest", "-q", "-p", "no:cacheprovider", "--basetemp", path.join(directory, "tmp")];
  const { code, output } = await run("/usr/bin/python3", args, {
    cwd: path.join(ROOT, "examples/pytest-fixture"),
    timeout: 180_000,
    env: {
      PATH: [directory, path.dirname(process.execPath), process.env["PATH"]].join(path.delimiter),
      PYTHONDONTWRITEBYTECODE: "1",
      PYTEST_DISABLE_PLUGIN_AUTOLOAD: "1",
    },
  });
  expect(code, output).toBe(0);
  expect(output).toContain("1 passed");
  expect(readdirSync(path.join(directory, "tmp/zookeeper0"))).not.toContain("control.json");
});
