/**
 * Runs a module's `work` in new network, mount and process namespaces. They have no route to the machine or beyond it,
 * and the kernel removes their processes, interfaces, rules and mounts when the work ends, however it ends.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { run, type SpawnOptions, temporaryDirectory } from "../../interop/support/processes.ts";

const UNSHARE = ["--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc"];
/** The shell stays as process 1, and reaps orphans. Names are asked of the namespace's own loopback only. */
const INIT = `set -e
echo "nameserver 127.0.0.1" > "$TMPDIR/resolv.conf"
mount --bind "$TMPDIR/resolv.conf" /etc/resolv.conf
mount -t tmpfs tmpfs /run
mount -t tmpfs tmpfs /dev/shm
"$@"
exit`;
const TIMEOUT = 600_000;

/** The output of a command. Throws it if the command fails. */
export async function execute(
  [command, ...args]: readonly string[],
  options: SpawnOptions & { readonly input?: string; readonly timeout?: number } = {},
): Promise<string> {
  const { code, output } = await run(command!, args, options);
  if (code !== 0) throw new Error(`\`${[command, ...args].join(" ")}\` ended with ${code}:\n${output}`);
  return output;
}

/** Throws, with the machine's own words, unless it has these programs and allows the namespaces. */
export async function requireNamespaces(...programs: readonly string[]): Promise<void> {
  for (const program of ["unshare", "ip", ...programs]) {
    const { code } = await run("sh", ["-c", 'command -v "$0"', program]);
    if (code !== 0) throw new Error(`NOT RUN: ${program} is not on the PATH. \`CI_FULL=1 .ci/packages\` installs it.`);
  }
  const { code, output } = await run("unshare", [...UNSHARE, "true"]);
  if (code !== 0) throw new Error(`NOT RUN: making namespaces needs root, and this machine refused: ${output}`);
}

/** The task and the result travel as JSON. */
export async function runIsolated<Result>(module: URL, task: unknown): Promise<Result> {
  const directory = temporaryDirectory("isolated");
  const resultFile = join(directory, "result.json");
  const main = [process.execPath, ...process.execArgv, join(import.meta.dirname, "isolated-main.ts")];
  const args = [...UNSHARE, "bash", "-c", INIT, "init", ...main, module.href, JSON.stringify(task), resultFile];
  const { code, output } = await run("unshare", args, { env: { TMPDIR: directory }, timeout: TIMEOUT });
  if (code !== 0) throw new Error(output || `not finished within ${TIMEOUT} ms`);
  return JSON.parse(readFileSync(resultFile, "utf8")) as Result;
}
