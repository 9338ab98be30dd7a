/**
 * `node bench/simulator/outage.mjs`: the time and the memory of a replay, with its timeline, in which 50 clients that back
 * off wait for an hour without a quorum. It exits with 1 if a replay needs a minute or 1 GB.
 */
import { readScenario, timelineOf } from "../../dist/sim/index.js";

const HOUR = 3_600_000;
const SECONDS_MAX = 60;
const MEGABYTES_MAX = 1000;

function outage(library) {
  const client = (_, i) => ({
    library,
    sessionTimeout: 30_000,
    reconnectDelayMax: 1000,
    steps: [
      { at: 3000, op: "create", path: `/n${i}`, mode: "ephemeral" },
      { at: 5000, op: "setData", path: `/n${i}`, repeat: { times: 61, every: 60_000 } },
    ],
  });
  return {
    voters: 5,
    config: { tickTime: 2000, maxSessionTimeout: 40_000 },
    network: { latency: [70_000, 80_000] },
    clients: Array.from({ length: 50 }, client),
    faults: ["server3", "server4", "server5"].map((host) => ({
      when: { at: 10_000 },
      fault: { kind: "crash", host, down: HOUR },
    })),
    calmAt: HOUR + 30_000,
  };
}

for (const kind of ["scripted", "library"]) {
  const began = performance.now();
  const { report } = timelineOf(readScenario(JSON.stringify(outage(kind === "library"))), { requireFaults: true });
  if (report.violation !== undefined) throw new Error(report.violation.what);
  const seconds = (performance.now() - began) / 1000;
  const megabytes = (process.resourceUsage().maxRSS * 1024) / 1e6;
  console.log(
    `${kind} clients: ${report.events} events in ${seconds.toFixed(1)} s; peak RSS so far ${megabytes.toFixed(0)} MB`,
  );
  if (seconds >= SECONDS_MAX || megabytes >= MEGABYTES_MAX) process.exitCode = 1;
}
