/** One run: setup, the fault period, healing, then the checks that processes finish and services recover. */
import type { Millis } from "../core/actor.ts";
import type { FactListener } from "../sim/kernel/facts.ts";
import type { ScheduledFault } from "../sim/faults/table.ts";
import { keepTripwires } from "../sim/kernel/tripwires.ts";
import type { RunCoverage } from "./coverage.ts";
import type { Supervisor } from "./supervisor.ts";
import type { PlannedFault, Trouble } from "./faults.ts";
import { drawClientFaults, drawOutage, drawServiceFaults, GENERATED, scaledFault } from "./faults.ts";
import { catchUncaught } from "./runtime/uncaught.ts";
import type { BackendOptions } from "./backend/simulated.ts";
import { SimulatedBackend } from "./backend/simulated.ts";
import type { Violation } from "./violation.ts";
import { describeError } from "./violation.ts";
import { World } from "./world.ts";

export interface RunPlan extends BackendOptions {
  /** An exact schedule, or the kinds to generate one from. Default: `CLIENT_FAULTS`. */
  readonly faults?: readonly PlannedFault[] | readonly string[] | undefined;
  /** The schedule in `faults` was generated in an earlier run, and is armed at the same point as there. */
  readonly drawn?: boolean;
  /** The length of the fault period. Default 3000. */
  readonly troubleFor?: Millis;
  /** How long after the fault period all processes must have finished. Default 30000. */
  readonly doneWithin?: Millis;
  /** The longest session that the servers grant. Generated faults and default time limits scale with it. Default 2000. */
  readonly sessionTimeout?: Millis;
  /** Daemons do not prolong the run. For scripted scenes, and for saved runs of format 1. */
  readonly jobsOnly?: boolean;
}

export interface Outcome {
  readonly coverage: RunCoverage;
  readonly violation: Violation | undefined;
  /** As they were written or drawn. */
  readonly faults: readonly ScheduledFault[];
  readonly drawn: boolean;
  /** Over every event. */
  readonly hash: number;
  readonly events: number;
  /** Milliseconds of virtual time. */
  readonly lasted: Millis;
}

export type Body = (world: World) => unknown;
export interface RunObserver {
  readonly listeners?: readonly FactListener[];
  attach?(world: World, backend: SimulatedBackend): void;
}

export const TROUBLE_FOR: Millis = 3000;
/** The property that every run has. */
export const EVERYBODY_GETS_DONE = "everybody gets done";
/** How long services run after the fault period, at least. */
const RECOVERY: Millis = 1000;
const DONE_WITHIN: Millis = 30_000;
const QUORUM_POLL: Millis = 10;
/** How long the body may prepare without faults before it starts a process. */
const SETUP_MAX: Millis = 1000;

export async function runOnce(plan: RunPlan, body: Body, observer: RunObserver = {}): Promise<Outcome> {
  const { listeners = [] } = observer;
  const liftTraps = keepTripwires();
  const backend = new SimulatedBackend({
    ...withSessionLimit(plan),
    listeners: [...(plan.listeners ?? []), ...listeners],
  });
  const world = new World(plan, backend);
  const release = catchUncaught();
  observer.attach?.(world, backend);
  try {
    backend.start();
    const outcome = await runIn(world, plan, body);
    const { hash, events } = backend.simulator;
    world.coverage.hash = hash;
    return { ...outcome, hash, events };
  } finally {
    world.end();
    release();
    liftTraps();
  }
}

/** Runs the test on either backend, once its servers have a leader. */
export async function runIn(world: World, plan: RunPlan, body: Body): Promise<Omit<Outcome, "hash" | "events">> {
  const {
    drawn = isDrawn(plan.faults),
    troubleFor = world.scaled(TROUBLE_FOR),
    doneWithin = world.scaled(DONE_WITHIN),
  } = plan;
  world.begin(() => body(world));
  const isDone = (): boolean => world.unfinished.length === 0;
  const hasServices = (): boolean => plan.jobsOnly !== true && world.supervisors.some(({ isService }) => isService);
  // Faults are generated for the processes that the body starts first.
  await pass(world, drawn ? SETUP_MAX : 1, () => world.clients.length > 0 || isDone());
  const faults = armSchedule(world, drawn, world.now + troubleFor);
  const targets = world.clients;
  const isQuiet = await pass(world, troubleFor, () => isDone() && (troubleFor === Infinity || !hasServices()));
  if (!isQuiet) {
    world.heal();
    if (!(await pass(world, doneWithin, isDone))) {
      world.blame(EVERYBODY_GETS_DONE, `${doneWithin} ms after the last fault not done: ${world.busy.join(", ")}`);
    }
  }
  // Before the recovery period, which would otherwise add to their time limits.
  await runFinalChecks(world);
  if (world.violation === undefined && hasServices()) await recover(world, doneWithin);
  if (world.violation === undefined) world.requireHosts();
  const { coverage } = world;
  coverage.expiries += world.backend.expiries;
  if (coverage.hasGeneratedFaults && world.clients.length > targets.length) {
    coverage.notes.add(
      "Generated faults target only the processes that start first. Start all together, and let the later ones sleep.",
    );
  }
  return { violation: world.violation, faults, drawn, lasted: world.now, coverage };
}

