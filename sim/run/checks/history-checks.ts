/** The rows of the table of checkers that are about the history: how it is agreed on, and what the clients see of it. */
import { OpCode } from "../../../core/protocol/op-codes.ts";
import type { Peer } from "../../../core/server/peer/peer.ts";
import type { StandaloneServer } from "../../../core/server/standalone.ts";
import type { Micros } from "../../base/time.ts";
import type { LossSetup } from "../../checkers/accepted-losses.ts";
import { AcceptedLosses } from "../../checkers/accepted-losses.ts";
import { AgreedModels } from "../../checkers/agreed-models.ts";
import { consensusCheckers } from "../../checkers/all.ts";
import { Epochs } from "../../checkers/epochs.ts";
import { Health } from "../../checkers/health.ts";
import { Terms } from "../../checkers/history/expiry.ts";
import { TxnSteps } from "../../checkers/history/progress.ts";
import { SetAside } from "../../checkers/set-aside.ts";
import { StandaloneLog } from "../../checkers/standalone-log.ts";
import { SessionSteps } from "../../checkers/steps/session-steps.ts";
import { clocksOf, listen, STEP_PREMISE, StepChecker } from "../../checkers/steps/step-checker.ts";
import { Voters } from "../../checkers/voters.ts";
import { WholeState } from "../../checkers/whole-state.ts";
import { majorityOf } from "../../ensemble/electorate.ts";
import { aftereffectsOf } from "../../scenario/bounds.ts";
import { DEFAULT_PHASES } from "../../scenario/scenario.ts";
import { committedUpTo } from "../results/ensemble-history.ts";
import { ResultChecks } from "../results/result-checks.ts";
import { StandaloneHistory } from "../results/standalone-history.ts";
import { Branches } from "./branches.ts";
import type { Check, CheckedRun } from "./check.ts";
import { observing } from "./check.ts";
import { referenceOf } from "./reference.ts";
import { treeAndConfigOf } from "./servers.ts";

export function results(run: CheckedRun): Check {
  const { kind, options, world, waivers, verdict, checkers } = run;
  const checker = new ResultChecks({
    workload: () => run,
    waivers,
    hasBudget: options.budget !== undefined,
    verdict,
    now: () => world.now,
    committed: () => (kind === "ensemble" ? committedUpTo(checkers.commits.newest, run) : checkers.served.committed()),
  });
  waivers.onChange = () => checker.noteWaivers();
  return {
    checkers: { results: checker },
    observers: [checker],
    premises: () => Object.fromEntries(checker.premises),
    unchecked: () => checker.unchecked,
  };
}

/** The guarantees of Zab, and the records of leaders and txns that the last phase checks. */
export function consensus(run: CheckedRun): Check {
  const { scenario, ensemble, world, waivers, admin, report } = run;
  const { truth } = run.checkers;
  const now = (): Micros => world.now;
  const voters = new Voters(ensemble.voters, (zxid) => truth.payloads.get(zxid), scenario);
  const firstCounter = scenario.ensemble.initialCounter ?? 0;
  const servers = new Set(ensemble.names);
  const { all, observers, ...guarantees } = consensusCheckers(
    report,
    truth,
    servers,
    () => voters.current,
    firstCounter,
  );
  const health = new Health(now, aftereffectsOf(scenario), (host) => world.host(host).disk.slowUntil);
  const records = { voters, health, setAside: new SetAside(), epochs: new Epochs(), terms: new Terms(now) };
  const txnSteps = new TxnSteps(now);
  // Only that phase reads the steps, and there are two for each txn and server.
  const readsSteps = (scenario.phases ?? DEFAULT_PHASES).includes("answers");
  const models = new AgreedModels({ ...guarantees, truth }, (host) => run.databaseOf(host));
  admin.onStored = (zxid, backup) => models.onStored(zxid, backup);
  guarantees.agreement.explainDigests = models.explainDigests;
  guarantees.repairs.network = world.network;
  truth.onReconfig = () => waivers.noteReconfig();
  return {
    ...observing(...all),
    checkers: { ...guarantees, ...records, txnSteps, models },
    observers: [...observers, ...Object.values(records), ...(readsSteps ? [txnSteps] : [])],
  };
}

