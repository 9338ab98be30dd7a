/**
 * `node bench/client/herd.ts`: what the client's random reconnect delay is good for. Many clients of three servers
 * lose a follower, the leader, or the quorum for a second. For each policy it prints when the last client is back, how
 * many attempts failed, and the CPU time of a server that stayed up. Needs Linux.
 */
import { readFileSync } from "node:fs";
import { setTimeout as delay } from "node:timers/promises";
import { Option } from "commander";
import { whole } from "../../cli/options/integer.ts";
import { DELAYS_FAILOVER } from "../../core/client/backoff.ts";
import type { ZooKeeper } from "../../core/client/index.ts";
import { connect } from "../../net/client/client.ts";
import { Ensemble } from "../../test/interop/support/ensemble.ts";
import type { Member } from "../../test/interop/support/ensemble.ts";
import { script } from "../../test/support/script.ts";
import { until } from "../../test/support/until.ts";

const POLICIES = ["default", "always delayed", "never delayed"] as const;
const LOSSES = ["follower", "leader", "quorum"] as const;
const TIMEOUT = 30_000;
/** Longer than `reconnectDelayMax`, so that every connection has lasted. */
const REST = 1100;
const QUORUM_LOST_FOR = 1000;
const CONNECTS_AT_ONCE = 50;
const MILLIS_PER_TICK = 10;

const { clients, policy: only } = script(
  "bench/client/herd.ts",
  "many clients fail over, with and without a random delay",
)
  .option("--clients <n>", "how many", whole(1), 1000)
  .addOption(new Option("--policy <name>", "only this one").choices(POLICIES))
  .parse()
  .opts<{ clients: number; policy?: string }>();

let failedAttempts = 0;
let lastConnectedAt = 0;

async function connectHerd(hosts: string, policy: (typeof POLICIES)[number]): Promise<ZooKeeper[]> {
  const options = {
    reconnectDelayMax: policy === "never delayed" ? 1 : undefined,
    facts: { log: (_: string, text: string) => void (failedAttempts += Number(text === "connection attempt failed")) },
    onState: (state: string) => void (state === "connected" && (lastConnectedAt = performance.now())),
  };
  Reflect.set(globalThis, DELAYS_FAILOVER, policy === "always delayed");
  const herd: ZooKeeper[] = [];
  while (herd.length < clients) {
    const length = Math.min(CONNECTS_AT_ONCE, clients - herd.length);
    herd.push(...(await Promise.all(Array.from({ length }, () => connect(hosts, options)))));
  }
  return herd;
}

async function measure(ensemble: Ensemble, herd: readonly ZooKeeper[], loss: (typeof LOSSES)[number]): Promise<string> {
  const leader = await ensemble.awaitLeader(TIMEOUT);
  const [follower, survivor] = ensemble.members.filter((each) => each !== leader) as [Member, Member];
  const victims = { follower: [follower], leader: [leader], quorum: [leader, follower] }[loss];
  await delay(REST);
  const [killedAt, failedBefore, cpuBefore] = [performance.now(), failedAttempts, cpuOf(survivor)];
  await Promise.all(victims.map((each) => each.kill()));
  if (loss === "quorum") {
    await delay(QUORUM_LOST_FOR);
    follower.launch();
  }
  const isBack = (): boolean => lastConnectedAt > killedAt && herd.every(({ state }) => state === "connected");
  await until("all clients are back", isBack, TIMEOUT);
  const took = Math.round(lastConnectedAt - killedAt);
  const result = `back in ${took} ms, ${failedAttempts - failedBefore} failed attempts, ${cpuOf(survivor) - cpuBefore} ms of CPU`;
  await ensemble.restart(victims[0]!);
  return result;
}

function cpuOf({ pid }: Member): number {
  const [user, system] = readFileSync(`/proc/${pid}/stat`, "utf8").split(") ")[1]!.split(" ").slice(11);
  return (Number(user) + Number(system)) * MILLIS_PER_TICK;
}

const kinds = ["vivarium", "vivarium", "vivarium"] as const;
const ensemble = await Ensemble.start({ kinds, proxied: false, config: { maxClientCnxns: 0 } });
try {
  for (const policy of POLICIES.filter((each) => each === (only ?? each))) {
    const herd = await connectHerd(ensemble.connectString, policy);
    for (const loss of LOSSES) console.log(`${policy}, ${loss} lost: ${await measure(ensemble, herd, loss)}`);
    await Promise.all(herd.map((zk) => zk.close()));
  }
} finally {
  await ensemble.close();
}
