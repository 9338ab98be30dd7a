/**
 * Checks that a clone (an ensemble started from another's backup) sends nothing to its source, whose servers keep their
 * roles unless a fault is injected (`struck`). This is invariant H3. `fact` receives protocol events.
 */
import type { ReportViolation } from "../../base/report-violation.ts";
import type { FactListener, Simulator } from "../../faults/simulator.ts";
import type { FactName } from "../../world/host/facts.ts";

export function checkClones(
  world: Simulator,
  clones: readonly string[],
  isRestarted: () => boolean,
  report: ReportViolation,
): void {
  const isSource = (host: string): boolean => host.startsWith("server") && !clones.includes(host);
  world.network.overhear(({ host }, to) => {
    if (clones.includes(host.name) && isSource(to)) report("H3", `the clone ${host.name} contacts ${to} of its source`);
  });
  let hasFault = false;
  world.hear({
    hears: ["role"],
    struck: () => void (hasFault = true),
    fact(host, _name, _role, epoch) {
      if (epoch > 0 || !isSource(host) || !clones.some((clone) => world.host(clone).running)) return;
      if (!hasFault && !isRestarted()) report("H3", `${host} leaves its role while a clone runs`);
    },
  });
}

/** Timelines read the id in an "elected" event (argument `a`) as a host number, so this translates the clones' ids. */
export function withHostNumbers(listener: FactListener, clones: readonly string[]): FactListener {
  const numberOf = (id: number | bigint): number => Number(/\d+/.exec(clones[Number(id) - 1] ?? `${id}`)![0]);
  return {
    ...(listener.hears && { hears: listener.hears }),
    fact: (host, name: FactName, a, b) =>
      listener.fact(host, name, name === "elected" && clones.includes(host) ? numberOf(a) : a, b),
    log: (...line) => listener.log?.(...line),
    did: (...operation) => listener.did?.(...operation),
    struck: (...faults) => listener.struck?.(...faults),
    ended: (...exit) => listener.ended?.(...exit),
  };
}