/** Lets services run on after the faults: a paused one acts on stale state now, and a crash loop must end. */
async function recover(world: World, within: Millis): Promise<void> {
  if (world.calmSince === Infinity) world.heal();
  const since = world.calmSince;
  await pass(world, Math.max(0, since + RECOVERY - world.now), () => false);
  const unstable = (): Supervisor[] => world.supervisors.filter((supervisor) => supervisor.isUnstable(since));
  const end = world.now + Math.min(within, world.scaled(DONE_WITHIN));
  while (unstable().length > 0 && world.now < end && !(await pass(world, RECOVERY / 10, () => false)));
  for (const { process, failures, lastFailedAt } of unstable()) {
    // A short `doneWithin` can end the wait while a healthy start is still young.
    if (lastFailedAt < since && process.actor!.alive) continue;
    if (failures > 1 || !world.coverage.hasFaults)
      world.blame(`${process.name} fails`, `it crashes at every start, even without faults: ${process.failure}`);
  }
  // Histories have grown since the final checks.
  for (const { property, missing, isHistory } of world.promises) {
    const what = isHistory && world.violation === undefined ? missing() : undefined;
    if (what !== undefined) world.blame(property, what);
  }
}

/** Advances time by `lasts`. True if `isOver` or a violation ended the wait early. */
async function pass(world: World, lasts: Millis, isOver: () => boolean): Promise<boolean> {
  const end = await world.backend.pass(world.now + lasts, () => {
    world.look();
    return world.violation !== undefined || isOver();
  });
  if (end === "endless") world.blame(EVERYBODY_GETS_DONE, "the event limit was reached before the run ended");
  return end !== "late";
}

/** The committed tree is not known until the servers have a leader again. */
async function awaitQuorum(world: World): Promise<void> {
  const end = world.now + DONE_WITHIN;
  // Polls, because `pass` checks only after code under test has run.
  while (!world.backend.united && world.violation === undefined && world.now < end) {
    await pass(world, QUORUM_POLL, () => false);
  }
}

/** All time limits count from the same instant. */
async function runFinalChecks(world: World): Promise<void> {
  if (world.violation !== undefined || world.promises.length === 0) return;
  world.heal();
  await awaitQuorum(world);
  const began = world.now;
  for (const { property, within, ...promise } of world.promises.toSorted((a, b) => a.within - b.within)) {
    // A condition may throw until the nodes that it reads exist.
    const missing = (): string | undefined => {
      try {
        return promise.missing();
      } catch (error) {
        return describeError(error);
      }
    };
    if (await pass(world, Math.max(0, began + within - world.now), () => missing() === undefined)) continue;
    world.blame(property, `${missing()}${within === 0 ? "" : `, ${within} ms after all faults healed`}`);
  }
}

function isDrawn(faults: RunPlan["faults"] = ["all"]): boolean {
  return typeof faults[0] === "string";
}

/** Returns the schedule. A generated one grows when a process first listens. */
function armSchedule(world: World, drawn: boolean, calmAt: Millis): readonly ScheduledFault[] {
  const { plan, backend } = world;
  if (!isDrawn(plan.faults)) {
    return (plan.faults as readonly PlannedFault[]).map((entry) => {
      if (drawn || GENERATED.has(entry.fault)) world.schedule(entry);
      else world.scheduleTracked(entry, JSON.stringify(entry.when));
      return { when: entry.when, fault: entry.fault };
    });
  }
  world.coverage.hasGeneratedFaults = true;
  const schedule: ScheduledFault[] = [];
  const add = (faults: readonly ScheduledFault[]): void => {
    for (const fault of faults.map((one) => scaledFault(one, plan))) {
      schedule.push(fault);
      world.schedule(fault);
    }
  };
  const stage = (from: Millis): Trouble => ({
    servers: world.servers,
    clients,
    from,
    to: calmAt,
    only: plan.faults as readonly string[] | undefined,
  });
  const { clients } = world;
  const dice = backend.fork("outage");
  const hasDaemons = plan.jobsOnly !== true && world.supervisors.some(({ process }) => process.options.daemon);
  if (hasDaemons && dice.chance(1, 3)) add(drawOutage(dice, stage(world.now)));
  if (schedule.length > 0) return schedule;
  add(drawClientFaults(backend.fork("faults"), stage(world.now)));
  const notListening = new Set(clients);
  backend.runtime.onListen = ({ name }) => {
    if (notListening.delete(name))
      add(drawServiceFaults(backend.fork(`faults of ${name}`), name, stage(world.now + 1)));
  };
  return schedule;
}

/** The plan with the server settings that `sessionTimeout` implies. */
export function withSessionLimit(plan: RunPlan): RunPlan {
  const { sessionTimeout: maxSessionTimeout, config } = plan;
  return maxSessionTimeout === undefined ? plan : { ...plan, config: { maxSessionTimeout, ...config } };
}
