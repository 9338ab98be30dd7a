/**
 * Creates the checkers of the guarantees that hold during a run; steps/ checks the rules that lead to them. Some of
 * them query each other's state. Facts are the protocol events that servers report; `a` and `b` are their arguments.
 * `struck` receives injected faults, `did` disk operations, and a `twin` runs with another server's myid.
 */
import type { FactListener } from "../faults/simulator.ts";
import type { FactName } from "../world/host/facts.ts";
import { restoreNotedBy } from "../workload/admin.ts";
import { Agreement } from "./agreement.ts";
import type { ReportViolation } from "../base/report-violation.ts";
import type { Checker } from "./checker.ts";
import type { Electorate } from "../ensemble/electorate.ts";
import { Commits } from "./commits.ts";
import { LogCorruption } from "./log-corruption.ts";
import type { FilesOf } from "./disk-truth.ts";
import { DiskTruth } from "./disk-truth.ts";
import { OneLeader } from "./one-leader.ts";
import { CrashRecovery } from "./recovery.ts";
import { Repairs } from "./repairs.ts";
import { Following } from "./following.ts";

export interface EnsembleCheckers {
  readonly truth: DiskTruth;
  readonly agreement: Agreement;
  readonly commits: Commits;
  readonly repairs: Repairs;
  readonly all: readonly Checker[];
  readonly listener: FactListener;
}

/** Dispatches each fact to the checkers that subscribe to it. */
export function dispatcherOf(checkers: readonly Checker[]): FactListener["fact"] {
  const subscribers = new Map<FactName, Checker[]>();
  for (const checker of checkers) {
    for (const name of checker.hears) subscribers.set(name, [...(subscribers.get(name) ?? []), checker]);
  }
  return (host, name, a, b) => {
    const subscribed = subscribers.get(name);
    if (subscribed !== undefined) for (const checker of subscribed) checker.fact(host, name, a, b);
  };
}

/** `servers`: the hosts to check; facts from clients are ignored. `firstCounter`: see {@link Agreement}. */
export function ensembleCheckers(
  report: ReportViolation,
  filesOf: FilesOf,
  servers: ReadonlySet<string>,
  electorate: () => Electorate,
  firstCounter = 0,
  oneVolume = true,
): EnsembleCheckers {
  const truth = new DiskTruth(report, filesOf, oneVolume);
  const leaders = new OneLeader(report);
  const agreement = new Agreement(report, firstCounter);
  const commits = new Commits(report, truth, agreement, electorate);
  const following = new Following(report, agreement);
  const repairs = new Repairs(report, truth);
  const recovery = new CrashRecovery(report, agreement);
  const corruption = new LogCorruption(report, truth, filesOf);
  // In dependency order: a checker receives a fact before the checkers that query it.
  const all: readonly Checker[] = [truth, leaders, agreement, commits, repairs, following, recovery, corruption];
  const fact = dispatcherOf(all);
  const listener: FactListener = {
    fact(host, name, a, b) {
      if (name === "recovered" && servers.has(host)) {
        truth.fact(host, name, a);
        repairs.update(host, true);
      }
      // A server that waits for a repair has recovered no history to check.
      if (name === "recovered" && a < 0 && repairs.waiting.has(host)) agreement.fact(host, name, a, b);
      else if (servers.has(host)) fact(host, name, a, b);
    },
    log(host, level, message, fields) {
      if (servers.has(host)) following.log(host, level, message, fields);
    },
    struck(fault) {
      truth.struck(fault);
      repairs.hasTwin ||= fault.kind === "twin";
      if (fault.kind === "oldDisk") repairs.rolledBack.add(fault.host);
      if (fault.kind === "loseDisk" && electorate().voters.includes(fault.host)) repairs.wiped(fault.host);
    },
    did(host, request, outcome) {
      if (!servers.has(host)) return;
      truth.did(host, request, outcome);
      if (request.verb === "rename" || request.verb === "syncDirectory") repairs.update(host, false);
      const restored = restoreNotedBy(request);
      if (restored === undefined) return;
      agreement.restored(host, restored, truth.lastOf(host));
      recovery.fact(host, "logged", restored, 0);
    },
    ended(host, power, exit) {
      if (servers.has(host)) for (const checker of all) checker.ended?.(host, power, exit);
    },
  };
  return { truth, agreement, commits, repairs, all, listener };
}
