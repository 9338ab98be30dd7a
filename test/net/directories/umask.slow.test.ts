/** The modes of new data files under a given umask, which only a process of its own can have. */
import fs from "node:fs";
import { expect } from "vitest";
import { testWith } from "../../support/features.ts";
import { runNode } from "../../support/launch.ts";
import { Site } from "../site.ts";
import { moduleUrl } from "../../support/project.ts";

const SCRIPT = `
const [file, mask] = process.argv.slice(1);
const { startServer } = await import("${moduleUrl("net/server")}");
const { readConfigFile } = await import("${moduleUrl("net/config/file")}");
const { connect } = await import("${moduleUrl("net/connect")}");
process.umask(mask);
const server = await startServer(readConfigFile(file));
await (await connect("127.0.0.1:" + server.clientPort)).close();
await server.stop();`;

testWith("file modes").each([
  ["000", "640", "770"],
  ["022", "640", "750"],
  ["077", "600", "700"],
])("with the umask %s, logs and snapshots have mode %s, and their directories %s", (mask, file, directory) => {
  const site = new Site("dataLogDir=./logs", "preAllocSize=64");
  expect(runNode(["--input-type=module", "-e", SCRIPT, site.file, mask])).toMatchObject({ status: 0 });
  const names = ["data/version-2/snapshot.0", "logs/version-2/log.1", "data/version-2", "logs/version-2"];
  const modes = names.map((name) => (fs.statSync(site.path(name)).mode & 0o777).toString(8));
  expect(modes).toEqual([file, file, directory, directory]);
});
