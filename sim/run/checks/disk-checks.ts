/** The rows of the table of checkers that are about a server's files. */
import { FileContents } from "../../checkers/disk/file-contents.ts";
import { writeOrder } from "../../checkers/disk/write-order.ts";
import { EarlySnapshots } from "../../checkers/early-snapshots.ts";
import { Files } from "../../checkers/files.ts";
import { LogCorruption } from "../../checkers/log-corruption.ts";
import { PeriodicSnapshots } from "../../checkers/periodic-snapshots.ts";
import { RECOVERY_PREMISE, RecoveryCheck } from "../../checkers/recovery-check/recovery-check.ts";
import { RemovedFiles } from "../../checkers/removed-files.ts";
import { SnapshotPace } from "../../checkers/snapshot-pace.ts";
import type { WatchedServers } from "../../checkers/sync-delay.ts";
import { SyncDelay } from "../../checkers/sync-delay.ts";
import type { Check, CheckedRun } from "./check.ts";
import { observing } from "./check.ts";
import { referenceOf } from "./reference.ts";
import { configOf } from "./servers.ts";

export function removals({ scenario, world, checkers, report }: CheckedRun): Check {
  const files = new Files(scenario.config, () => world, checkers.truth, report);
  return {
    ...observing(files),
    isBusy: (healthySince) => files.isPurgeDue(healthySince),
    whenIdle: (healthySince) => files.checkPurged(healthySince),
  };
}

export function snapshotPace({ scenario, world, report }: CheckedRun): Check {
  const pace = new SnapshotPace(scenario.config, (host) => world.host(host).disk, report);
  return { ...observing(pace), isBusy: () => pace.isOverdue, whenIdle: () => pace.check() };
}

export function durability({ kind, checkers: { truth } }: CheckedRun): Check {
  // Its premises are those of I4, which holds only in one history.
  return kind === "ensemble" ? observing(truth) : { observers: [truth] };
}

export function logCorruption({ world, checkers, report }: CheckedRun): Check {
  return observing(new LogCorruption(report, checkers.truth, (host, only) => world.host(host).disk.files(only)));
}

export function periodicSnapshots({ checkers, report }: CheckedRun): Check {
  return observing(new PeriodicSnapshots(report, checkers.truth));
}

export function recoveryCheck(run: CheckedRun): Check {
  const { ensemble, checkers, verdict } = run;
  const subject = referenceOf(run).recovery();
  const recoveries = new RecoveryCheck(subject, () => ensemble, checkers.truth, verdict.reportWrongStep);
  return {
    checkers: { recoveries },
    observers: [recoveries],
    stop: () => void (recoveries.isOff = true),
    premises: () => ({ [RECOVERY_PREMISE]: recoveries.premises }),
  };
}

export function writes({ ensemble, checkers, verdict }: CheckedRun): Check {
  return { observers: [writeOrder(() => ensemble, checkers.truth, verdict.reportWrongStep)] };
}

export function fileContents(run: CheckedRun): Check {
  const { truth: disks, recoveries } = run.checkers;
  const [histories, report] = [referenceOf(run), run.verdict.reportWrongStep];
  return observing(
    new FileContents({
      ensemble: () => run.ensemble,
      disks,
      histories,
      recoveries,
      nameOf: (id, host) => run.nameOf(id, host),
      report,
    }),
  );
}

export function removedFiles({ scenario, world, checkers, report }: CheckedRun): Check {
  const checker = new RemovedFiles(checkers.truth, () => world, report);
  if (scenario.faults.some(({ fault }) => fault.kind === "removeFiles")) checker.watchVotes();
  return observing(checker);
}

export function syncDelay(run: CheckedRun): Check {
  const inspector = new SyncDelay(watchedServersOf(run));
  return { inspector, premises: () => ({ F9: inspector.premises }) };
}

export function earlySnapshots(run: CheckedRun): Check {
  const checker = new EarlySnapshots(watchedServersOf(run));
  return { premises: () => ({ F10: checker.premises }) };
}

function watchedServersOf(run: CheckedRun): WatchedServers {
  const { world, checkers, processes, verdict } = run;
  return {
    world,
    disks: checkers.truth,
    configOf: (host) => configOf(processes.get(host)),
    txnOf: referenceOf(run).txnOf,
    report: verdict.reportLatent,
  };
}
