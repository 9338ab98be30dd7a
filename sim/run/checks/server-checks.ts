/** The rows of the table of checkers that are about the behaviour of one running server. */
import { DEFAULT_ENSEMBLE_CONFIG, DEFAULT_SERVER_CONFIG } from "../../../core/config.ts";
import { limitsOf } from "../../../core/limits.ts";
import type { Peer } from "../../../core/server/peer/peer.ts";
import { finding } from "../../base/finding.ts";
import { checkBusyWaiting } from "../../checkers/busy-waiting.ts";
import { DeadSessions } from "../../checkers/dead-sessions.ts";
import { DerivedState } from "../../checkers/derived-state.ts";
import { Fallbacks } from "../../checkers/fallbacks.ts";
import { Holds } from "../../checkers/holds.ts";
import { CLOSING_LIMITS, Load } from "../../checkers/load.ts";
import { Reasons } from "../../checkers/reasons.ts";
import { Strays } from "../../checkers/strays.ts";
import { loadDelayOf } from "../../scenario/bounds.ts";
import type { Check, CheckedRun } from "./check.ts";
import { observing } from "./check.ts";
import { referenceOf } from "./reference.ts";

export function deadSessions(run: CheckedRun): Check {
  const checker = new DeadSessions(run.scenario, run, () => run.world, run.report);
  checker.watch(run.history);
  return { checkers: { deadSessions: checker }, observers: [checker], premises: () => ({ S1: checker.premises }) };
}

export function fallbacks(run: CheckedRun): Check {
  const { truth, recoveries } = run.checkers;
  const reference = referenceOf(run);
  const disks = { mayBeDamaged: reference.mayBeDamaged, removals: truth.removals };
  const checker = new Fallbacks(disks, run.report, (host, isReplay) =>
    (isReplay ? recoveries : reference).explainDigest(host),
  );
  return { checkers: { fallbacks: checker }, observers: [checker] };
}

export function derivedState({ world, verdict }: CheckedRun): Check {
  const derived = new DerivedState(world, verdict.reportLatent);
  return {
    checkers: { derived },
    inspector: derived,
    atEnd: () => derived.auditAll(),
    premises: () => ({ V1: derived.premises }),
  };
}

export function reasons({ world, processes, verdict }: CheckedRun): Check {
  const inspector = new Reasons(world, verdict.reportLatent, (host) => processes.get(host)?.monitor.status());
  return { inspector, premises: () => ({ L10: inspector.premises }) };
}

export function load({ kind, scenario, ensemble, history, checkers, crossings, report }: CheckedRun): Check {
  if (scenario.phases?.includes("load") !== true) return {};
  const limits = scenario.limits ?? {};
  const checker = new Load({
    servers: ensemble.names,
    isStandalone: kind === "standalone",
    delayMax: loadDelayOf(scenario),
    writesInFlightBytes: limitsOf({ ...DEFAULT_SERVER_CONFIG, ensemble: DEFAULT_ENSEMBLE_CONFIG, limits })
      .writesInFlightBytes,
    payloadOf: (zxid) => checkers.truth.payloads.get(zxid),
    timesCrossed: (threshold) => crossings.timesOf(threshold),
    report,
  });
  if (scenario.clients.some(({ steps }) => steps.some(({ op }) => op === "misbehave" || op === "abandon")))
    checker.unchecked = "L11 and L12, because a client misbehaves or abandons its session";
  let timeouts = 0;
  return {
    observers: [checker],
    onPoll() {
      for (; timeouts < history.timeouts.length; timeouts++) {
        const { client, server } = history.timeouts[timeouts]!;
        checker.cost(finding`the connection of ${{ host: client }} to ${{ server }} timed out`);
      }
    },
    // Probes forge histories.
    stop: () => void (checker.isStopped = true),
    premises: () => ({ L11: checker.premises, L12: checker.boundPremises }),
    unchecked: () => [checker.unchecked],
  };
}

export function holds({ world, processes, checkers, crossings, report }: CheckedRun): Check {
  const { sessions } = checkers.steps;
  const checker = new Holds({
    contacts: sessions.contacts,
    seesClients: () => !sessions.isOff,
    seesLinks: () => sessions.seesLinks(),
    now: () => world.now,
    clockOf: (host) => world.host(host).clock.monotonic(world.now),
    peerOf: (host) => processes.get(host) as Peer,
    payloadOf: (zxid) => checkers.truth.payloads.get(zxid),
    closesAtLimits: () => CLOSING_LIMITS.reduce((sum, limit) => sum + crossings.timesOf(limit), 0),
    report,
  });
  return { observers: [checker], inspector: checker, premises: () => ({ S2: checker.held, L13: checker.premises }) };
}

export function strays({ world, report }: CheckedRun): Check {
  return observing(new Strays(world.network, report));
}

export function busyWaiting({ ensemble, report }: CheckedRun): Check {
  return { atEnd: () => checkBusyWaiting(ensemble, report) };
}

export function probes(run: CheckedRun): Check {
  return {
    premises: () => ({ P1: run.probes.count }),
    unchecked: () => (run.probes.conformance.length > 0 ? ["the steps during conformance probes"] : []),
  };
}
