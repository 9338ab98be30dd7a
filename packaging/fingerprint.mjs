// Records the simulator's fingerprint in the built command and in the run page. Runs after the build, as part of
// `npm run prepare`, which is the only script that npm runs both for `npm pack` and for an installation from git.
import { appendFileSync, writeFileSync } from "node:fs";
import path from "node:path";

const { npm_command: command, npm_config_local_prefix: project = "" } = process.env;
// npm also runs that script for a clone's `npm ci`, and for its first `npx vivarium`.
const isForClone = (command === "ci" || command === "exec") && path.relative(project, ".") === "";

if (!isForClone) {
  const { fingerprint } = await import(new URL("../dist/cli/options/fingerprint.js", import.meta.url).href);
  writeFileSync(
    "dist/cli/options/recorded-fingerprint.js",
    `export const RECORDED_FINGERPRINT = "${fingerprint()}";\n`,
  );
  appendFileSync("dist/viewer/assets/worker.js", `globalThis.fingerprint = "${fingerprint()}";\n`);
}
