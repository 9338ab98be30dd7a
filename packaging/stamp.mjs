// Records the version and the time of the build in the module net/system/build-stamp.ts. Runs after tsc and before the
// bundles, as part of `npm run build`.
import { readFileSync, writeFileSync } from "node:fs";

const { version } = JSON.parse(readFileSync("package.json", "utf8"));
const stamp = { version, time: new Date().toISOString() };
writeFileSync("dist/net/system/build-stamp.js", `export const BUILD_STAMP = ${JSON.stringify(stamp)};\n`);

// tsc would keep the fingerprint that `npm pack` has recorded for earlier code.
writeFileSync("dist/cli/options/recorded-fingerprint.js", "export const RECORDED_FINGERPRINT = undefined;\n");
