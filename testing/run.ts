/**
 * Executes one run of a simulated test: setup, a period with faults, healing, and then the checks that jobs finish and
 * services (daemons) recover. `world` is the test's interface to the simulator, and `world.pass` advances its time. A
 * "drawn" fault schedule is one that was generated from the seed.
 */
import type { Millis } from "../core/actor.ts";
import { DELAYS_FAILOVER } from "../core/client/backoff.ts";
import type { FactListener } from "../sim/faults/simulator.ts";
import type { ScheduledFault } from "../sim/faults/table.ts";
import { keepTripwires } from "../sim/world/kernel/tripwires.ts";
import type { RunCoverage } from "./coverage.ts";
import type { Supervisor } from "./supervisor.ts";
import { TEST } from "./supervisor.ts";
import type { PlannedFault } from "./faults.ts";
import { scaled } from "./faults.ts";
import { checkHistories, outlastAbandonedSessions, runFinalChecks } from "./final-checks.ts";
import type { KnownFinding } from "./known.ts";
import { matchKnown } from "./known.ts";
import { Contacts } from "./unconnected.ts";
import type { RunSearch } from "./search/schedule.ts";
import { armSchedule, isDrawn } from "./search/schedule.ts";
import { catchUncaught } from "./runtime/uncaught.ts";
import type { BackendOptions } from "./backend/simulated.ts";
import { SimulatedBackend } from "./backend/simulated.ts";
import type { Violation } from "./violation.ts";
import { LIVENESS } from "./violation.ts";
import { World } from "./world.ts";

export interface RunPlan extends BackendOptions {
  /** An exact schedule, or the kinds or names of the faults to generate one from. Default: `CLIENT_FAULTS`. */
  readonly faults?: readonly PlannedFault[] | readonly string[] | undefined;
  /** The schedule in `faults` was generated in an earlier run, and becomes active at the same moment as in that run. */
  readonly drawn?: boolean;
  /** How long faults are injected before they heal. Default: as long as the code under test works, from 3000 on. */
  readonly faultPeriod?: Millis;
  /** The period that the search has chosen in place of the default. */
  readonly learnedPeriod?: Millis | undefined;
  /** @deprecated Use `faultPeriod`. */
  readonly troubleFor?: Millis;
  /** How long after the fault period all processes must have finished. Default 30000. */
  readonly doneWithin?: Millis;
  /** The longest session that the servers grant. Generated faults and default time limits scale with it. Default 2000. */
  readonly sessionTimeout?: Millis;
  /** Findings that end their run without failing the test: text in the first line of the report, or a pattern for it. */
  readonly known?: readonly KnownFinding[];
  /** Native addons that processes may call although they can open sockets, by package name. */
  readonly allowAddons?: readonly string[];
  /** Daemons do not prolong the run. Used by `vivarium torture` and by saved runs of format 1. */
  readonly jobsOnly?: boolean;
  /** Keeps the servers' default, long interval for removing empty containers. For saved runs of formats 1 and 2. */
  readonly keepsContainers?: boolean;
  /** Faults that strike after the fault period do not prolong it again. For saved runs of formats 1 to 3. */
  readonly prolongsOnce?: boolean;
  /** Vivarium's client waits for a random delay before it fails over. For saved runs of formats 1 to 4. */
  readonly delaysFailover?: boolean;
  readonly search?: RunSearch | undefined;
}

export interface Outcome {
  readonly coverage: RunCoverage;
  readonly violation: Violation | undefined;
  /** The schedule, as the test wrote it or as it was generated. */
  readonly faults: readonly ScheduledFault[];
  readonly drawn: boolean;
  /** A hash of every event. */
  readonly hash: number;
  readonly events: number;
  /** Milliseconds of virtual time. */
  readonly lasted: Millis;
}

export type Body = (world: World) => unknown;
export interface RunObserver {
  readonly listeners?: readonly FactListener[];
  attach?(world: World, backend: SimulatedBackend): void;
  /** Called when the run has ended, whatever its outcome. */
  detach?(): void;
}

