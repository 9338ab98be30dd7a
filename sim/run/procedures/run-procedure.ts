/** Runs the steps of an operator's procedure in order. L1 and H5 are the invariants that it must not get stuck. */
import type { SimHost } from "../../world/host/host.ts";
import type { CreateProbes } from "../probe-runner.ts";
import type { Report, RunOptions } from "../report.ts";
import type { Scenario } from "../../scenario/scenario.ts";
import type { Step } from "../../workload/steps.ts";
import { awaitLeader, awaitReason, repeatCommand } from "./await-steps.ts";
import type { Files, Volume } from "./files.ts";
import { currentFiles, exchangeVolume, replaceData, withCorruptSnapshots } from "./files.ts";
import { ProcedureRun } from "./procedure-run.ts";
import type { ProcedureStep } from "../../scenario/procedure.ts";
import { formatStep, setupLengthOf } from "../../scenario/procedure.ts";
import { finding } from "../../base/finding.ts";
import type { ReportUnmet } from "./unmet-step.ts";
import { unmetStepReporter } from "./unmet-step.ts";

/** The interval at which the operator repeats a reconfiguration that has not taken effect. */
const RECONFIG_RETRY = 200;

export function runProcedure(scenario: Scenario, options: RunOptions, createProbes: CreateProbes): Report {
  const run = new ProcedureRun(scenario, options, createProbes);
  const backups = new Map<string, Files>();
  const setupLength = setupLengthOf(scenario.procedure!);
  for (const [index, step] of scenario.procedure!.steps.entries()) {
    if (index === setupLength) options.onSetupEnd?.();
    const { at = 0, after = 0 } = step;
    if (at > run.now || after > 0) run.runTo(Math.max(at, run.now + after));
    if (run.verdict.isOver) break;
    const clause = formatStep(step);
    if (clause !== undefined) run.logAction(clause);
    runStep(run, step, backups, unmetStepReporter(run, step, index));
  }
  // A procedure may end before its faults have, and then the servers owe no progress.
  if (run.isHealthy) run.checkIdle(run.world.now);
  return run.finish();
}

function runStep(run: ProcedureRun, step: ProcedureStep, backups: Map<string, Files>, reportUnmet: ReportUnmet): void {
  const { deployment, world } = run;
  const { servers } = step;
  const filesOf = (server: string): Files => currentFiles(world.host(server).disk);
  if (["start", "stop", "kill"].includes(step.op) && !servers.every((server) => deployment.isClone(server)))
    run.isSourceRestarted ||= [...deployment.started].some((server) => deployment.isClone(server));
  switch (step.op) {
    case "configure":
      for (const server of servers) deployment.configure(server, step.members, step.observers);
      return servers.forEach((server) => run.checkers.branches.configured(server));
    case "start":
      return start(run, servers);
    case "stop":
    case "kill":
      return stop(run, servers, step.op === "stop");
    case "backup":
      for (const server of servers) backups.set(server, filesOf(server));
      return servers.forEach((server) => run.checkers.branches.backedUp(server));
    case "empty":
      for (const server of servers) replace(run, server, []);
      return servers.forEach((server) => run.checkers.branches.replaced(server));
    case "damage":
      for (const server of servers) replace(run, server, withCorruptSnapshots(filesOf(server)));
      return servers.forEach((server) => run.checkers.branches.damaged(server));
    case "unmountLogs":
    case "unmountData":
      return servers.forEach((server) => unmount(run, server, step.op === "unmountLogs" ? "logs" : "data"));
    case "mountLogs":
    case "mountData":
      return servers.forEach((server) => mount(run, server, step.op === "mountLogs" ? "logs" : "data"));
    case "initialize":
      return deployment.ensemble.initialize(servers);
    case "restore":
      return restore(run, step, backups);
    case "stepWall":
      return servers.forEach((server) => world.host(server).clock.stepWall(step.by));
    case "write":
      return write(run, servers, step.count, step.every);
    case "reconfig":
      return reconfigure(run, servers, reportUnmet);
    case "awaitLeader":
      return awaitLeader(run, step, reportUnmet);
    case "awaitReason":
      return awaitReason(run, servers, step.keeps === "all", reportUnmet);
    case "acceptLoss":
      return servers.forEach((server) => repeatCommand(run, server));
    default:
      step satisfies never;
  }
}

function start(run: ProcedureRun, servers: readonly string[]): void {
  const { ensemble, started } = run.deployment;
  for (const server of servers) started.add(server);
  for (const server of started) run.readDisk(server);
  ensemble.start(...servers);
}

