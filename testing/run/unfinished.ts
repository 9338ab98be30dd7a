/**
 * Accounts for the work that is left when a run ends: timers, requests, watches and checks that the kit then drops. A
 * job and the body should leave none. A service always has some, so only its timers that never fire are reported.
 */
import type { Millis } from "../../core/actor.ts";
import { SESSION_NONE } from "../../core/base/ids.ts";
import { SimulatedBackend } from "../backend/simulated.ts";
import type { RunWarnings } from "../warnings/collect.ts";
import type { Runner } from "../world/runner.ts";
import { placeIn } from "../runtime/origin.ts";
import { kindOfText } from "../runtime/points.ts";
import type { ProcessActor } from "../runtime/process-actor.ts";
import type { Timer } from "../runtime/timers.ts";
import { TIMEOUT_MIN } from "../runtime/process-actor.ts";
import { TEST } from "../process/simulated-process.ts";
import type { Supervisor } from "../world/supervisor.ts";
import { KEEP_ALIVE } from "../runtime/timers.ts";
import { warning } from "../warnings/warning.ts";

/** A service runs at least so long after the faults, so a shorter timer of its loop has fired before. */
const SERVICE_TIMER_MIN: Millis = 1000;

/** `hasSearch`: the search extends the period for the timers of services, and has its own warning about them. */
export function reportUnfinished(runner: Runner, hasSearch: boolean): void {
  const { warnings } = runner.coverage;
  for (const supervisor of runner.supervisors) {
    const { name, actor, options, isAwaited, isSettled } = supervisor.process;
    if (isSettled) warnings.refute(`${name} done`);
    else if (isAwaited) warnings.raise("never-done", { name }, `${name} done`);
    if (name === TEST) reportBody(runner, supervisor);
    else if (options.daemon !== true && actor!.acceptors.size === 0) reportJob(runner, supervisor);
    else if (!hasSearch) reportService(warnings, supervisor);
  }
}

function reportJob(runner: Runner, { process, role, isService, isFinishedJob }: Supervisor): void {
  const { warnings } = runner.coverage;
  const { name } = process;
  const actor = process.actor!;
  if (actor.calls.hasHadEvent) warnings.refute(`${role} watch`);
  if (!actor.alive) return;
  if (!process.ended) return warnings.raise("unfinished-process", { name }, `${role} late`);
  const timers = timersOf(actor);
  // A loop is seen now at its timer and now at its request, and one warning is enough.
  for (const timer of timers) raiseTimer(warnings, timer, name);
  if (timers.length > 0) return;
  const request = describeRequest(actor);
  const watching = describeWatch(runner, name, actor);
  if (request !== undefined) warnings.raise("unfinished-work", { name, work: request }, `${role} work`);
  // `main` had left work under way, and the process has not become idle since. An async one may just leave its client open.
  else if (isService && (!isFinishedJob || watching !== undefined))
    warnings.raise("unfinished-main", { name, work: watching ?? actor.waitsFor[0] ?? "work" }, `${role} work`);
  else if (watching !== undefined) suspectWatch(warnings, role, name, watching);
}

function describeWatch(runner: Runner, name: string, { hasCleanup }: ProcessActor): string | undefined {
  if (hasCleanup) return undefined;
  const [watch] = runner.backend instanceof SimulatedBackend ? runner.watches(name) : [];
  return watch && `a ${watch.kind} watch on ${watch.path}`;
}

/** A wait that has ended may leave its watch behind, so any watch event in any run refutes this. */
function suspectWatch(warnings: RunWarnings, role: string, name: string, watch: string): void {
  warnings.raise("unfired-watch", { name, watch, option: role === TEST ? undefined : "daemon: true" }, `${role} watch`);
}

function reportBody(runner: Runner, { process, isService }: Supervisor): void {
  const { warnings } = runner.coverage;
  const actor = process.actor!;
  const watching = describeWatch(runner, TEST, actor);
  if (actor.calls.hasHadEvent) warnings.refute(`${TEST} watch`);
  else if (watching !== undefined) suspectWatch(warnings, TEST, "the body", watching);
  for (const timer of timersOf(actor)) {
    const { key, work } = describeTimer(timer);
    // An interval that has fired may be a monitor, which is meant to last as long as the run.
    if (timer.every === undefined) raiseTimer(warnings, timer, TEST);
    else if (timer.hasFired === true) warnings.refute(key);
    else warnings.raise("unfired-interval", { work }, key);
  }
  const request = isService ? undefined : describeRequest(actor);
  if (request !== undefined) warnings.raise("unfinished-body", { work: request }, `${TEST} work`);
}

function reportService(warnings: RunWarnings, { process, role }: Supervisor): void {
  const actor = process.actor!;
  // Delays may be random, so a timer counts as tried if one of half its length has fired or was cleared.
  const sizeOf = (delay: Millis): number => Math.floor(Math.log2(delay));
  for (let size = sizeOf(SERVICE_TIMER_MIN); size <= sizeOf(2 * actor.timers.longestEnded); size++)
    warnings.refute(`${role} timer ${size}`);
  for (const timer of timersOf(actor, SERVICE_TIMER_MIN)) {
    if (timer.delay >= KEEP_ALIVE) continue;
    const { work } = describeTimer(timer);
    warnings.raise("unfired-timer", { name: process.name, work }, `${role} timer ${sizeOf(timer.delay)}`);
  }
}

/** The timers of the code under test that would keep a Node process running, except those that only limit a race. */
function timersOf(actor: ProcessActor, delayMin: Millis = 0): Timer[] {
  return [...actor.timers].filter(
    ({ ref, delay, origin, isRaced }) => ref && delay >= delayMin && isRaced !== true && origin?.isOfUser === true,
  );
}

function describeRequest({ calls, clients, queuedCalls, hasCleanup }: ProcessActor): string | undefined {
  if (hasCleanup) return undefined;
  const [request] = calls.unanswered;
  if (request !== undefined) return `an unanswered request, ${request}`;
  if ([...clients].some(({ over, session }) => !over && session.id === SESSION_NONE)) return "a connect under way";
  const isUnsent = queuedCalls > 0 && [...clients].some(({ over }) => !over);
  return isUnsent ? "an unanswered request, which it had just made" : undefined;
}

function raiseTimer(warnings: RunWarnings, timer: Timer, name: string): void {
  const { key, work } = describeTimer(timer);
  const left = warning(name === TEST ? "unfinished-body" : "unfinished-work", { name, work }, key);
  warnings.add({ ...left, lacksPlace: timer.origin!.stack === "" });
}

function describeTimer({ origin, delay, every, hasFired }: Timer): { readonly key: string; readonly work: string } {
  const place = placeIn(origin!.stack);
  const kind = origin!.label ?? `${every === undefined ? "a timer" : "an interval"} of ${delay} ms`;
  const unfired = every !== undefined && hasFired !== true ? ", which had not fired" : "";
  // Most runs do not record the place of a short sleep.
  const isShort = every === undefined && origin!.label === undefined && delay < TIMEOUT_MIN;
  return {
    key: (isShort ? undefined : place) ?? kindOfText(kind),
    work: `${kind}${place === undefined ? "" : ` from ${place}`}${unfired}`,
  };
}
