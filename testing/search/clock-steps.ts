/**
 * Plans backward steps of the wall clock for the processes whose own code reads it. Each repeats a run without faults, and
 * sets the clock back so that one reading gives exactly the time of an earlier one. A step of random size rarely does.
 */
import type { Millis } from "../../core/actor.ts";
import type { Prng } from "../../core/base/prng.ts";
import { DefaultMap } from "../../sim/base/default-map.ts";
import type { ScheduledFault } from "../../sim/faults/table.ts";
import { callers, isOwnFile, isUserSite } from "../platform/platform.ts";

/** For each process. Finding the caller of a reading is slow. */
const LOOKUPS_MAX = 300;
const FRAMES = 12;
/** The frames between a reader and this file. */
const KIT_FILE = /[/\\](testing[/\\](runtime|run|search)[/\\][\w-]+|tripwires)\.[jt]s:/;

export class ClockSteps {
  readonly seed: number;
  /** By process, the world's times at which its own code has read the clock. */
  readonly #readers = new DefaultMap<string, { readonly times: Millis[]; lookups: number }>(() => ({
    times: [],
    lookups: 0,
  }));

  /** `seed`: that of the run which reports its readings. */
  constructor(seed: number) {
    this.seed = seed;
  }

  /** Call it from within the reading. */
  noteReading(process: string, at: Millis): void {
    const reader = this.#readers.of(process);
    if (reader.times.at(-1) !== at && reader.lookups++ < LOOKUPS_MAX && isReadByUser()) reader.times.push(at);
  }

  /** The processes take turns by `nth`. Undefined if none has read its clock at two times. */
  draw(prng: Prng, nth: number): ScheduledFault | undefined {
    const readers = [...this.#readers].filter(([, { times }]) => times.length > 1);
    if (readers.length === 0) return undefined;
    const [host, { times }] = readers[nth % readers.length]!;
    // Most code copes with the same time twice in a row, so the step goes back over two readings or more if it can.
    const later = times.length === 2 ? 1 : 2 + prng.below(times.length - 2);
    const earlier = prng.below(Math.max(1, later - 1));
    return {
      when: { at: times[later - 1]! + 1 },
      fault: { kind: "stepWall", host, by: times[earlier]! - times[later]! },
    };
  }
}

/** The application reads the clock, or calls a library that does. Node, the client and the recipes do not count. */
function isReadByUser(): boolean {
  const sites = callers(FRAMES).filter((site) => !(isOwnFile(site) && KIT_FILE.test(site)));
  return isUserSite(sites[0]) && sites.some((site) => isUserSite(site) && !site.includes("node_modules"));
}
