/** `node bench/session-end.ts`: what `enforceQuota` and quotas add to the end of a large session. Linux only. */
import fs from "node:fs";
import { connect } from "../net/client/client.ts";
import { startServer } from "../test/interop/support/servers.ts";
import { script } from "../test/support/script.ts";

script("session-end", "time and memory for the end of a session with 300,000 ephemeral nodes").parse();

const NODES = 300_000;
const BATCH = 1000;

function peakMebibytes(pid: number): number {
  return Number(/VmHWM:\s*(\d+)/.exec(fs.readFileSync(`/proc/${pid}/status`, "utf8"))?.[1]) >> 10;
}

async function measure(enforceQuota: boolean, limited?: string): Promise<object> {
  const server = await startServer("vivarium", { config: { enforceQuota } });
  try {
    const owner = await connect(server.address, { sessionTimeout: 40_000 });
    const other = await connect(server.address, { sessionTimeout: 40_000 });
    for (const path of ["/services", "/other"]) await other.create(path);
    for (let first = 0; first < NODES; first += BATCH) {
      const multi = owner.transaction();
      for (let i = first; i < first + BATCH; i++) multi.create(`/services/instance-${i}`, "", { mode: "ephemeral" });
      await multi.commit();
    }
    if (limited !== undefined) {
      await other.create(`/zookeeper/quota${limited}`);
      await other.create(`/zookeeper/quota${limited}/zookeeper_limits`, `countHardLimit=${2 * NODES}`);
      await other.create(`/zookeeper/quota${limited}/zookeeper_stats`);
    }
    const peakBefore = peakMebibytes(server.pid);
    const began = performance.now();
    await owner.close();
    await other.delete("/services");
    const microsPerNode = Number((((performance.now() - began) * 1000) / NODES).toFixed(1));
    await other.close();
    return { enforceQuota, limited, microsPerNode, peakRiseMiB: peakMebibytes(server.pid) - peakBefore };
  } finally {
    await server.kill();
  }
}

console.table([
  await measure(false),
  await measure(true),
  await measure(true, "/other"),
  await measure(true, "/services"),
]);
