/** Runs in which a server keeps its client while the others go on without it. Independent random faults rarely do that. */
import * as fc from "fast-check";
import type { Scenario } from "../../sim/index.ts";
import { scenario } from "../../sim/index.ts";
import type { Step } from "../../sim/workload/steps.ts";
import { steps } from "../../testing/fast-check.ts";

const SERVERS = ["server1", "server2", "server3"];
/** The ensemble has a leader by then. */
const ISOLATED_AT = 600;
/** The time that the isolated server needs to notice. */
const SYNC_LIMIT = 500;

export const isolations: fc.Arbitrary<Scenario> = fc
  .record({
    // server3 usually wins the first election.
    isolated: fc.constantFrom("server3", "server2"),
    writes: steps({ ops: ["create", "create", "setData", "delete"], within: SYNC_LIMIT, maxLength: 15 }),
    reads: steps({ ops: ["sync", "sync", "getData", "exists", "getChildren"], within: SYNC_LIMIT }),
    seed: fc.noShrink(fc.nat()),
  })
  .map(({ isolated, writes, reads, seed }) => {
    const others = SERVERS.filter((server) => server !== isolated);
    const when = { at: ISOLATED_AT };
    return scenario({
      seed,
      clients: [
        clientAt(others[0]!, [{ at: 100, op: "reconnect", to: others[0]! }, ...writes]),
        clientAt(isolated, reads),
      ],
      faults: [
        { when, fault: { kind: "partition", groups: [others, [isolated]], lasts: 2 * SYNC_LIMIT } },
        // Only the others see their connections end.
        ...others.map((from) => ({ when, fault: { kind: "cut", from, to: isolated, how: "half" } as const })),
      ],
    });
  });

function clientAt(to: string, later: readonly Step[]): { steps: Step[] } {
  const delayed = later.map((step) => ({ ...step, at: ISOLATED_AT + step.at })).sort((a, b) => a.at - b.at);
  return { steps: [{ at: 0, op: "reconnect", to }, ...delayed] };
}
