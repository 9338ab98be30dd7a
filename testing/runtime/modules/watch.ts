/** Tells the test runner's watch mode of the modules that processes load, since no import statement of the test names them. */
import { vitestWorker } from "../../platform/vitest.ts";
import { realProcess } from "../../platform/platform.ts";
import { outOfSimulation } from "../../platform/context.ts";

const reported = new Set<string>();

export function reportDependency(file: string): void {
  if (file.includes("node_modules")) return;
  const { filepath: test, rpc } = vitestWorker() ?? {};
  const key = `${test}\0${file}`;
  if (reported.has(key)) return;
  reported.add(key);
  outOfSimulation(() => {
    // An older vitest rejects the call. The manual has the remedy.
    if (test !== undefined) rpc?.ensureModuleGraphEntry?.(file.replaceAll("\\", "/"), test).catch(() => {});
    // Node's own loader sends this message under `--watch`.
    else if (realProcess.env["WATCH_REPORT_DEPENDENCIES"]) realProcess.send?.({ "watch:require": [file] });
  });
}
