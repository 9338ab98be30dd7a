/** The image's entry point as a local process, on loopback. The `containers` campaign runs it in the image. */
import fs from "node:fs";
import { expect, onTestFinished } from "vitest";
import { hasForeignLink } from "../../../net/container/user.ts";
import { modeOf } from "../../../real/servers/four-letter-word.ts";
import { fourLetterWord, freePort, Process, run } from "../../interop/support/processes.ts";
import { testWith } from "../../support/features.ts";
import { COMMAND, moduleUrl, ROOT } from "../../support/project.ts";
import { eventually, Site } from "../site.ts";
import { fullTest } from "../../support/size.ts";

const test = testWith("a POSIX shell", "symbolic links");
const ENTRY_POINT = `${ROOT}/deploy/entrypoint.sh`;
const modeAt = async (port: number) => modeOf(await fourLetterWord(port, "srvr"));

function container(variables: Record<string, string>) {
  const site = new Site();
  fs.mkdirSync(site.path("bin"));
  fs.symlinkSync(COMMAND, site.path("bin/vivarium"));
  const env = {
    PATH: [site.path("bin"), `${ROOT}/deploy`, process.env["PATH"]].join(":"),
    ZOO_CONF_DIR: site.path("conf"),
    ZOO_DATA_DIR: site.path("data"),
    ZOO_DATA_LOG_DIR: site.path("log"),
    ZOO_ADMINSERVER_ENABLED: "false",
    ...variables,
  };
  const start = (...command: string[]): Process => {
    const child = new Process(command[0]!, command.slice(1), { env });
    onTestFinished(async () => void (await child.stop("SIGKILL")));
    return child;
  };
  return { site, start };
}

test("three containers with Confluent's variables form one ensemble, and name what has no effect", async () => {
  const [ports, members] = [[] as number[], [] as string[]];
  while (ports.length < 3) {
    ports.push(await freePort());
    members.push(`127.0.0.1:${await freePort()}:${await freePort()}`);
  }
  const servers = ports.map((port, index) =>
    container({
      ZOOKEEPER_SERVER_ID: String(index + 1),
      ZOOKEEPER_SERVERS: members.join(";"),
      ZOOKEEPER_CLIENT_PORT: String(port),
      ZOOKEEPER_CLIENT_PORT_ADDRESS: "127.0.0.1",
      KAFKA_JMX_PORT: "9999",
    }).start(ENTRY_POINT),
  );
  await eventually(async () =>
    expect((await Promise.all(ports.map(modeAt))).map(String).toSorted()).toEqual(["follower", "follower", "leader"]),
  );
  expect(servers[0]!.output).toMatch(/"level":40.*KAFKA_JMX_PORT has no effect/);
});

test.each([
  ["edit zoo.cfg", 'echo tickTime=1234 >> "$ZOO_CONF_DIR/zoo.cfg" && exec zkServer.sh start-foreground'],
  ["set variables", "ZOO_TICK_TIME=1234 exec entrypoint.sh"],
])("a shell command may %s before it starts the server", async (_, line) => {
  const port = await freePort();
  const { site, start } = container({ ZOO_SERVERS: `server.1=127.0.0.1:2888:3888;127.0.0.1:${port}` });
  site.write("conf/java.env", "SERVER_JVMFLAGS=-Dzookeeper.4lw.commands.whitelist=conf\n");
  const server = start(ENTRY_POINT, "sh", "-c", line);
  await eventually(async () => expect(await fourLetterWord(port, "conf")).toContain("tickTime=1234"));
  expect(await server.stop()).toBe(0);
});

fullTest("the start and doctor name a variable that would restrict access, and one with an invalid value", async () => {
  for (const [name, value] of Object.entries({ ZOO_ENABLE_AUTH: "yes", ZOO_PORT_NUMBER: "x" })) {
    const { site, start } = container({ ZOO_PORT_NUMBER: "0", ZOO_CFG_clientPortAddress: "127.0.0.1", [name]: value });
    const server = start(ENTRY_POINT);
    expect([await server.ended, server.err]).toEqual([2, expect.stringContaining(`vivarium: ${name}`)]);
    const doctor = start(ENTRY_POINT, "vivarium", "doctor", site.path("conf/zoo.cfg"));
    expect([await doctor.ended, doctor.out]).toEqual([1, expect.stringContaining(`error   ${name}`)]);
  }
});

test("a refused start leaves no myid, and a shell command may replace the container's id", async () => {
  const member = `127.0.0.1:${await freePort()}:${await freePort()};127.0.0.1:${await freePort()}`;
  const { site, start } = container({
    ZOO_MY_ID: "0",
    ZOO_STANDALONE_ENABLED: "false",
    ZOO_SERVERS: `server.2=${member}`,
  });
  expect(await start(ENTRY_POINT).ended).toBe(2);
  start(ENTRY_POINT, "sh", "-c", "ZOO_MY_ID=2 exec entrypoint.sh");
  await eventually(async () => expect(await modeAt(Number(member.split(":").at(-1)))).toBe("leader"));
  expect(fs.readFileSync(site.path("data/myid"), "utf8")).toBe("2\n");
});

test("root follows no link that another user has put into a volume", () => {
  const site = new Site();
  site.write("etc/data/passwd", "");
  fs.symlinkSync("etc", site.path("foreign"));
  fs.symlinkSync("foreign", site.path("indirect"));
  if (process.getuid!() === 0) fs.lchownSync(site.path("foreign"), 1000, 1000);
  const paths = ["etc/data", "foreign", "foreign/data", "indirect"].map((each) => site.path(each));
  expect(paths.map(hasForeignLink)).toEqual([false, true, true, true]);
});

test("a data directory of root's is refused with the remedy", async () => {
  // Another user may be unable to read the checkout, so root is given up after the import.
  const script = `const { prepareServer } = await import(process.argv[1]);
    if (process.getuid() === 0) process.setuid(1000);
    prepareServer("/usr/conf/zoo.cfg", { ZOO_CONF_DIR: "/usr/conf", ZOO_DATA_DIR: "/usr/data" });`;
  const module = moduleUrl("net/container/start");
  const { output } = await run(process.execPath, ["--input-type=module", "-e", script, module]);
  expect(output).toMatch(
    /its owner is user 0, .* first check that the right volume is mounted; .*chown -R the volume to [1-9][^]*exitCode: 3/,
  );
});
