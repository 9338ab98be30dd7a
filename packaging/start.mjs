// `npm start`. It builds first if `npm ci` has not, as with `ignore-scripts=true` in the user's .npmrc. The command then
// runs in this process, so it gets the signals that npm passes on.
import { spawnSync } from "node:child_process";
import { existsSync } from "node:fs";

const main = new URL("../dist/cli/main.js", import.meta.url);
// Of what an ensemble needs, the build writes this last.
const statusPage = new URL("../dist/viewer/assets/status.html", import.meta.url);
if (!existsSync(main) || !existsSync(statusPage)) {
  const { status } = spawnSync("npm run build", { shell: true, stdio: "inherit" });
  if (status !== 0) process.exit(status ?? 1);
}
await import(main.href);
