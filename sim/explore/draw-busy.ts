/** Generates a scenario in which a lagging server catches up under steady writes, and may be killed right afterwards. */
import type { Millis } from "../../core/actor.ts";
import { Prng } from "../../core/base/prng.ts";
import { pick } from "../base/random.ts";
import type { ScheduledFault } from "../faults/table.ts";
import type { Scenario } from "../scenario/scenario.ts";
import { scenario } from "../scenario/scenario.ts";
import type { Step } from "../workload/steps.ts";
import { crashAt, faultAt } from "../faults/records.ts";

const [LEARNER, OTHER, LEADER] = ["server1", "server2", "server3"];
const LEAVES_AT: Millis = 60;
/** When the learner returns. */
const BUSY_FROM: Millis = 150;

export function drawBusy(seed: number, sync?: "SNAP" | "DIFF"): Scenario {
  const prng = new Prng(seed).fork("busy");
  const isSnap = sync === undefined ? prng.chance(1, 2) : sync === "SNAP";
  const nodes = isSnap ? 25 + prng.below(30) : 38 + prng.below(5);
  const [writes, every] = isSnap ? [75, 2] : [50, 1];
  const lasts = writes * every;
  const away = (host: string, at: Millis, until: Millis = BUSY_FROM): ScheduledFault =>
    crashAt(at, host, { down: until - at });
  const slow = (from: string, to: string, by: Millis): ScheduledFault =>
    faultAt(BUSY_FROM, { kind: "slow", from, to, by, lasts });
  const faults = [away(LEARNER, LEAVES_AT), slow(LEADER, LEARNER, 1 + prng.below(isSnap ? 10 : 2))];
  // The other follower's return establishes the next epoch in the middle of the SNAP.
  if (isSnap && prng.chance(1, 2))
    faults.push(away(LEADER, BUSY_FROM - 10), away(OTHER, BUSY_FROM - 10, BUSY_FROM + 40 + prng.below(40)));
  // With slow ACKs the leader's log is ahead of its commits.
  else faults.push(slow(OTHER, LEADER, 1 + prng.below(3)));
  if (isSnap || prng.chance(1, 3)) {
    const when = { host: LEARNER, disk: "sync", name: "/log.", nth: 2 + prng.below(4) } as const;
    faults.push(crashAt(when, LEARNER, { down: 1 + prng.below(20) }));
  }
  const steps: Step[] = [{ at: 0, op: "reconnect", to: LEADER }];
  for (let i = 0; i < nodes; i++) steps.push({ at: LEAVES_AT + i, op: "create", path: `/n${i}`, data: 100 });
  for (let i = 0; i < writes; i++)
    steps.push({ at: BUSY_FROM + i * every, op: "setData", path: `/n${prng.below(nodes)}` });
  return scenario({
    name: `seed-${seed}`,
    about: `A ${isSnap ? "SNAP" : "DIFF from disk"} under steady writes.`,
    seed,
    ensemble: { finalizeWait: 5, snapshotSizeFactor: isSnap ? -1 : 100 },
    oneVolume: prng.chance(1, 2),
    sizes: { bytes: pick(prng, isSnap ? [128, 200] : [1000, 2000]), nodes: 3, txns: 1 },
    clients: [{ pipeline: 8, steps }],
    faults,
    calmAt: BUSY_FROM + lasts + 200,
    phases: ["quorum"],
  });
}
