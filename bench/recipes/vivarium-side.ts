/** Runs workloads for side.ts, which describes the protocol. */
import { createInterface } from "node:readline";
import { connect } from "vivarium/connect";
import { Sessions } from "vivarium/recipes";
import { type Session, WORKLOADS } from "./workloads.ts";

const [address, name, sessionCount] = process.argv.slice(2) as [string, string, string];
const lines = createInterface({ input: process.stdin })[Symbol.asyncIterator]();

async function step(result = ""): Promise<string> {
  console.log(`ok ${result}`);
  const line = await lines.next();
  return line.done === true ? process.exit(0) : line.value;
}

const opened: Sessions[] = [];

async function open(): Promise<Session> {
  const sessions = new Sessions((carried) => connect(address, { sessionTimeout: 60_000, ...carried }));
  opened.push(sessions);
  return { sessions, zk: await sessions.current() };
}

for (;;) {
  const [path, size] = (await step()).split(" ") as [string, string];
  const clients = await Promise.all(Array.from({ length: Number(sessionCount) }, open));
  const trial = await WORKLOADS[name]!.prepare({ path, size: Number(size), clients, open });
  await step();

  let [last, stall] = [performance.now(), 0];
  const tick = (): void => {
    stall = Math.max(stall, performance.now() - last);
    last = performance.now();
  };
  const timer = setInterval(tick, 5);
  const before = process.cpuUsage();
  console.log("ok ");
  await trial.run();
  const { user, system } = process.cpuUsage(before);
  tick();
  clearInterval(timer);
  await step(`${(user + system) / 1000} ${stall}`);

  await trial.verify?.();
  await Promise.all(opened.splice(0).map((sessions) => sessions.close()));
}
