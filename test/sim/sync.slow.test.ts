/** A follower that has missed txns and an epoch loses power at each event of its discovery and synchronization. */
import { expect, test } from "vitest";
import { clientAt } from "../../scenarios/client-at.ts";
import type { Fault, Step } from "../../sim/index.ts";
import { scenario } from "../../sim/index.ts";
import { atEveryEvent } from "../support/every-point.ts";

const creates = [1, 2, 3, 4, 5].map((i): Step => ({ at: 300 + i, op: "create", path: `/n${i}` }));
const crash = (host: string, down: number) => ({ kind: "crash", host, seed: 1, down }) as const;
const plan = scenario({
  clients: [clientAt("server2", creates)],
  faults: [
    { when: { at: 290 }, fault: crash("server1", 410) },
    { when: { at: 400 }, fault: crash("server3", 10) },
  ],
  calmAt: 900,
  phases: [],
});

test.each(["nothing", "everything", "prefix"] as const)(
  "a follower rejoins after a power loss at any step of its sync (disk keeps %s)",
  (power) => {
    const faults = (): Fault[] => [{ ...crash("server1", 20), power }];
    const reports = atEveryEvent(plan, { host: "server1", from: 699, to: 730 }, faults, { budget: { givesUp: [] } });
    expect(reports.length).toBeGreaterThan(40);
  },
);
