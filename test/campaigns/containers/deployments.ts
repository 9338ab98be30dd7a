/** Runs the manual's compose file, the public ones, and the image's ways to start. Runs under `runIsolated`. */
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { parse } from "yaml";
import { TOPICS } from "../../../core/base/manual.ts";
import { connect } from "../../../net/client/client.ts";
import { blocksOf } from "../../docs/blocks.ts";
import { temporaryDirectory } from "../../interop/support/processes.ts";
import { repositoryPath } from "../../interop/support/servers.ts";
import { until } from "../../support/until.ts";
import { createBridge } from "../network/hosts.ts";
import { execute } from "../network/isolated.ts";
import { type Member, Project, type Service } from "./compose.ts";
import { readStatefulSet } from "./manifest.ts";
import { Podman } from "./podman.ts";
import { type Deployment, PUBLIC_FILES } from "./public-files.ts";

const TIMEOUT = 60_000;
export const IMAGE: string = readStatefulSet().container.image;

export function manualsFile(): Deployment {
  const source = TOPICS.containers.page;
  const block = blocksOf(readFileSync(repositoryPath(source), "utf8")).find(({ language }) => language === "yaml")!;
  return { source, services: parse(block.text, { merge: true }).services };
}

/** One ensemble, or one standalone server, that is healthy and not root. */
export async function up(project: Project): Promise<void> {
  const { members } = project;
  const expected = members.length === 1 ? "standalone" : "follower,follower,leader";
  const modes = async () => (await Promise.all(members.map((member) => member.mode()))).map(String).toSorted().join();
  project.up();
  await until(`the modes are ${expected}`, async () => (await modes()) === expected, TIMEOUT);
  await Promise.all(members.map((member) => member.checkHealth()));
  for (const users of await Promise.all(members.map(serverUsers))) assert.match(users, /^Uid:(\t[1-9]\d*){4}\n$/);
}

function serverUsers(member: Member): Promise<string> {
  return member.exec(
    "sh",
    "-c",
    'for p in /proc/[0-9]*; do [ "$(head -c4 $p/cmdline)" != node ] || grep Uid $p/status; done',
  );
}

export async function write({ members }: Project): Promise<void> {
  const zk = await connect(members[0]!.address);
  await zk.create("/written", "");
  await zk.close();
}

export async function read({ members }: Project): Promise<void> {
  for (const { address } of members) {
    const zk = await connect(address);
    await zk.sync("/");
    assert(await zk.exists("/written"), `${address} lacks the node`);
    await zk.close();
  }
}

async function expectRefusal(project: Project, refusal: RegExp): Promise<void> {
  project.up();
  for (const { container } of project.members) {
    assert.notEqual(await until("the container ends", () => container.code, TIMEOUT), 0);
    assert.match(container.output, refusal);
  }
}

/** New containers must find the data of a deployment that has a volume for it. */
async function serveTwice(project: Project): Promise<void> {
  await up(project);
  await write(project);
  await read(project);
  await project.down();
  if (project.members[0]!.service.volumes?.some((volume) => !volume.startsWith("/")) !== true) return;
  await up(project);
  await read(project);
  await project.down();
}

async function runDeployment(podman: Podman, { source, services, ports, refusal }: Deployment): Promise<string> {
  const project = await Project.create(podman, IMAGE, services, ports);
  try {
    if (refusal === undefined) {
      await serveTwice(project);
      return `${source}: runs`;
    }
    await expectRefusal(project, refusal);
    if (!refusal.source.includes("chown")) return `${source}: is refused by name`;
    await execute(["chown", "-R", "1000", project.directory]);
    await serveTwice(project);
    return `${source}: is refused for the owner of its directories, and runs after chown`;
  } catch (error) {
    for (const { name, container } of project.members) console.error(`--- ${name}\n${container.output.slice(-3000)}`);
    throw new Error(source, { cause: error });
  }
}

