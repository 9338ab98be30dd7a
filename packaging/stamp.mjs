// Records the version and the time of the build in the module net/build-stamp.ts, and the simulator's fingerprint.
// Runs after tsc and before the bundles, as part of `npm run build`.
import { readFileSync, writeFileSync } from "node:fs";

const { version } = JSON.parse(readFileSync("package.json", "utf8"));
const stamp = { version, time: new Date().toISOString() };
writeFileSync("dist/net/build-stamp.js", `export const BUILD_STAMP = ${JSON.stringify(stamp)};\n`);

const { computeFingerprint } = await import(new URL("../dist/sim/explore/fingerprint.js", import.meta.url).href);
writeFileSync(
  "dist/sim/explore/recorded-fingerprint.js",
  `export const RECORDED_FINGERPRINT = "${computeFingerprint()}";\n`,
);
