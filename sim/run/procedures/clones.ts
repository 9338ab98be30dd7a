/**
 * Checks that a clone (an ensemble started from another's backup) sends nothing to its source, whose servers keep their
 * roles unless a fault is injected. This is invariant H3.
 */
import type { Simulator } from "../../faults/simulator.ts";
import { idOf, nameOf } from "../../base/names.ts";
import { OBSERVER_METHODS } from "../../world/host/observer.ts";
import type { Observer } from "../../faults/fact-listener.ts";
import type { ReportViolation } from "../../base/finding.ts";
import { finding } from "../../base/finding.ts";

export function checkClones(
  world: Simulator,
  clones: readonly string[],
  isRestarted: () => boolean,
  report: ReportViolation,
): void {
  const isSource = (host: string): boolean => host.startsWith("server") && !clones.includes(host);
  world.network.overhear(({ host }, to) => {
    if (clones.includes(host.name) && isSource(to))
      report("H3", finding`the clone ${{ host: host.name }} contacts ${{ host: to }} of its source`);
  });
  let hasFault = false;
  world.hear({
    onFault: () => void (hasFault = true),
    onRole(host, _role, epoch) {
      if (epoch > 0 || !isSource(host) || !clones.some((clone) => world.host(clone).running)) return;
      if (!hasFault && !isRestarted()) report("H3", finding`${{ server: host }} leaves its role while a clone runs`);
    },
  });
}

/** Timelines read the id of an elected leader as a host number, so this translates the clones' ids. */
export function withHostNumbers(observer: Observer, clones: readonly string[]): Observer {
  const numberOf = (id: number): number => idOf(clones[id - 1] ?? nameOf(id));
  const methods = [...OBSERVER_METHODS, "onFault" as const].map((name) => [name, observer[name]?.bind(observer)]);
  return {
    ...(Object.fromEntries(methods) as Observer),
    onElected: (host, id, epoch) => observer.onElected?.(host, clones.includes(host) ? numberOf(id) : id, epoch),
  };
}
