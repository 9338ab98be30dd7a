// A job stores its result among other kinds of write. It repeats those without limit, but drops the result in a long outage.
import { eventually } from "vivarium/testing";
import { createNodes, JOB } from "./common.mjs";

const ATTEMPTS = 6;
const NODES = ["/jobs", "/jobs/1", "/results", "/last-run"];

const EARLIER_WRITES = [
  (zk) => zk.create("/jobs/1/owner", "ann", { mode: "ephemeral" }),
  (zk) => zk.create("/jobs/1/started", "now"),
  (zk) => zk.create("/jobs/1/input", "6 * 7"),
  (zk) => zk.setData("/jobs", "busy"),
];
const LATER_WRITES = [
  (zk) => zk.setData("/jobs/1", "done"),
  (zk) => zk.setData("/last-run", "now"),
  (zk) => zk.create("/jobs/1/log", "no errors"),
  (zk) => zk.create("/jobs/1/duration", "500"),
  (zk) => zk.setData("/results", "changed"),
  (zk) => zk.create("/notification", "job 1"),
  (zk) => zk.create("/invoice", "job 1"),
  (zk) => zk.create("/idle", "ann"),
];

/** `before` and `after` count the other writes. The job's pauses and its limit for connecting follow the session. */
export function dropsResult({ sessionTimeout, before, after, isFixed }) {
  const job = async ({ connect, sleep }) => {
    let zk;
    const write = async (call, attempts = Infinity) => {
      for (let attempt = 0; attempt < attempts; attempt++) {
        try {
          if (zk === undefined || zk.over) zk = await connect({ sessionTimeout, connectTimeout: sessionTimeout / 2 });
          return await call(zk);
        } catch (error) {
          if (error.code === "NODEEXISTS") return;
          if (error.code === undefined) throw error;
          await sleep(0.3 * sessionTimeout);
        }
      }
    };
    for (const call of EARLIER_WRITES.slice(0, before)) await write(call);
    await sleep(500); // Computes.
    await write((client) => client.create("/results/1", "42"), isFixed ? Infinity : ATTEMPTS);
    for (const call of LATER_WRITES.slice(0, after)) await write(call);
    await zk?.close();
  };
  return async (world) => {
    await createNodes(world, NODES);
    world.process("ann", job, JOB);
    eventually(world, "the result is stored", () => world.tree().has("/results/1"));
  };
}
