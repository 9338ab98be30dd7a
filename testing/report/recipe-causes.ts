/**
 * Chooses the events of recipes that "Causes" lists. A service may gain a lock hundreds of times and repeat one error, so
 * only the locks count that were held at the violation, at a decisive request or at a fault, and each error counts once.
 */
import { DefaultMap } from "../../sim/base/default-map.ts";
import { plural, seconds } from "../../sim/base/text.ts";
import type { Micros } from "../../sim/base/time.ts";
import type { RunEvent } from "../../sim/timeline/event-log.ts";
import type { Call } from "../../sim/workload/history.ts";
import { mayChangeTree } from "../../sim/workload/history.ts";
import type { Candidates, RecipeCause } from "../../viewer/record/candidates.ts";
import type { Strike } from "./nearby-requests.ts";
import type { Contention, ReceivedError, RecipeLog } from "./recipe-log.ts";

export interface Clues {
  /** The time of the violation. */
  readonly at: Micros;
  /** In order of time, each with the processes that it hit. */
  readonly faults: readonly Strike[];
  /** The requests that decided the condition. */
  readonly calls: readonly Call[];
  /** The committed writes of the user's code, in order. */
  readonly writes: readonly Call[];
  /** The processes that the violation names, or whose step broke the condition. */
  readonly suspects: readonly string[];
  /** The ends of processes, in order of time. */
  readonly exits: readonly { readonly host: string; readonly at: Micros }[];
  /** The violation is that something has not happened. */
  readonly isFinal: boolean;
}

const ERRORS_MAX = 3;
const LOCKS_MAX = 6;
const FAULTS_MAX = 2;
/** Of the locks that one process holds or waits for at one time. */
const HELD_MAX = 2;

/** `first`: the last write of each holder that a fault has interrupted. Its work may be half done. */
export function recipeCausesIn(
  { errors, contentions }: Pick<RecipeLog, "errors" | "contentions">,
  clues: Clues,
): Omit<Candidates, "further"> {
  const { at, faults, exits, writes } = clues;
  const holders = new Holders(contentions, exits, at);
  const struck = faults
    .filter((fault) => fault.at <= at)
    .slice(-FAULTS_MAX)
    .reverse();
  const hit = struck.flatMap((fault) => fault.hosts.flatMap((name) => holders.of(name, fault.at).slice(0, 1)));
  const interrupted = hit.filter(
    (one) => one.lost !== undefined || (one.released === undefined && holders.endOf(one) <= at),
  );
  const lastWriteOf = (one: Holding): Call | undefined => {
    const end = Math.min(holders.endOf(one), holders.successorOf(one)?.acquired.at ?? at);
    return writes.findLast(
      ({ client, asked }) => client === one.process.name && asked >= one.acquired.at && asked <= end,
    );
  };
  return {
    first: [...new Set(interrupted)].flatMap((one) => lastWriteOf(one) ?? []),
    errors: errorsAmong(
      errors.filter(({ isOutage }) => !isOutage),
      clues,
    ),
    outage: errorsAmong(
      errors.filter(({ isOutage }) => isOutage),
      clues,
    ).slice(0, 1),
    locks: locksAmong(contentions, holders, hit, interrupted, clues),
  };
}

/** Each kind of error is listed at its first occurrence since the last fault before its last one. */
function errorsAmong(errors: readonly ReceivedError[], { at, faults, calls, suspects }: Clues): RecipeCause[] {
  const byKind = new DefaultMap<string, ReceivedError[]>(() => []);
  for (const error of errors) if (error.event.at <= at) byKind.of(error.kind).push(error);
  const involved = new Set([
    ...suspects,
    ...calls.map(({ client }) => client),
    ...faults.flatMap(({ hosts }) => hosts),
  ]);
  // An error with a line comes from the user's code, and the others from a recipe that retries.
  const weight = ([error]: ReceivedError[]): number =>
    2 * Number(error!.hasPlace) + Number(involved.has(error!.process));
  return [...byKind.values()]
    .sort((a, b) => weight(b) - weight(a) || b.at(-1)!.event.at - a.at(-1)!.event.at)
    .slice(0, ERRORS_MAX)
    .map((same) => {
      const last = same.at(-1)!.event.at;
      const since = faults.findLast((fault) => fault.at <= last)?.at ?? 0;
      const [first, ...later] = same.filter(({ event }) => event.at >= since);
      const remark = later.length === 0 ? "" : ` (and ${plural(later.length, "more time")}, until ${seconds(last)})`;
      return { event: first!.event, remark };
    });
}

