/** `vivarium backup` against Apache 3.9's AdminServer, and backups that move between the two kinds of server. */
import { expect, onTestFinished, test } from "vitest";
import { connect } from "../../net/client/client.ts";
import { ADMIN, Site } from "../net/site.ts";
import { COMMAND } from "../support/project.ts";
import { expectLasting, expectLastingAtSites, expectLastingInEnsemble } from "../support/restarts.ts";
import { fullTest } from "../support/size.ts";
import { Ensemble, QUICK } from "./support/ensemble.ts";
import { freePort, Process, run } from "./support/processes.ts";
import { classPathWith } from "./support/servers.ts";

const JETTY = "jetty9-server jetty9-servlet jetty9-util jetty9-http jetty9-io jetty9-security servlet-api".split(" ");

test("backup: Apache starts from a seed, saves, and restores only its memory", async () => {
  const ours = await new Site(...ADMIN).start();
  const [clientPort, adminPort] = [await freePort(), await freePort()];
  const theirs = new Site(...ADMIN, `clientPort=${clientPort}`, `admin.serverPort=${adminPort}`);
  const backup = async (code: number, auth: string, ...args: string[]): Promise<string> => {
    const options = { cwd: ours.root, env: { VIVARIUM_AUTH: `root:${auth}` } };
    const result = await run(process.execPath, [COMMAND, "backup", ...args], options);
    expect(result.code, result.output).toBe(code);
    return result.output;
  };
  const [ourAdmin, theirAdmin] = [`127.0.0.1:${ours.server.adminPort}`, `127.0.0.1:${adminPort}`];
  const auth = [{ scheme: "digest", auth: "root:secret" }];
  const zk = await ours.connect({ auth });
  await zk.create("/ours");
  await zk.setACL("/", [{ perms: 31, scheme: "auth", id: "" }]);
  await backup(0, "secret", "save", ourAdmin, "ours");
  await backup(0, "secret", "seed", theirs.file, "ours");

  const classPath = classPathWith(...JETTY.map((jar) => `/usr/share/java/${jar}.jar`));
  const main = "org.apache.zookeeper.server.quorum.QuorumPeerMain";
  const startApache = () =>
    new Process("java", ["-Xmx256m", "-XX:TieredStopAtLevel=1", "-cp", classPath, main, theirs.file]);
  let apache = startApache();
  onTestFinished(async () => void (await apache.stop("SIGKILL")));
  const other = await connect(`127.0.0.1:${clientPort}`, { auth, connectTimeout: 60_000 });
  onTestFinished(() => other.close());
  await other.create("/theirs");
  expect(await backup(1, "wrong", "save", theirAdmin, "theirs")).toContain("HTTP 403");
  expect(await backup(0, "secret", "save", theirAdmin, "theirs")).toMatch(/^Saved theirs: 6 nodes at zxid 0x5, .*\n$/);

  const restore = ["restore", theirAdmin, "ours", "--yes"];
  expect(await backup(1, "secret", ...restore)).toMatch(/the data is unchanged.*"vivarium backup seed"/);
  expect(await other.exists("/theirs")).toBeTruthy();
  expect(await backup(1, "wrong", ...restore, "--memory-only")).toContain("the data is unchanged: HTTP 403");
  expect(await backup(0, "secret", ...restore, "--memory-only")).toMatch(/serves now: 6 nodes.*At a restart/s);
  const later = await connect(`127.0.0.1:${clientPort}`, { auth, connectTimeout: 60_000 });
  onTestFinished(() => later.close());
  expect((await later.getChildren("/")).toSorted()).toEqual(["ours", "zookeeper"]);
  await backup(0, "secret", "restore", ourAdmin, "theirs", "--yes");
  expect((await (await ours.connect({ auth })).getChildren("/")).toSorted()).toEqual(["ours", "theirs", "zookeeper"]);
  await expectLastingAtSites([ours], auth);

  // The procedure that the refusal names.
  await apache.stop("SIGKILL");
  await backup(0, "secret", "seed", theirs.file, "ours", "--yes");
  apache = startApache();
  await using seeded = await connect(`127.0.0.1:${clientPort}`, { auth, connectTimeout: 60_000 });
  expect((await seeded.getChildren("/")).toSorted()).toEqual(["ours", "zookeeper"]);
  const restart = () => apache.stop("SIGKILL").then(() => (apache = startApache()));
  await expectLasting([clientPort], Number, restart, auth);
});

fullTest("backup: a seed of every member of Apache's ensemble lasts", async () => {
  const source = await new Site().start();
  await (await source.connect()).create("/saved");
  await source.server.stop();
  const ensemble = await Ensemble.start({ kinds: ["apache", "apache", "apache"], config: QUICK });
  onTestFinished(() => ensemble.close());
  const namesWith = async (path) => {
    await using zk = await connect(ensemble.connectString);
    await zk.create(path);
    return (await zk.getChildren("/")).toSorted();
  };
  await namesWith("/undone");
  for (const member of ensemble.members) await member.stop();
  for (const { configFile } of ensemble.members) {
    const { code, output } = await run(process.execPath, [
      COMMAND,
      "backup",
      "seed",
      configFile,
      source.path("data"),
      "-y",
    ]);
    expect(code, output).toBe(0);
  }
  for (const member of ensemble.members) member.launch();
  await ensemble.awaitServing(60_000);
  expect(await namesWith("/later")).toEqual(["later", "saved", "zookeeper"]);
  await expectLastingInEnsemble(ensemble);
});
