/** A follower that has missed txns and an epoch loses power at each event of its discovery and synchronization. */
import { expect, test } from "vitest";
import { clientAt } from "../../scenarios/client-at.ts";
import type { Fault, Step } from "../../sim/index.ts";
import { scenario } from "../../sim/index.ts";
import { atEveryEvent, STEP } from "../support/every-point.ts";
import { crashAt } from "../../sim/faults/records.ts";

const creates = [1, 2, 3, 4, 5].map((i): Step => ({ at: 300 + i, op: "create", path: `/n${i}` }));
const plan = scenario({
  clients: [clientAt("server2", creates)],
  faults: [crashAt(290, "server1", { seed: 1, down: 410 }), crashAt(400, "server3", { seed: 1, down: 10 })],
  calmAt: 900,
  phases: [],
});

test.each(["nothing", "everything", "prefix"] as const)(
  "a follower rejoins after a power loss at any step of its sync (disk keeps %s)",
  (power) => {
    const faults = (): Fault[] => [{ kind: "crash", host: "server1", seed: 1, down: 20, power }];
    const reports = atEveryEvent(plan, { host: "server1", from: 699, to: 730 }, faults, { budget: { givesUp: [] } });
    expect(reports.length).toBeGreaterThan(40 / STEP);
  },
);
