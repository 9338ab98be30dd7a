/** Runs the Python program that docs/testing/chaos.md prints, with Debian's kazoo. */
import { readFileSync } from "node:fs";
import path from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { blocksOf, exchangesOf, writeFileOf } from "../docs/blocks.ts";
import { COMMAND, ROOT } from "../support/project.ts";
import { sized } from "../support/size.ts";
import { removeDirectory, run, temporaryDirectory } from "./support/processes.ts";

const timeout = 600_000;

test("chaos finds the duplicated job in the manual's Python program", { timeout }, async () => {
  const cwd = temporaryDirectory("chaos-manual");
  onTestFinished(() => removeDirectory(cwd));
  const [program, transcript] = blocksOf(readFileSync(path.join(ROOT, "docs/testing/chaos.md"), "utf8"));
  writeFileOf(program!, cwd);
  const printed = exchangesOf(transcript!.text)[0]!;
  const words = printed.command
    .replace("npx vivarium chaos", sized("chaos --shrink-seconds 0 --repeat 0", "chaos"))
    .replace("python3", "/usr/bin/python3")
    .split(" ");

  const { code, output } = await run(process.execPath, [COMMAND, ...words], { cwd, timeout });
  expect(code, output).toBe(1);
  // The number of jobs and the saved schedule depend on timing.
  const stable = printed.output.slice(0, printed.output.indexOf("['job-"));
  for (const part of stable.split("…\n")) expect(output).toContain(part);
  expect(output).toMatch(/Timeline: .*\nRun page: .*\nReplay: /);
});