/** `hit`: what the processes held at their faults. `interrupted`: those of them that were lost, or ended with their process. */
function locksAmong(
  contentions: readonly Contention[],
  holders: Holders,
  hit: readonly Holding[],
  interrupted: readonly Holding[],
  { at, calls, suspects, isFinal }: Clues,
): RecipeCause[] {
  // A candidate that waits is the normal state of an election.
  const waiting = contentions
    .filter(({ process, grants, isSettled }) => !isSettled && grants !== "term" && suspects.includes(process.name))
    .filter((one) => holders.endOf(one) >= at)
    .slice(-HELD_MAX);
  const writes = calls.filter(({ request }) => mayChangeTree(request));
  const held = [...suspects.flatMap((name) => holders.of(name, at)), ...writes.flatMap((call) => holders.behind(call))];
  const events = [
    ...waiting.flatMap(({ asked, path }) => [asked, ...holders.at(path).flatMap((one) => [one.acquired, one.lost])]),
    ...[...held, ...interrupted].map(({ lost }) => lost),
    ...[...held, ...hit].map(({ acquired }) => acquired),
    ...interrupted.map((one) => holders.successorOf(one)?.acquired),
    // Work that is not done is usually the leader's.
    ...(isFinal ? holders.leaders().flatMap((one) => [one.acquired, one.lost ?? one.released]) : []),
    // A process may act on a lock that it has given up.
    ...suspects.flatMap((name) => (holders.of(name, at).length > 0 ? [] : holders.lastEndOf(name, at))),
    ...writes.flatMap((call) => (holders.behind(call).length > 0 ? [] : holders.lastEndOf(call.client, call.asked))),
    ...[...held, ...hit].map((one) => (one.lost === undefined ? one.released : undefined)),
  ];
  const remarkOn = (event: RunEvent): string =>
    waiting.some(({ asked }) => asked === event) ? ", and still waits" : "";
  return [...new Set(events)]
    .filter((event): event is RunEvent => event !== undefined && event.at <= at)
    .slice(0, LOCKS_MAX)
    .map((event) => ({ event, remark: remarkOn(event) }));
}

type Holding = Contention & { readonly acquired: RunEvent };

/** Who held what, up to the violation. */
class Holders {
  /** In the order in which they were granted. */
  readonly #all: readonly Holding[];
  readonly #exits: Clues["exits"];
  readonly #until: Micros;

  constructor(contentions: readonly Contention[], exits: Clues["exits"], until: Micros) {
    this.#exits = exits;
    this.#until = until;
    this.#all = contentions
      .filter((one): one is Holding => one.acquired !== undefined && one.acquired.at <= until)
      .sort((a, b) => a.acquired.at - b.acquired.at);
  }

  /** When it was released, or its process ended. */
  endOf({ process, asked, released }: Contention): Micros {
    return released?.at ?? this.#exits.find(({ host, at }) => host === process.name && at >= asked.at)?.at ?? Infinity;
  }

  #isKept(holding: Holding, at: Micros): boolean {
    return holding.acquired.at <= at && at <= this.endOf(holding);
  }

  /** What a process had gained and not released at a time, and may have lost. Terms come first, and then the newest. */
  of(name: string, at: Micros): Holding[] {
    return this.#all
      .filter((one) => one.process.name === name && this.#isKept(one, at))
      .reverse()
      .sort((a, b) => Number(b.grants === "term") - Number(a.grants === "term"))
      .slice(0, HELD_MAX);
  }

  /** The locks that a write checks, or else those of its process. */
  behind({ request, client, asked }: Call): Holding[] {
    const checked = request.op === "multi" ? request.ops.flatMap((op) => (op.op === "check" ? op.path : [])) : [];
    const fences = this.#all.filter(({ node }) => checked.includes(node!));
    return fences.length > 0 ? fences : this.of(client, asked);
  }

  /** Those that keep a lock at the violation. */
  at(path: string): Holding[] {
    return this.#all.filter((one) => one.path === path && this.#isKept(one, this.#until)).slice(-HELD_MAX);
  }

  successorOf(holding: Holding): Holding | undefined {
    return this.#all.slice(this.#all.indexOf(holding) + 1).find(({ path }) => path === holding.path);
  }

  /** The last term of each election. */
  leaders(): Holding[] {
    return [
      ...new Map(this.#all.filter(({ grants }) => grants === "term").map((one) => [one.path, one])).values(),
    ].slice(-HELD_MAX);
  }

  /** How the last lock that a process had gained by a time has ended. */
  lastEndOf(name: string, at: Micros): (RunEvent | undefined)[] {
    const last = this.#all.findLast(({ process, acquired }) => process.name === name && acquired.at <= at);
    return [last?.lost ?? last?.released];
  }
}
