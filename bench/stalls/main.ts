/**
 * `npm run bench:stalls`: the longest wait of a client of the leader while other clients ask for large things. Three
 * servers, ours and then Apache's. Each gets a warm-up, then the loads at a tenth of their size and at full size.
 */
import { fork } from "node:child_process";
import { once } from "node:events";
import fs from "node:fs";
import { setTimeout as delay } from "node:timers/promises";
import { InvalidArgumentError, Option } from "commander";
import { whole } from "../../cli/options/integer.ts";
import { connect } from "../../net/client/client.ts";
import { freePort } from "../../real/servers/free-port.ts";
import { Ensemble } from "../../test/interop/support/ensemble.ts";
import { classPathWith, type ServerKind } from "../../test/interop/support/servers.ts";
import { script } from "../../test/support/script.ts";
import type { Waits } from "./bystander.ts";
import { type Load, LOADS, runLoads } from "./loads.ts";

/** Without a larger jute.maxbuffer, Apache's followers reject the txn that ends the session. */
const JAVA_FLAGS = ["-Xmx3g", "-Djute.maxbuffer=33554432"];
/** For Apache's AdminServer. */
const JETTY = ["servlet-api", ...["server", "servlet", "util", "http", "io", "security"].map((jar) => `jetty9-${jar}`)];
/** Work that a server does after its reply counts too. */
const AFTERWARDS = 200;

const SIZES: readonly number[] = [10, 100];

function addSize(text: string, sizes: readonly number[]): readonly number[] {
  const size = whole(10)(text);
  if (size % 10 !== 0) throw new InvalidArgumentError("Write a multiple of 10.");
  return sizes === SIZES ? [size] : [...sizes, size];
}

const options = script("bench:stalls", "a bystander's longest wait during large requests, against Apache's")
  .option("--warm-up <seconds>", "reads and writes before the first load", whole(0), 30)
  .option("--sizes <percent...>", "the sizes of the loads, in multiples of 10", addSize, SIZES)
  .addOption(new Option("--only <loads...>", "run only these loads").choices(LOADS).default(LOADS, "all"))
  .option("--no-apache", "measure only Vivarium")
  .parse()
  .opts<{ warmUp: number; sizes: readonly number[]; only: readonly Load[]; apache: boolean }>();

const rows = new Map<string, Record<string, string | number>>();
let isFaultless = true;

async function warmUp(address: string): Promise<void> {
  const zk = await connect(address);
  const until = performance.now() + 1000 * options.warmUp;
  const lane = async (_: unknown, i: number): Promise<void> => {
    while (performance.now() < until) {
      await zk.create(`/warm${i}`, "x", { mode: "ephemeral" });
      await Promise.all([zk.exists(`/warm${i}`), zk.getChildren("/"), zk.delete(`/warm${i}`)]);
    }
  };
  await Promise.all(Array.from({ length: 50 }, lane));
  await zk.close();
}

async function run(kind: ServerKind): Promise<void> {
  const ensemble = await Ensemble.prepare({ kinds: [kind, kind, kind], proxied: false, javaFlags: JAVA_FLAGS });
  try {
    const adminPorts = new Map<number, number>();
    for (const member of ensemble.members) {
      adminPorts.set(member.id, await freePort());
      const admin = ["enableServer=true", "serverAddress=127.0.0.1", `serverPort=${adminPorts.get(member.id)}`];
      admin.push("snapshot.enabled=true", "rateLimiterIntervalInMS=0");
      fs.appendFileSync(member.configFile, admin.map((line) => `admin.${line}\n`).join(""));
      member.launch();
    }
    await ensemble.awaitServing(60_000);
    const leader = await ensemble.awaitLeader(60_000);
    const address = `127.0.0.1:${leader.clientPort}`;
    const elections = async (): Promise<string | undefined> =>
      /looking_count\t\d+/.exec((await leader.word("mntr")) ?? "")?.[0];
    const electionsBefore = await elections();
    const bystander = fork(new URL("bystander.ts", import.meta.url), [address]);
    const waits = async (): Promise<Waits> => {
      bystander.send("report");
      return ((await once(bystander, "message")) as [Waits])[0];
    };
    await once(bystander, "message");
    await warmUp(address);
    for (const scale of new Set(options.sizes.map((percent) => percent / 100))) {
      const measure = async (name: string, work: () => Promise<unknown>): Promise<void> => {
        await delay(AFTERWARDS);
        await waits();
        const began = performance.now();
        const error = await work().then(() => undefined, String);
        const took = Math.round(performance.now() - began);
        await delay(AFTERWARDS);
        const { longest, failures } = await waits();
        const fault = error ?? (failures > 0 ? "the bystander was disconnected" : undefined);
        if (fault !== undefined) console.log(`${kind}, ${name}, size ${scale}: ${fault}`);
        isFaultless &&= fault === undefined || kind === "apache";
        rows.set(name, { ...rows.get(name), [`${kind} × ${scale}`]: `${Math.round(longest)} (${took})` });
      };
      await runLoads({ port: leader.clientPort, adminPort: adminPorts.get(leader.id)!, scale, measure }, options.only);
    }
    bystander.disconnect();
    const keptLeader = electionsBefore === (await elections());
    console.log(`${kind}: ${keptLeader ? "no election" : "there was an election"}`);
    isFaultless &&= keptLeader || kind === "apache";
  } catch (error) {
    console.log(`${kind}: ${String(error)}\n${ensemble.tails()}`);
    isFaultless = false;
  } finally {
    await ensemble.close();
  }
}

await run("vivarium");
if (options.apache) {
  process.env["APACHE_CLASSPATH"] = classPathWith(...JETTY.map((jar) => `/usr/share/java/${jar}.jar`));
  await run("apache");
}
console.log("The bystander's longest wait in ms, and in parentheses how long the load took");
console.table(Object.fromEntries(rows));
process.exit(isFaultless ? 0 : 1);