function stop(run: ProcedureRun, servers: readonly string[], isGraceful: boolean): void {
  const hosts = servers.map((server) => run.world.host(server));
  for (const server of servers) run.deployment.started.delete(server);
  // A fault may restart a server that was asked to stop.
  const asked = new Map<SimHost, number>();
  const haveStopped = (): boolean => {
    for (const host of hosts.filter((one) => one.running && asked.get(one) !== one.runs)) {
      asked.set(host, host.runs);
      host.requestStop();
    }
    return hosts.every((host) => !host.running);
  };
  if (isGraceful && !run.waitFor(haveStopped)) run.report("L1", finding`a server does not stop when asked to`);
  // This also cancels the restart after a fault.
  for (const host of hosts) host.crash(undefined, run.world.fork("kill"));
}

function restore(
  run: ProcedureRun,
  { servers, part, from }: ProcedureStep & { readonly op: "restore" },
  backups: ReadonlyMap<string, Files>,
): void {
  const filesFor = (server: string): Files => run.reader.partOf(backups.get(from ?? server)!, part);
  if (part === "logs") {
    for (const server of servers) exchange(run, server, "logs", filesFor(server));
    return servers.forEach((server) => run.checkers.branches.logsReplaced(server));
  }
  if (part !== "directory") for (const server of servers) run.seeded.add(server);
  for (const server of servers) replace(run, server, filesFor(server));
  run.checkers.deadSessions.onRestored();
  if (part === "directory") for (const server of servers) run.checkers.fallbacks.onRestoredWithoutKey(server);
  for (const server of servers) run.checkers.branches.replaced(server, from ?? server);
}

function replace(run: ProcedureRun, server: string, files: Files): void {
  replaceData(run.world.host(server).disk, files);
  run.checkers.truth.reread(server, true);
  run.histories.forgetDisk(server);
  if (files.length === 0) run.emptied.add(server);
  else run.emptied.delete(server);
}

function unmount(run: ProcedureRun, server: string, volume: Volume): void {
  run.unmounted[volume].set(server, exchange(run, server, volume, []));
  if (volume === "data") run.checkers.branches.dataUnmounted(server);
}

function mount(run: ProcedureRun, server: string, volume: Volume): void {
  exchange(run, server, volume, run.unmounted[volume].get(server) ?? []);
  if (volume === "data") run.checkers.branches.dataMounted(server);
}

/** Returns the files that the server no longer sees. */
function exchange(run: ProcedureRun, server: string, volume: Volume, files: Files): Files {
  const hidden = exchangeVolume(run.world.host(server).disk, volume, files);
  run.checkers.truth.reread(server, true);
  run.histories.forgetDisk(server);
  run.checkers.branches.damaged(server);
  return hidden;
}

function write(run: ProcedureRun, servers: readonly string[], count: number, every: number | undefined): void {
  const job = run.writers.run(servers, run.writers.creates(count, every ?? 0));
  if (every !== undefined) return;
  if (!run.waitFor(job.isDone)) run.report("L1", finding`a client is not served`);
  job.end();
}

/** Ends when the configuration files of all new voters name them. */
function reconfigure(run: ProcedureRun, servers: readonly string[], reportUnmet: ReportUnmet): void {
  const { deployment } = run;
  const ids = servers.map((server) => deployment.idOf(server)).sort((a, b) => a - b);
  const listed = servers.map((server) => deployment.votersOnDisk(server));
  const leaving = [...new Set(listed.flat())].filter((id) => !ids.includes(id));
  const joining = servers.filter((server) => listed.some((voters) => !voters.includes(deployment.idOf(server))));
  const lines = joining.map((server) => deployment.lineOf(server));
  const request: Step = { at: 0, op: "reconfig", joining: lines.join(), leaving: leaving.join() };
  const hasStored = (server: string): boolean => deployment.votersOnDisk(server).join() === ids.join();
  const job = run.writers.run(
    servers,
    Array.from({ length: 200 }, (_, i) => ({ ...request, at: i * RECONFIG_RETRY })),
  );
  if (!run.waitFor(() => servers.every(hasStored))) {
    const hosts = servers.filter((server) => !hasStored(server));
    reportUnmet(finding`the reconfiguration does not take effect on ${{ hosts }}`);
  }
  job.end();
  // Removed servers stay up until these files would survive a power loss.
  for (const server of servers) run.world.host(server).disk.flush();
}
