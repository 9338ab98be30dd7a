/**
 * Unknown peers, duplicate ids and damaged epoch files in an ensemble of real processes. Healthy servers keep serving,
 * and a server that cannot serve logs what to do.
 */
import { cpSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { connect } from "node:net";
import { join } from "node:path";
import { afterEach, expect, test } from "vitest";
import { Prng } from "../../core/base/prng.ts";
import { Load } from "../campaigns/chaos/load.ts";
import { Ensemble, type EnsembleOptions, type Member, QUICK } from "./support/ensemble.ts";
import { until } from "../support/until.ts";
import { freePort, type Process, temporaryDirectory } from "./support/processes.ts";
import { RawClient } from "./support/raw-client.ts";
import { type ServerKind, launchServer } from "./support/servers.ts";
import { fullTest, sample } from "../support/size.ts";

const TIMEOUT = 30_000;
const OURS: readonly ServerKind[] = ["vivarium", "vivarium", "vivarium"];
const OPEN = [{ perms: 31, scheme: "world", id: "anyone" }];

let ensemble: Ensemble | undefined;
let load: Load | undefined;
let stranger: Process | undefined;

afterEach(async () => {
  load?.abort();
  await stranger?.stop("SIGKILL");
  await ensemble?.close();
  load = stranger = ensemble = undefined;
});

async function start(options: Partial<EnsembleOptions> = {}): Promise<Ensemble> {
  ensemble = await Ensemble.start({ kinds: OURS, ...options, config: { ...QUICK, ...options.config } });
  load = await Load.start(ensemble, { seed: 1 });
  return ensemble;
}

async function verify(): Promise<void> {
  await ensemble!.awaitServing(TIMEOUT);
  await load!.awaitProgress(TIMEOUT);
  await load!.verify(ensemble!.members);
  await load!.compareTrees(ensemble!.members);
  expect(ensemble!.alarms()).toEqual([]);
}

/** Sends `bytes`, and keeps the connection open unless the server closes it. */
function send(port: number, bytes: Uint8Array, lines: (() => void)[]): Promise<void> {
  return new Promise((resolve) => {
    const socket = connect({ port, host: "127.0.0.1" });
    lines.push(() => socket.destroy());
    socket.on("connect", () => socket.write(bytes, () => resolve()));
    socket.on("error", () => resolve());
    socket.resume();
  });
}

function long(value: number): Buffer {
  const bytes = Buffer.alloc(8);
  bytes.writeBigInt64BE(BigInt(value));
  return bytes;
}

function int(value: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeInt32BE(value);
  return bytes;
}

test(
  "garbage on the quorum and election ports causes no election and no failed write",
  { timeout: 120_000 },
  async () => {
    const { members } = await start();
    const leader = await ensemble!.awaitLeader(TIMEOUT);
    const began = members.map((member) => member.log().match(/"looking for a leader"/g)?.length);
    const prng = new Prng(1);
    const greeting = Buffer.concat([long(-65_536), long(2), int(0x7fff_ffff)]);
    const impostor = Buffer.concat([long(-65_536), long(2), int(14), Buffer.from("127.0.0.1:3890")]);
    const texts = [
      Buffer.from("GET / HTTP/1.1\r\nHost: here\r\n\r\n"),
      Buffer.from([0x16, 3, 1, 2, 0, 1, 0, 1, 0xfc, 3, 3]),
      greeting,
      Buffer.concat([impostor, int(-1)]),
      Buffer.concat([impostor, int(40), Buffer.alloc(40, 0xff)]),
      // FOLLOWERINFO from an unknown id, and one with a huge buffer length.
      Buffer.concat([int(11), long(0), int(20), long(77), int(0x10000), long(0), int(-1)]),
      Buffer.concat([int(11), long(0), int(0x7fff_fff0)]),
      Buffer.concat([int(3), long(1), int(-1), int(-1)]),
      Buffer.alloc(0),
    ];
    const lines: (() => void)[] = [];
    for (let i = 0; i < 20; i++) {
      for (const { quorumPort, electionPort } of members) {
        for (const port of [quorumPort, electionPort]) {
          await send(port, prng.chance(1, 3) ? prng.bytes(prng.below(400)) : texts[prng.below(texts.length)]!, lines);
        }
      }
    }
    await verify();
    expect((await ensemble!.leader())?.id).toBe(leader.id);
    expect(members.map((member) => member.log().match(/"looking for a leader"/g)?.length)).toEqual(began);
    // A member can restart and rejoin while those connections are still open.
    for (const member of members) {
      await member.kill();
      await load!.awaitProgress(TIMEOUT);
      await ensemble!.restart(member);
    }
    for (const close of lines) close();
    await verify();
    await load!.stop();
  },
);

/** Starts an extra server with its own data directory. `lines` are added to its zoo.cfg. */
async function startStranger(id: number, lines: readonly string[]): Promise<Process> {
  const directory = temporaryDirectory("stranger");
  const clientPort = await freePort();
  writeFileSync(join(directory, "myid"), `${id}\n`);
  const config = [
    `dataDir=${directory}`,
    `clientPort=${clientPort}`,
    "clientPortAddress=127.0.0.1",
    "tickTime=500",
    "initLimit=20",
    "syncLimit=4",
    "4lw.commands.whitelist=*",
    ...lines,
  ];
  writeFileSync(join(directory, "zoo.cfg"), config.join("\n"));
  return launchServer("vivarium", directory);
}

fullTest.each([
  { what: "a second server with the id of one that runs", id: 1 },
  { what: "a server that is not in the others' configuration", id: 9 },
])("$what does not disturb the ensemble", { timeout: 120_000 }, async ({ id }) => {
  const { members } = await start();
  const lines = members
    .filter((member) => member.id !== id)
    .map((member) => `server.${member.id}=127.0.0.1:${member.quorumPort}:${member.electionPort}`);
  lines.push(`server.${id}=127.0.0.1:${await freePort()}:${await freePort()}`);
  stranger = await startStranger(id, lines);
  await until("the stranger looks for a leader", () => stranger!.output.includes("looking for a leader"), TIMEOUT);
  for (let i = 0; i < 3; i++) {
    const victim = i === 1 ? await ensemble!.awaitLeader(TIMEOUT) : members[i]!;
    await victim.kill();
    await load!.awaitProgress(TIMEOUT);
    await ensemble!.restart(victim);
  }
  await stranger.stop("SIGKILL");
  await verify();
  await load!.stop();
});

fullTest(
  "a member with wrong addresses for its peers does not disturb the ensemble",
  { timeout: 120_000 },
  async () => {
    const { members } = await start();
    const odd = members[0]!;
    await odd.kill();
    const proper = readFileSync(odd.configFile, "utf8");
    const [quorum, election] = [await freePort(), await freePort()];
    writeFileSync(
      odd.configFile,
      proper.replaceAll(/^(server\.[23]=127\.0\.0\.1):\d+:\d+/gm, `$1:${quorum}:${election}`),
    );
    odd.launch();
    await until("it looks for a leader", () => (odd.log().match(/looking for a leader/g)?.length ?? 0) > 1, TIMEOUT);
    await load!.awaitProgress(TIMEOUT);
    await odd.kill();
    writeFileSync(odd.configFile, proper);
    await ensemble!.restart(odd);
    await verify();
    await load!.stop();
  },
);

const EPOCHS = [
  { what: "acceptedEpoch is torn", file: "acceptedEpoch", content: "", serves: false },
  // The other files determine the epoch that these held.
  { what: "currentEpoch is torn", file: "currentEpoch", content: "", serves: true },
  { what: "acceptedEpoch is missing", file: "acceptedEpoch", content: undefined, serves: true },
  { what: "currentEpoch is missing", file: "currentEpoch", content: undefined, serves: true },
  { what: "currentEpoch is from the future", file: "currentEpoch", content: "999", serves: false },
  { what: "acceptedEpoch is from the future", file: "acceptedEpoch", content: "999", serves: true },
] as const;

fullTest.each(sample(EPOCHS))(
  "a member rejoins or exits if its $what",
  { timeout: 120_000 },
  async ({ file, content, serves }) => {
    const { members } = await start();
    const member = members[0]!;
    await member.kill();
    await load!.awaitProgress(TIMEOUT);
    const path = join(member.dataDir, "version-2", file);
    const proper = readFileSync(path, "utf8");
    if (content === undefined) rmSync(path);
    else writeFileSync(path, content);
    member.launch();
    if (!serves) {
      await until("it refuses", () => !member.running, TIMEOUT);
      expect(member.exitCode).not.toBe(0);
      // It says which file, and what to write into it.
      expect(member.log()).toMatch(/^vivarium: .*\/acceptedEpoch (is unusable|holds \d).*Write the largest/m);
      await load!.awaitProgress(TIMEOUT);
      writeFileSync(path, proper);
      member.launch();
    }
    await verify();
    await load!.stop();
  },
);

fullTest("a member whose data directory was copied from another member rejoins", { timeout: 120_000 }, async () => {
  const { members } = await start();
  const [one, two] = members as [Member, Member];
  await one.kill();
  await two.kill();
  rmSync(join(one.dataDir, "version-2"), { recursive: true });
  cpSync(join(two.dataDir, "version-2"), join(one.dataDir, "version-2"), { recursive: true });
  one.launch();
  two.launch();
  await verify();
  await load!.stop();
});

fullTest(
  "a follower that stops reading keeps its role, uses little of the leader's memory, and then catches up",
  { timeout: 180_000 },
  async () => {
    // syncLimit is a minute.
    const { members } = await start({ config: { syncLimit: 120, learnerQueueBytes: 8 * 1024 * 1024 } });
    const leader = await ensemble!.awaitLeader(TIMEOUT);
    const follower = members.find((member) => member !== leader)!;
    const client = await RawClient.connect(leader.clientPort);
    await client.ask({ type: 1, path: "/big", data: "", acl: OPEN, flags: 0 });
    const before = residentMiB(leader);
    follower.pause();
    const data = { fill: 500_000 };
    for (let i = 0; i < 150; i++) {
      await Promise.all([0, 1, 2, 3].map(() => client.ask({ type: 5, path: "/big", data, version: -1 })));
    }
    const grown = residentMiB(leader) - before;
    expect(grown, "MiB for 300 MB of proposals").toBeLessThan(200);
    expect(await leader.mode()).toBe("leader");
    follower.resume();
    await client.closeSession();
    await verify();
    expect(leader.log()).not.toMatch(/"closing a learner's connection"/);
    await load!.stop();
  },
);

function residentMiB(member: Member): number {
  const status = readFileSync(`/proc/${member.pid}/status`, "utf8");
  return Number(/^VmRSS:\s+(\d+)/m.exec(status)?.[1]) / 1024;
}

fullTest(
  "without a quorum no server serves, and sessions survive until the quorum returns",
  { timeout: 120_000 },
  async () => {
    const { members } = await start();
    const leader = await ensemble!.awaitLeader(TIMEOUT);
    const others = members.filter((member) => member !== leader);
    await Promise.all(others.map((member) => member.kill()));
    await until("the leader steps down", async () => (await leader.mode()) === undefined, TIMEOUT);
    const { acknowledged } = load!.ledger;
    await expect(RawClient.connect(leader.clientPort)).rejects.toThrow(/closed/);
    // Much longer than any timeout of the servers.
    const end = Date.now() + 6000;
    await until("time passes", () => Date.now() > end, TIMEOUT);
    expect(load!.ledger.acknowledged).toBe(acknowledged);
    expect(await leader.mode()).toBeUndefined();
    for (const member of others) member.launch();
    await verify();
    await load!.stop();
  },
);