export const FAULT_PERIOD: Millis = 3000;
/** How long services run after the fault period, at least. */
const RECOVERY: Millis = 1000;
const DONE_WITHIN: Millis = 30_000;
/** With generated faults, empty containers and expired TTL nodes are removed at one of these intervals, by seed. */
const CONTAINER_CHECKS: readonly Millis[] = [100, 500, 1100];
/** The fault period is prolonged for a fault, and once more for those in its recovery. */
const PROLONGATIONS = 2;
/** How long the body may prepare without faults before it starts a process. */
const SETUP_MAX: Millis = 1000;

export async function runOnce(plan: RunPlan, body: Body, ...observers: readonly RunObserver[]): Promise<Outcome> {
  const listeners = observers.flatMap((observer) => observer.listeners ?? []);
  const removeTripwires = keepTripwires();
  const backend = new SimulatedBackend({
    ...withServerSettings(plan),
    listeners: [...(plan.listeners ?? []), ...listeners],
  });
  const world = new World(plan, backend);
  const release = catchUncaught();
  for (const observer of observers) observer.attach?.(world, backend);
  try {
    if (plan.delaysFailover === true) Reflect.set(globalThis, DELAYS_FAILOVER, true);
    backend.start();
    const outcome = await runIn(world, plan, body);
    const { hash, events } = backend.simulator;
    world.coverage.hash = hash;
    return { ...outcome, hash, events };
  } finally {
    Reflect.deleteProperty(globalThis, DELAYS_FAILOVER);
    world.end();
    for (const observer of observers) observer.detach?.();
    release();
    removeTripwires();
  }
}

/** Runs the test on either backend, once its servers have a leader. */
export async function runIn(world: World, plan: RunPlan, body: Body): Promise<Omit<Outcome, "hash" | "events">> {
  const {
    drawn = isDrawn(plan.faults),
    faultPeriod = plan.troubleFor ?? plan.learnedPeriod ?? world.scaled(FAULT_PERIOD),
    doneWithin = world.scaled(DONE_WITHIN),
  } = plan;
  const { coverage } = world;
  world.begin(() => body(world));
  const isDone = (): boolean => world.unfinished.length === 0;
  const hasServices = (): boolean => plan.jobsOnly !== true && world.supervisors.some(({ isService }) => isService);
  // Random schedules are drawn for the processes that the body starts first.
  await world.pass(drawn ? SETUP_MAX : 1, () => world.clients.length > 0 || isDone());
  const { timing } = coverage;
  [timing.from, timing.lastStart] = [world.now, 0];
  const faults = armSchedule(world, drawn, world.now + faultPeriod);
  const isIdle = (): boolean => isDone() && (faultPeriod === Infinity || !hasServices());
  const endedEarly = (await world.pass(faultPeriod, isIdle)) || (await letFaultsEnd(world, isIdle));
  const isQuiet = (await letOutageEnd(world, timing.from + faultPeriod)) ? world.violation !== undefined : endedEarly;
  const targets = world.clients;
  if (!isQuiet) {
    timing.noteTimers(world);
    world.endFaults(endedEarly ? "finished" : "period");
    if (!(await world.pass(doneWithin, isDone))) {
      const { busy } = world;
      const verb = busy.length === 1 ? "has" : "have";
      world.reportViolation(LIVENESS, `${busy.join(", ")} ${verb} not finished ${doneWithin} ms after the last fault`);
    }
  }
  timing.noteEnd(world, world.scaled(FAULT_PERIOD));
  // The final checks come before the recovery period, which would otherwise add to their time limits.
  await runFinalChecks(world);
  if (plan.jobsOnly !== true && (hasServices() || world.finalChecks.length > 0)) await outlastAbandonedSessions(world);
  if (world.violation === undefined && hasServices()) await recover(world, doneWithin);
  if (world.violation === undefined) world.requireHosts();
  timing.noteTimers(world);
  coverage.expiries += world.backend.expiries;
  for (const name of coverage.hasGeneratedFaults ? world.clients : []) {
    const unmet = `${name} started after the fault period, so no fault struck it. Start it sooner, or raise faultPeriod`;
    coverage.goal("start", name, unmet).reached = targets.includes(name);
  }
  coverage.contacts = Contacts.of(world);
  coverage.known = world.violation && matchKnown(plan.known ?? [], world.violation);
  if (coverage.known !== undefined && !coverage.hasFaults) {
    const text = `The known finding ${coverage.known} ends a run without any fault, so the code after it may never be tested.`;
    coverage.advisories.set(text, text);
  }
  const violation = coverage.known === undefined ? world.violation : undefined;
  return { violation, faults, drawn, lasted: world.now, coverage };
}