/** The paths that commands and health checks name, and each way to come by root. */
async function runStarts(podman: Podman): Promise<string> {
  const one = (service: Partial<Service>) => Project.create(podman, IMAGE, { zk: { environment: {}, ...service } });
  const rootOwned = { user: "root", volumes: ["./data:/data", "./log:/datalog"] };
  await serveTwice(await one({ ...rootOwned, entrypoint: ["zkServer.sh", "start-foreground"] }));
  const wrapped = await one({
    ...rootOwned,
    entrypoint: ["/docker-entrypoint.sh"],
    command: [
      "sh",
      "-c",
      "echo 4lw.commands.whitelist=ruok >> $ZOO_CONF_DIR/zoo.cfg && exec zkServer.sh start-foreground",
    ],
  });
  await up(wrapped);
  for (const line of [
    "test -d $ZOO_DATA_DIR/version-2",
    "bin/zkServer.sh status",
    "zkCli.sh -server localhost:2181 ls / | grep zookeeper",
    "wget -qO- localhost:8080/commands/ruok | grep ruok",
    "/opt/bitnami/scripts/zookeeper/healthcheck.sh",
  ])
    await wrapped.members[0]!.exec("sh", "-c", line);
  await wrapped.down();
  const doctor = await one({ command: ["vivarium", "doctor", "/conf/zoo.cfg"] });
  doctor.up();
  assert.equal(await doctor.members[0]!.container.ended, 0, doctor.members[0]!.container.output);

  // A zoo.cfg at Bitnami's path counts. No volume of the image's own hides its directory.
  const file = join(temporaryDirectory("conf"), "zoo.cfg");
  writeFileSync(file, "clientPort=2181\ndataDir=/var/lib/zookeeper/data\n");
  const volumes = [`${file}:/opt/bitnami/zookeeper/conf/zoo.cfg`, "data:/var/lib/zookeeper"];
  await serveTwice(await one({ volumes, read_only: true }));

  // The engine fills a new volume with the image's empty directories, which Confluent's image would have left too.
  const environment = { ZOOKEEPER_CLIENT_PORT: 2181 };
  await serveTwice(await one({ environment, volumes: ["parent:/var/lib/zookeeper"] }));

  // Nothing is mounted for the logs, or the volume is that of another image than the stray variables'.
  await serveTwice(await one({ volumes: ["data:/data"] }));
  const mixture = { ALLOW_ANONYMOUS_LOGIN: "yes", ZOOKEEPER_CLIENT_PORT: 32_181 };
  await serveTwice(await one({ environment: mixture, volumes: ["data:/bitnami/zookeeper"] }));
  return "the image starts as root, through a shell, and with a read-only root file system";
}

/** Bitnami's image leaves files of user 1001. */
async function takeOverVolume(podman: Podman): Promise<string> {
  const volume = temporaryDirectory("bitnami");
  await execute(["install", "-d", "-o1001", "-m755", volume]);
  const as = (user: Pick<Service, "user">) => {
    const service = {
      environment: { ALLOW_ANONYMOUS_LOGIN: "yes" },
      volumes: [`${volume}:/bitnami/zookeeper`],
      ...user,
    };
    return Project.create(podman, IMAGE, { zk: service });
  };
  const before = await as({ user: "1001" });
  await up(before);
  await write(before);
  await before.down();
  await expectRefusal(await as({}), /owner is user 1001, .* run the container as user 1001, or chown/);
  for (const after of [await as({ user: "root" }), await as({})]) {
    await up(after);
    await read(after);
    await after.down();
  }
  return "a volume of user 1001 is refused with the remedy, and one start as root takes it over";
}

export async function work(store: string): Promise<string[]> {
  await createBridge();
  const podman = new Podman(store);
  try {
    const lines = [await runStarts(podman), await takeOverVolume(podman)];
    for (const deployment of [manualsFile(), ...PUBLIC_FILES]) lines.push(await runDeployment(podman, deployment));
    return lines;
  } finally {
    // Their cgroups would outlive the namespaces.
    await podman.execute("rm", "--all", "--force", "--time=0");
  }
}
