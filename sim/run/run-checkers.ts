/** Creates the checkers of one run of an ensemble, in the order in which they have to hear of events. */
import type { Peer } from "../../core/server/peer/peer.ts";
import type { EnsembleCheckers } from "../checkers/all.ts";
import { ensembleCheckers } from "../checkers/all.ts";
import { DeadSessions } from "../checkers/dead-sessions.ts";
import { FileContents } from "../checkers/disk/file-contents.ts";
import { writeOrder } from "../checkers/disk/write-order.ts";
import { Fallbacks } from "../checkers/fallbacks.ts";
import { Files } from "../checkers/files.ts";
import { Health } from "../checkers/health.ts";
import { Terms } from "../checkers/history/expiry.ts";
import { TxnSteps } from "../checkers/history/progress.ts";
import { SetAside } from "../checkers/set-aside.ts";
import { SnapshotPace } from "../checkers/snapshot-pace.ts";
import { Voters } from "../checkers/voters.ts";
import type { ServerDatabase } from "../checkers/whole-state.ts";
import { WholeState } from "../checkers/whole-state.ts";
import { aftereffectsOf } from "../scenario/bounds.ts";
import type { Scenario } from "../scenario/scenario.ts";
import { DEFAULT_PHASES, serversOf } from "../scenario/scenario.ts";
import type { Ensemble } from "../ensemble/ensemble.ts";
import type { RunOptions } from "./report.ts";
import { clocksOf, StepChecker } from "../checkers/steps/step-checker.ts";
import { RecoveryCheck } from "../checkers/recovery-check/recovery-check.ts";
import { memberRecovery } from "../checkers/recovery-check/subjects.ts";
import type { Verdict } from "./verdict.ts";
import type { Observer } from "../faults/fact-listener.ts";
import { AcceptedLosses } from "../checkers/accepted-losses.ts";
import { majorityOf } from "../ensemble/electorate.ts";
import { nameOf } from "../base/names.ts";
import { RemovedFiles } from "../checkers/removed-files.ts";

/** `ensemble` is read only once the run has begun. */
interface Run {
  readonly scenario: Scenario;
  readonly ensemble: Ensemble;
  readonly verdict: Verdict;
  databaseOf(name: string): ServerDatabase | undefined;
}

export interface RunCheckers extends EnsembleCheckers {
  readonly voters: Voters;
  readonly losses: AcceptedLosses;
  readonly steps: StepChecker;
  readonly recoveries: RecoveryCheck<Peer>;
  readonly files: Files;
  readonly removedFiles: RemovedFiles;
  readonly states: WholeState;
  readonly health: Health;
  readonly snapshots: SnapshotPace;
  readonly deadSessions: DeadSessions;
  readonly setAside: SetAside;
  readonly epochs: Epochs;
  readonly terms: Terms;
  readonly txnSteps: TxnSteps;
  /** Whether the tree or the log of some server ends before the last txn whose effects its snapshot may hold. */
  readonly hasFuzzyCopy: () => boolean;
  /** A checker comes after those that it queries. */
  readonly listeners: readonly Observer[];
}

export function runCheckers(
  run: Run,
  peerOf: (host: string) => Peer | undefined,
  { mutants }: RunOptions,
): RunCheckers {
  const { scenario } = run;
  const { report, reportStep, reportWrongStep } = run.verdict;
  const ensemble = (): Ensemble => run.ensemble;
  const world = (): Ensemble["world"] => run.ensemble.world;
  const clocks = clocksOf(world);
  const names = serversOf(scenario);
  const firstCounter = scenario.ensemble.initialCounter ?? 0;
  const voters: Voters = new Voters(names.slice(0, scenario.voters), (zxid) => truth.payloads.get(zxid), scenario);
  const guarantees = ensembleCheckers(
    report,
    (host, only) => run.ensemble.host(host).disk.files(only),
    new Set(names),
    () => voters.current,
    firstCounter,
    scenario.oneVolume,
  );
  const { truth } = guarantees;
  const states = new WholeState(guarantees, (host) => run.databaseOf(host), report);
  guarantees.agreement.explainDigests = states.explainDigests;
  const steps = new StepChecker(
    { names, voters: voters.current, firstCounter, disks: truth, peerOf, ...clocks },
    reportStep,
  );
  const recoveries = new RecoveryCheck(
    memberRecovery(steps, states, mutants, reportWrongStep),
    ensemble,
    truth,
    reportWrongStep,
  );
  const first = {
    files: new Files(scenario.config, world, truth, report),
    snapshots: new SnapshotPace(scenario.config, (host) => run.ensemble.host(host).disk, report),
  };
  const losses = new AcceptedLosses({
    recoverFromBestCopy: scenario.ensemble.recoverFromBestCopy === true,
    disks: truth,
    electoratesOf(host) {
      const { current, lastSeen } = peerOf(host)!.view;
      return [current, lastSeen].map((config) => majorityOf(config.voters.map(nameOf), scenario));
    },
    contains: (tip, zxid) => guarantees.agreement.contains(tip, zxid),
    // The specification of Zab has no loss of data.
    onAccepted: (host) => steps.zab.stopAfter(`${host} accepted a loss of data`),
    report,
  });
  const last = {
    losses,
    states,
    recoveries,
    order: writeOrder(ensemble, truth, reportWrongStep),
    contents: new FileContents({ ensemble, disks: truth, states, recoveries, report: reportWrongStep }),
    health: new Health(clocks.now, aftereffectsOf(scenario), (host) => run.ensemble.host(host).disk.slowUntil),
    deadSessions: new DeadSessions(scenario, world, report),
    fallbacks: new Fallbacks(truth, report, (host, isReplay) =>
      isReplay ? recoveries.explainDigest(host) : states.explainDigests(host),
    ),
    removedFiles: new RemovedFiles(truth, world, report),
    voters,
    setAside: new SetAside(),
    epochs: new Epochs(),
    terms: new Terms(clocks.now),
  };
  const listeners = [...Object.values(first), ...guarantees.observers, ...steps.listeners, ...Object.values(last)];
  const txnSteps = new TxnSteps(clocks.now);
  // Only that phase reads the steps, and there are two for each txn and server.
  if ((scenario.phases ?? DEFAULT_PHASES).includes("answers")) listeners.push(txnSteps);
  const isFuzzy = (host: string): boolean =>
    truth.mayBeFuzzy(host, guarantees.agreement.lastOf(host)) || truth.mayBeFuzzy(host, truth.lastOf(host));
  return { ...guarantees, ...first, steps, ...last, txnSteps, hasFuzzyCopy: () => names.some(isFuzzy), listeners };
}

/** Each server's currentEpoch. */
class Epochs implements Observer {
  readonly #epochs: Map<string, number> = new Map();
  newest = 0;
  of(server: string): number {
    return this.#epochs.get(server) ?? 0;
  }
  onAdopted(host: string, epoch: number): void {
    this.#epochs.set(host, epoch);
    this.newest = Math.max(this.newest, epoch);
  }
}
