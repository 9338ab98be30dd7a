// Records the simulator's fingerprint in the built package. Runs after the build, as part of `npm run prepare`, which is the
// only script that npm runs both for `npm pack` and for an installation from git.
import { writeFileSync } from "node:fs";
import path from "node:path";

const { npm_command: command, npm_config_local_prefix: project = "" } = process.env;
const isInstallOfClone = command === "ci" && path.relative(project, ".") === "";

if (!isInstallOfClone) {
  const { fingerprint } = await import(new URL("../dist/cli/options/fingerprint.js", import.meta.url).href);
  writeFileSync(
    "dist/cli/options/recorded-fingerprint.js",
    `export const RECORDED_FINGERPRINT = "${fingerprint()}";\n`,
  );
}