export function standaloneLog({ scenario, ensemble, world, history, admin, report }: CheckedRun): Check {
  const server = world.host(ensemble.names[0]!);
  const log = new StandaloneLog(server.name, report);
  const served = new StandaloneHistory({ scenario, world: () => world, log, admin });
  admin.onBackup = (zxid) => log.onBackup(zxid);
  admin.onStored = (zxid, backup) => log.onStored(zxid, backup);
  history.onAnswer = (call) => log.acknowledge(call);
  return {
    checkers: { log, served },
    observers: [log, ...served.observers],
    onPoll: () => log.checkIfNew((server.actor as StandaloneServer | undefined)?.state),
    premises: () => ({
      recoveries: log.recoveries,
      acknowledgements: log.acknowledgements,
      lost: log.lost,
      kept: log.kept,
    }),
  };
}

/** Each step is an action of the specification. A standalone server has only those of sessions. */
export function steps(run: CheckedRun): Check {
  return { ensemble: memberSteps, standalone: sessionSteps, procedure: branchSteps }[run.kind](run);
}

function memberSteps({ scenario, ensemble, world, processes, checkers, verdict }: CheckedRun): Check {
  const setup = {
    names: ensemble.names,
    voters: checkers.voters.current,
    firstCounter: scenario.ensemble.initialCounter ?? 0,
    disks: checkers.truth,
    peerOf: (host: string) => processes.get(host) as Peer | undefined,
    ...clocksOf(() => world),
  };
  const checker = new StepChecker(setup, verdict.reportStep);
  checker.listen(world.network);
  return {
    checkers: { steps: checker },
    observers: checker.listeners,
    stop: () => checker.stop(),
    premises: () => ({ [STEP_PREMISE]: checker.premises }),
    unchecked: () => checker.unchecked,
  };
}

function sessionSteps({ world, checkers: { log }, verdict }: CheckedRun): Check {
  const checker = new SessionSteps(
    {
      ...clocksOf(() => world),
      isStandalone: () => true,
      serverOf: (host) => treeAndConfigOf(world.host(host).actor as StandaloneServer | undefined),
      hasClosed: (_host, session) =>
        log.entries.some(({ header }) => header.type === OpCode.closeSession && header.clientId === session),
    },
    verdict.reportStep,
  );
  listen(world.network, checker);
  return {
    observers: [checker],
    stop: () => void (checker.isOff = true),
    premises: () => ({ [STEP_PREMISE]: checker.premises }),
    unchecked: () => [checker.unchecked],
  };
}

function branchSteps(run: CheckedRun): Check {
  const branches = new Branches(run);
  return {
    checkers: { branches },
    observers: branches.observers,
    stop: () => branches.stop(),
    premises: () => branches.premises,
    unchecked: () => branches.unchecked,
  };
}

export function acceptedLosses(run: CheckedRun): Check {
  const { scenario, processes, checkers, report } = run;
  const ofOneHistory: Partial<LossSetup> = {
    contains: (tip, zxid) => checkers.agreement.contains(tip, zxid),
    // The specification of Zab has no loss of data.
    onAccepted: (host) => checkers.steps.zab.stopAfter(`${host} accepted a loss of data`),
  };
  const losses = new AcceptedLosses({
    recoverFromBestCopy: scenario.ensemble.recoverFromBestCopy === true,
    disks: checkers.truth,
    electoratesOf(host) {
      const { current, lastSeen } = (processes.get(host) as Peer).view;
      const votersOf = (ids: readonly number[]): string[] => ids.map((id) => run.nameOf(id, host));
      return [current, lastSeen].map(({ voters }) => majorityOf(votersOf(voters), scenario));
    },
    ...(run.kind === "ensemble" && ofOneHistory),
    report,
  });
  return {
    checkers: { losses },
    observers: [losses],
    premises: () => (losses.premises > 0 ? { R5: losses.premises } : {}),
  };
}

export function wholeState(run: CheckedRun): Check {
  const states = new WholeState(referenceOf(run), (host) => run.databaseOf(host), run.report);
  return { checkers: { states }, observers: [states], premises: () => ({ "whole state": states.premises }) };
}
