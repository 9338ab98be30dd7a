/** Runs `vivarium chaos` on a script, in a directory of its own. */
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import type { TestContext } from "vitest";
import { Process } from "../../interop/support/processes.ts";
import { COMMAND, moduleUrl } from "../../support/project.ts";
import { until } from "../../support/until.ts";

/** Starts a background process in a session of its own, and records every process id of the run. */
const PRELUDE = `
import fs from "node:fs";
import { spawn } from "node:child_process";
import { setTimeout as sleep } from "node:timers/promises";
import { connect } from "${moduleUrl("net/connect")}";
const { ZOOKEEPER_HOSTS, VIVARIUM_CONTROL, VIVARIUM_TOKEN, VIVARIUM_CLIENT: client } = process.env;
const api = async (route, body) => (await fetch(VIVARIUM_CONTROL + route, {
  method: body ? "POST" : "GET", body: JSON.stringify(body), headers: { authorization: "Bearer " + VIVARIUM_TOKEN } })).json();
const session = (options) => connect(ZOOKEEPER_HOSTS, { reconnectDelayMax: 100, ...options });
for (const { pid } of [process, spawn("sleep", ["100"], { detached: true }), ...(await api("/state")).servers]) fs.appendFileSync("pids", pid + " ");
`;

export const CONNECT = "const zk = await session();";

/**
 * Without `faults`, chaos places its own. The defaults are one server, and a session timeout long enough for a busy
 * machine.
 */
export function invoke({ expect, onTestFinished }: TestContext, words: string[], script: string, faults?: unknown[]) {
  const cwd = mkdtempSync(path.join(tmpdir(), "vivarium-chaos-"));
  const file = (...names: string[]) => path.join(cwd, ...names);
  mkdirSync(file("tmp"));
  writeFileSync(file("pids"), "");
  writeFileSync(file("client.mjs"), `${PRELUDE}${script};process.exit();`);
  writeFileSync(file("s.json"), JSON.stringify({ faults }));
  const options = [
    "--out",
    "out",
    "--servers",
    "1",
    "--session-timeout",
    "20000",
    ...(faults ? ["--schedule", "s.json"] : []),
  ];
  const chaos = new Process(process.execPath, [COMMAND, "chaos", ...options, ...words], {
    cwd,
    env: { TMPDIR: file("tmp") },
  });
  onTestFinished(async () => {
    await chaos.stop();
    rmSync(cwd, { recursive: true });
  });
  const read = (...names: string[]) => readFileSync(file(...names), "utf8");
  const allGone = () => until("no process is left", () => !read("pids").match(/\d+/g)?.some(isRunning));
  return {
    chaos,
    file,
    read,
    allGone,
    wrote: (name: string) => until(name, () => existsSync(file(name)), 60_000),
    saved: (name: string) =>
      read(
        "out",
        readdirSync(file("out")).find((one) => one.startsWith("seed-"))!,
        name,
      ),
    async ends(code: number) {
      expect(await chaos.ended, chaos.output).toBe(code);
      expect(readdirSync(file("tmp"))).toEqual([]);
      await allGone();
      return chaos.output;
    },
  };
}

export function isRunning(pid: string) {
  try {
    process.kill(Number(pid), 0);
    // A container's first process may never reap orphans.
    return process.platform !== "linux" || !readFileSync(`/proc/${pid}/stat`, "utf8").includes(") Z ");
  } catch {
    return false;
  }
}

export const CLIENT = ["--", process.execPath, "client.mjs"];
