/** Which directories root gives to the server's user. */
import fs from "node:fs";
import { expect } from "vitest";
import { Mounts } from "../../../net/container/mounts.ts";
import { trustedDirectories } from "../../../net/container/ownership.ts";
import { testWith } from "../../support/features.ts";
import { Site } from "../site.ts";
import { plan, type Variables } from "./container.ts";

const test = testWith("file modes");

/** The image's /conf is open to all users. */
function trusted(directory: string, env: (file: string) => Variables = () => ({}), mounted?: { mode: number }) {
  const site = new Site();
  const file = fs.realpathSync(site.write("conf/zoo.cfg", directory));
  fs.chmodSync(site.path("conf"), 0o777);
  fs.chmodSync(file, mounted?.mode ?? 0o644);
  const mounts = new Mounts({
    root: fs.realpathSync(site.root),
    mounts: mounted ? `1 1 8:1 /zoo.cfg ${file.replaceAll(" ", String.raw`\040`)} rw` : "",
  });
  return trustedDirectories([directory], file, env(file), mounts);
}

test("root gives away no directory that only a replaceable file names", () => {
  expect(trusted("/opt/vivarium")).toEqual([]);
  expect(trusted("/opt/vivarium", () => ({}), { mode: 0o666 })).toEqual([]);
  expect(trusted("/opt/vivarium", (file) => ({ ZOO_DATA_LOG_DIR_FILE: file }))).toEqual([]);
  expect(trusted("/data/other")).toEqual(["/data"]);
});

test("root gives away what the image or a variable names", () => {
  expect(trusted("/bitnami/zookeeper/data")).toEqual(["/bitnami/zookeeper/data"]);
  for (const env of [{ ZOO_DATA_DIR: "/x/" }, { ZOO_CFG_EXTRA: "dataLogDir=/x" }, { ZOO_CFG_dataDir: "/x" }])
    expect(trusted("/x", () => env)).toEqual(["/x"]);
  const { directories, trusted: all } = plan({}, { mounts: ["/data"] });
  expect(all).toEqual(directories);
});

test("root gives away what a mounted zoo.cfg names, unless that file is the server's user's", () => {
  expect(trusted("/x", () => ({}), { mode: 0o644 })).toEqual(process.getuid!() === 1000 ? [] : ["/x"]);
});

test("root writes nothing behind a link of another user, even if a variable names it", () => {
  const site = new Site();
  site.write("target/file", "");
  fs.symlinkSync(site.path("target"), site.path("link"));
  if (process.getuid!() === 0) fs.lchownSync(site.path("link"), 1000, 1000);
  for (const directory of [site.path("link"), site.path("link/new/data")])
    expect(trusted(directory, () => ({ ZOO_DATA_DIR: directory }))).toEqual([]);
});
