/** The commands that start processes, under the imitated limits of Windows. */
import fs from "node:fs";
import path from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { Process } from "../interop/support/processes.ts";
import { Site } from "../net/site.ts";
import { COMMAND, ROOT } from "../support/project.ts";
import { until } from "../support/until.ts";

function start(words: readonly string[], env: Readonly<Record<string, string>> = {}) {
  const args = ["-r", path.join(ROOT, "test/support/like-windows.cjs"), COMMAND, ...words];
  const run = new Process(process.execPath, args, { env });
  onTestFinished(() => void run.child.kill("SIGKILL"));
  return run;
}

test("ensemble on Windows: suggests taskkill, and Ctrl-C stops its server cleanly without a signal", async () => {
  const site = new Site();
  const run = start(["ensemble", "--servers", "1", "--base-port", "0", "--data-dir", site.root]);
  await until("the banner", () => /taskkill \/F \/PID \d+/.test(run.output));
  run.child.kill("SIGINT");
  expect(await run.ended).toBe(0);
  expect(fs.readFileSync(site.path("server-1/server.log"), "utf8")).toContain("stopped: stopped");
  expect(fs.readdirSync(site.path("server-1/data")).filter((name) => name.endsWith(".lock"))).toEqual([]);
});

test("replay --real on Windows: is refused in one line", async () => {
  const run = start(["replay", "two-leaders", "--real"]);
  expect(await run.ended).toBe(2);
  expect(run.output).toMatch(/^vivarium: faults on real servers need POSIX signals; on Windows, use WSL\n$/);
});

test("spread on Windows: runs npx through the shell, and ends the other workers with taskkill", async () => {
  const site = new Site();
  // In place of cmd.exe, whose last argument is the command. The first worker fails, and the second would run on.
  const shell = site.write(
    "cmd",
    `#!/bin/sh
    for command; do :; done
    case "$command $VIVARIUM_SHARD" in
      *taskkill*) kill -9 "$(echo "$command" | sed 's/.*PID//' | tr -cd 0-9)" ;;
      *1/2) echo "$command"; exit 3 ;;
      *) exec sleep 100 ;;
    esac`,
  );
  fs.chmodSync(shell, 0o755);
  for (const name of ["npx.cmd", "taskkill.cmd"]) site.write(name, "");
  const env = { comspec: shell, PATHEXT: ".cmd", PATH: site.root + path.delimiter + process.env["PATH"] };
  const run = start(["spread", "--workers", "2", "npx", "vitest", "a & b"], env);
  expect(await run.ended).toBe(3);
  expect(run.output).toBe(`""${site.path("npx.cmd")}" "vitest" "a & b""\n`);
});
