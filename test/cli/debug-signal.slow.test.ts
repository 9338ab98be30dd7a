/** SIGUSR1, which opens the debugger of other Node processes, in `serve` and `ensemble` as they are built. */
import fs from "node:fs";
import { pathToFileURL } from "node:url";
import { expect, onTestFinished } from "vitest";
import { Process } from "../interop/support/processes.ts";
import { Site } from "../net/site.ts";
import { testWith } from "../support/features.ts";
import { COMMAND, ROOT } from "../support/project.ts";
import { until } from "../support/until.ts";

const test = testWith("POSIX signals");

/**
 * Starts a command whose Node processes run `preload` first. At their exit, they write whether a debugger listens.
 * `stop` returns that for each of them.
 */
function start([program, ...words]: string[], site: Site, { preload = "", options = "" } = {}) {
  const report = `process.on("exit", () => fs.appendFileSync(${JSON.stringify(site.path("open"))}, Boolean(inspector.url()) + " "));`;
  const module = site.write(
    "preload.mjs",
    `import fs from "node:fs"; import inspector from "node:inspector"; ${report} ${preload}`,
  );
  const NODE_OPTIONS = `--inspect-port=0 --import="${pathToFileURL(module).href}" ${options}`;
  const run = new Process(program!, words, { env: { PATH: process.env["PATH"], NODE_OPTIONS } });
  onTestFinished(async () => void (await run.stop("SIGKILL")));
  const said = (text: string) => until(text, () => run.out.includes(text));
  async function stop(): Promise<string[]> {
    expect(await run.stop(), run.output).toBe(0);
    return fs.readFileSync(site.path("open"), "utf8").trim().split(" ").toSorted();
  }
  return { run, said, stop };
}

const serve = (site: Site): string[] => [process.execPath, COMMAND, "serve", site.file];

test("a server ignores SIGUSR1", async () => {
  const site = new Site();
  const { run, said, stop } = start(serve(site), site);
  await said('"listening"');
  run.child.kill("SIGUSR1");
  run.child.kill("SIGQUIT");
  await said("process diagnostics");
  expect(await stop()).toEqual(["false"]);
  expect(run.err).not.toContain("Debugger");
});

test("a server closes the debugger that a signal opened before its code ran", async () => {
  const site = new Site();
  const preload = `process.kill(process.pid, "SIGUSR1"); while (!inspector.url()) await new Promise(setImmediate);`;
  const { said, stop } = start(serve(site), site, { preload });
  await said('"listening"');
  expect(await stop()).toEqual(["false"]);
});

test.each(["flag", "NODE_OPTIONS"])("a server keeps the debugger of --inspect, given as %s", async (way) => {
  const site = new Site();
  const { said, stop } =
    way === "flag"
      ? start(serve(site).toSpliced(1, 0, "--inspect=127.0.0.1:0"), site)
      : start(serve(site), site, { options: "--inspect=127.0.0.1:0" });
  await said('"listening"');
  expect(await stop()).toEqual(["true"]);
});

testWith("POSIX signals", "a POSIX shell")("under zkServer.sh, SIGUSR1 has no effect from the start", async () => {
  const site = new Site();
  const command = [`${ROOT}/deploy/zkServer.sh`, "start-foreground", site.file];
  const { run, said, stop } = start(command, site, { preload: `process.kill(process.pid, "SIGUSR1");` });
  await said('"listening"');
  expect(await stop()).toEqual(["false"]);
  expect(run.err).not.toContain("Debugger");
});

test("an ensemble ignores SIGUSR1, and its servers do so from their start", async () => {
  const site = new Site();
  const command = [process.execPath, COMMAND, "ensemble", "-n", "2", "-p", "0", "-d", site.path("ensemble")];
  const preload = `if (process.argv.includes("serve")) process.kill(process.pid, "SIGUSR1");`;
  const { run, said, stop } = start(command, site, { preload });
  await said("is starting");
  run.child.kill("SIGUSR1");
  await said("is listening on");
  expect(await stop()).toEqual(["false", "false", "false"]);
  const logs = [1, 2].map((id) => fs.readFileSync(site.path(`ensemble/server-${id}/server.log`), "utf8"));
  expect(run.err + logs.join()).not.toContain("Debugger");
});
