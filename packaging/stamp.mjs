// Records the version and the time of the build in the module net/system/build-stamp.ts, and the simulator's fingerprint.
// Runs after tsc and before the bundles, as part of `npm run build`.
import { createHash } from "node:crypto";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import path from "node:path";

const { version } = JSON.parse(readFileSync("package.json", "utf8"));
const stamp = { version, time: new Date().toISOString() };
writeFileSync("dist/net/system/build-stamp.js", `export const BUILD_STAMP = ${JSON.stringify(stamp)};\n`);

// The fingerprint's runs take seconds, so they are repeated only if the code that they run has changed.
const recorded = path.normalize("dist/sim/explore/recorded-fingerprint.js");
const modules = ["dist/core", "dist/check", "dist/sim"]
  .flatMap((folder) => readdirSync(folder, { recursive: true }).map((name) => path.join(folder, name)))
  .filter((file) => file.endsWith(".js") && file !== recorded);
const inputs = createHash("sha256");
for (const file of ["package-lock.json", ...modules.toSorted((a, b) => (a < b ? -1 : 1))])
  inputs.update(readFileSync(file));
const header = `// Computed from code with the hash ${inputs.digest("hex")}.\n`;

if (!readFileSync(recorded, "utf8").startsWith(header)) {
  const { computeFingerprint } = await import(new URL("../dist/sim/explore/fingerprint.js", import.meta.url).href);
  writeFileSync(recorded, `${header}export const RECORDED_FINGERPRINT = "${computeFingerprint()}";\n`);
}