/**
 * Prolongs the fault period until the generated faults that a process's calls triggered, and the generated shutdowns,
 * are over. A pause that heals early would expire no session. True if the run ended meanwhile.
 */
async function letFaultsEnd(world: World, isIdle: () => boolean): Promise<boolean> {
  // A test that sets the period, or whose body is still running, may count on the time of the healing.
  const mayProlong =
    (world.plan.faultPeriod ?? world.plan.troubleFor) === undefined && !world.unfinished.includes(TEST);
  for (let times = world.plan.prolongsOnce === true ? 1 : PROLONGATIONS; mayProlong && times > 0; times--) {
    const left = world.calls.placedUntil - world.now;
    if (left > 0 && (await world.pass(left, isIdle))) return true;
  }
  while (world.supervisors.some(({ isRedeploying }) => isRedeploying))
    if (await world.pass(RECOVERY / 10, isIdle)) return true;
  return false;
}

/**
 * Waits for the end of an outage that is to outlast a timeout, even if all processes finish: what they have abandoned
 * acts only then. Goes past `periodEnd` only while the test cannot count on the healing. True if there was an outage.
 */
async function letOutageEnd(world: World, periodEnd: Millis): Promise<boolean> {
  const { plan, timeouts, writtenFaults, coverage } = world;
  if (timeouts.outageUntil <= world.now) return false;
  const mustHeal = (): boolean =>
    (plan.faultPeriod ?? plan.troubleFor) !== undefined ||
    writtenFaults.isAnyActive(world.now) ||
    coverage.timing.isBodyTimed(world);
  await world.pass(Math.max(0, Math.min(periodEnd, timeouts.outageUntil) - world.now));
  await world.pass(Math.max(0, timeouts.outageUntil - world.now), mustHeal);
  return true;
}

/** Lets services run on after the faults: a paused one acts on stale state now, and a crash loop must end. */
async function recover(world: World, within: Millis): Promise<void> {
  if (world.healedAt === Infinity) world.endFaults("finished");
  const since = world.healedAt;
  await world.pass(Math.max(0, since + RECOVERY - world.now));
  const unstable = (): Supervisor[] => world.supervisors.filter((supervisor) => supervisor.isUnstable(since));
  const end = world.now + Math.min(within, world.scaled(DONE_WITHIN));
  while (unstable().length > 0 && world.now < end && !(await world.pass(RECOVERY / 10)));
  for (const { process, failures, lastFailedAt } of unstable()) {
    // A short `doneWithin` can end the wait just after a restart that has not failed.
    if (lastFailedAt < since && process.actor!.alive) continue;
    if (failures > 1 || !world.coverage.hasFaults)
      world.reportViolation(
        `${process.name} fails`,
        `it crashes at every start, even without faults: ${process.failure}`,
      );
  }
  checkHistories(world);
}

/** The plan with the server settings that its options imply. */
export function withServerSettings(plan: RunPlan): RunPlan {
  const { sessionTimeout: maxSessionTimeout, drawn = isDrawn(plan.faults), keepsContainers = false, seed } = plan;
  const containerCheckInterval = scaled(CONTAINER_CHECKS[seed % CONTAINER_CHECKS.length]!, plan);
  const config = {
    ...(maxSessionTimeout !== undefined && { maxSessionTimeout }),
    ...(drawn && !keepsContainers && { containerCheckInterval }),
    ...plan.config,
  };
  return { ...plan, config };
}
