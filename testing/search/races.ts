/**
 * Finds the races in a run. In a race, another process uses a node soon after a process has made two
 * calls. A delay between the two calls then puts the other process's call between them.
 */
import type { Millis } from "../../core/actor.ts";
import type { Prng } from "../../core/base/prng.ts";
import type { ScheduledFault } from "../../sim/faults/table.ts";
import { longestDelayAt } from "../faults/point-faults.ts";
import type { ProcessPoint } from "../faults/run-search.ts";

export interface Race {
  /** The reply or event after which the process is delayed. */
  readonly point: ProcessPoint;
  /** The kinds of the calls that make the race. Races of one group are alike. */
  readonly group: string;
  readonly weight: number;
  /** The delay that ends just after the other call. */
  readonly schedule: () => ScheduledFault[];
}

/** The time in which a change reaches every server. */
const SETTLED: Millis = 3;
/** Bounds the work for a busy test: the points to look at after each gap. */
const LOOK_AHEAD_MAX = 400;

/** A point at which a process can be delayed, its next request, and the index of the point at which that one ended. */
interface Gap {
  readonly point: ProcessPoint;
  readonly next: ProcessPoint;
  /** The kind of the point of the process's previous gap. It tells apart lines of code that make the same calls. */
  readonly after: string;
  endedAt: number;
}

/** `points`: those of a run, in order. */
export function findRaces(points: readonly ProcessPoint[]): Race[] {
  /** By the other call, the process and the kind of its point. Of a loop's passes, only the last before that call is kept. */
  const races = new Map<string, Race>();
  for (const { point, next, after, endedAt } of gapsOf(points)) {
    // A pause would make `exclusive` ignore the process for a while. But a much later request would miss a slow link.
    const isPrompt = next.at - point.at < SETTLED && point.delays.includes("late-request");
    const delay = isPrompt || !point.delays.includes("short-pause") ? "late-request" : "short-pause";
    for (const [i, other] of points.slice(endedAt + 1, endedAt + LOOK_AHEAD_MAX).entries()) {
      const length = other.at + SETTLED - point.at;
      if (length > longestDelayAt(point)) break;
      const weight = other.process !== point.process && endsCall(other) ? weightOf(point, next, other) : 0;
      if (weight === 0) continue;
      const key = `${endedAt + i} ${point.process} ${point.kind}`;
      const group = `${after} ${point.kind} ${next.kind} ${other.kind}`;
      races.delete(key);
      races.set(key, { point, group, weight, schedule: () => point.scheduleOf(delay, length) });
    }
  }
  return [...races.values()];
}

function endsCall({ type }: ProcessPoint): boolean {
  return type === "written" || type === "read" || type === "close";
}

function gapsOf(points: readonly ProcessPoint[]): Gap[] {
  const gaps: Gap[] = [];
  const latest = new Map<string, ProcessPoint>();
  const previous = new Map<string, string>();
  const unanswered = new Map<string, Gap>();
  for (const [i, point] of points.entries()) {
    const { process, type, call, delays } = point;
    if (endsCall(point) && unanswered.has(process)) unanswered.get(process)!.endedAt = i;
    if (endsCall(point)) unanswered.delete(process);
    if (type === "request" || type === "close") {
      if (!latest.has(process)) continue;
      gaps.push({ point: latest.get(process)!, next: point, after: previous.get(process) ?? "", endedAt: i });
      previous.set(process, latest.get(process)!.kind);
      if (type === "request") unanswered.set(process, gaps.at(-1)!);
      latest.delete(process);
    } else if ((call !== undefined || type === "connected") && delays.length > 0) latest.set(process, point);
  }
  return gaps;
}

/** Highest where the other call makes stale what the process has read and acts on next. */
function weightOf(point: ProcessPoint, next: ProcessPoint, other: ProcessPoint): number {
  const [before, after] = [conflict(point, other), conflict(next, other)];
  if (point.type === "read" && before && next.type !== "close") return after ? 8 : 4;
  if (before && after && point.type !== "event" && next.type !== "close") return 4;
  return after ? 1 : 0;
}

/** The order of the two calls may matter. The end of a session may delete any node, if it has an ephemeral one. */
function conflict(a: ProcessPoint, b: ProcessPoint): boolean {
  if (a.type === "connected") return false;
  if (a.type === "close" || b.type === "close") return a.type !== b.type && (a.type === "close" ? a : b).hasEphemeral;
  const [x, y] = [a.call!, b.call!];
  if (!x.isWrite && !y.isWrite) return false;
  // Only the first path of a multi is known.
  if (x.isMulti === true || y.isMulti === true) return true;
  // The path of a sequential create is a prefix of its node's, as a parent's is of its children's.
  return x.path.startsWith(y.path) || y.path.startsWith(x.path);
}

/** A race, with the seed and the faults of the run that it was found in. */
export interface QueuedRace extends Race {
  readonly seed: number;
  readonly faults: readonly ScheduledFault[];
}

/** Of a race that needs other faults first, as a share of its weight. */
const AFTER_FAULTS = 3 / 8;
/** A race in which the order of two calls only changes is not worth other faults. */
const AFTER_FAULTS_FROM = 4;

/** Hands out each race once, from the group that was tried least for its weight. */
export class RaceQueue {
  readonly #prng: Prng;
  readonly #groups = new Map<string, { races: QueuedRace[]; attempts: number }>();

  constructor(prng: Prng) {
    this.#prng = prng;
  }

  /** The races of a run without faults replace those of their groups. A run with faults adds only new groups. */
  add(races: readonly Race[], seed: number, faults: readonly ScheduledFault[] = []): void {
    const filled = new Set<string>();
    for (const race of races) {
      const known = this.#groups.get(race.group);
      if (!filled.has(race.group)) {
        if (faults.length > 0 && (known !== undefined || race.weight < AFTER_FAULTS_FROM)) continue;
        this.#groups.set(race.group, { races: [], attempts: known?.attempts ?? 0 });
        filled.add(race.group);
      }
      const weight = race.weight * (faults.length > 0 ? AFTER_FAULTS : 1);
      this.#groups.get(race.group)!.races.push({ ...race, weight, seed, faults });
    }
  }

  take(): QueuedRace | undefined {
    const groups = [...this.#groups.values()].filter(({ races }) => races.length > 0);
    if (groups.length === 0) return undefined;
    const ranks = groups.map(
      ({ races, attempts }) => (attempts + 0.5 + this.#prng.below(100) / 1000) / races[0]!.weight,
    );
    const group = groups[ranks.indexOf(Math.min(...ranks))]!;
    const { races } = group;
    // After the last race, no later call repairs the damage. The first tests the start-up.
    return races.splice([races.length - 1, 0][group.attempts++] ?? this.#prng.below(races.length), 1)[0];
  }
}
