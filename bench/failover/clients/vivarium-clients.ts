/** A writer of our client for each group. ../programs.ts describes the arguments and the output. */
import { createInterface } from "node:readline";
import { setTimeout as delay } from "node:timers/promises";
import type { ZooKeeper } from "../../../core/client/index.ts";
import { connect } from "../../../net/client/client.ts";

const hosts = process.argv[2]!;
const [groups, sessionTimeout, interval] = process.argv.slice(3).map(Number) as [number, number, number];
const input = createInterface({ input: process.stdin })[Symbol.asyncIterator]();
const stop = new AbortController();

function report(what: string, group: number, detail: string | number): void {
  console.log(`${what} vivarium ${group} ${Date.now()} ${detail}`);
}

async function open(group: number): Promise<ZooKeeper> {
  const zk = await connect(hosts, { sessionTimeout });
  zk.onState((state) => {
    if (state !== "connected") report("disconnected", group, state);
  });
  report("session", group, zk.session.id.toString(16));
  return zk;
}

async function write(zk: ZooKeeper, group: number): Promise<void> {
  for (let number = 0; !stop.signal.aborted; number++) {
    try {
      await zk.create(`/writes/${group}/vivarium-${number}-`, "", { mode: "persistent_sequential" });
      report("written", group, number);
    } catch {
      report("failed", group, number);
    }
    await delay(interval);
  }
}

const sessions = await Promise.all(Array.from({ length: groups }, (_, group) => open(group)));
console.log("ready");
await input.next();
const writers = sessions.map(write);
await input.next();
stop.abort();
await Promise.all(writers);
console.log("stopped");
await input.next();
process.exit(0);
