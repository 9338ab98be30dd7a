/** Reads the accounts of a campaign's runs, and says which bugs they could not have found. */
import type { Millis } from "../../core/actor.ts";
import { cite } from "../../core/base/manual.ts";
import { lagsReaders } from "../control/records.ts";
import type { Category } from "./faults.ts";
import { LAGGING, lackFor, STRANDED } from "./faults.ts";
import { withWildcards } from "./points.ts";
import type { Outcome } from "./run.ts";
import type { Settings } from "./schedule.ts";

/** In session timeouts: time for an expiry, and for the next holder to enter. */
const LONG_ENOUGH = 1.4;
const SECTIONS_NAMED = 3;

/** Stays differ in length, so a stay under a fault is compared with the one that has its place in other runs. */
interface Section {
  readonly name: string;
  /** By place: the longest stay that no fault has disturbed. */
  readonly lengths: Map<number, Millis>;
  /** The places at which a holder was cut off. */
  readonly cutOff: Set<number>;
  wasOutlived: boolean;
}
type Finding = "stale" | "tested" | "short" | "spared" | "unknown";

export class Untested {
  readonly #settings: Settings;
  readonly #placed: readonly Category[];
  /** Names that differ only in their numbers belong to the same code. */
  readonly #sections = new Map<string, Section>();
  #wasKilled = false;
  #wasBackInTime = false;
  #wasDownAtStart = false;
  #wasSpread = false;
  #hasLagged = false;
  #wasStranded = false;

  constructor(settings: Settings, placed: readonly Category[] = []) {
    this.#placed = placed;
    this.#settings = settings;
  }

  add({ account, faults, outputs, sessions, wasSpread }: Outcome): void {
    this.#wasSpread ||= wasSpread;
    this.#hasLagged ||= account.faults.some(
      ({ index, struckAt }) => struckAt !== undefined && lagsReaders(faults[index]!.fault),
    );
    this.#wasStranded ||= account.faults.some(
      ({ index, struckAt }) => struckAt !== undefined && faults[index]!.fault.kind === "strand",
    );
    const places = new Map<string, number>();
    for (const { section: name, outcome, lasted } of account.sections) {
      const key = withWildcards(name);
      const section: Section = this.#sections.get(key) ?? {
        name,
        lengths: new Map(),
        cutOff: new Set(),
        wasOutlived: false,
      };
      const place = places.get(key) ?? 0;
      this.#sections.set(key, section);
      places.set(key, place + 1);
      section.wasOutlived ||= outcome === "outlived its session";
      if (outcome === "cut off") section.cutOff.add(place);
      if (outcome === "undisturbed") section.lengths.set(place, Math.max(lasted, section.lengths.get(place) ?? 0));
    }
    const crashes = account.faults.filter(({ index }) => faults[index]!.fault.kind === "crash");
    const opened = Array.from(sessions.values(), ({ client, heard }) => ({ client, at: heard[0]! }));
    for (const { index, affected, struckAt } of crashes) {
      const client = affected.find((host) => outputs.has(host));
      if (client === undefined) continue;
      const expiredAt = account.incidents.find(({ cause }) => cause === index)?.at ?? Infinity;
      this.#wasKilled = true;
      this.#wasBackInTime ||= opened.some((one) => one.client === client && one.at > struckAt! && one.at < expiredAt);
    }
    const firstSessionAt = opened[0]?.at ?? Infinity;
    const early = crashes.flatMap(({ struckAt = Infinity, affected }) => (struckAt < firstSessionAt ? affected : []));
    this.#wasDownAtStart ||= 2 * new Set(early.filter((host) => !outputs.has(host))).size > this.#settings.servers;
  }

  *warnings(): Iterable<string> {
    const { sessionTimeout } = this.#settings;
    const [stale, short, spared] = [this.#with("stale"), this.#with("short"), this.#with("spared")];
    const untested = (some: readonly Section[]): string =>
      `no holder of ${namesOf(some)} outlived its session, so a holder that ignores an expiry would pass too.`;
    if (stale.length > 0)
      yield `a holder stayed in ${namesOf(stale)} after its session had expired, and passed only because too few others entered meanwhile. Let more clients wait for the lock, and keep a holder inside for at least ${2 * sessionTimeout} ms.`;
    if (short.length > 0)
      yield `${untested(short)} Without a fault, a holder left after ${lengthOf(short[0]!)} ms. In this test, let each holder work for ${2 * sessionTimeout} ms.`;
    if (this.#wasKilled && !this.#wasBackInTime)
      yield "no killed command connected again before its old session had expired. Raise --session-timeout above the time that it needs to start.";
    if (spared.length > 0) yield `${untested(spared)} ${this.#toTry("expire", "partition")}`;
  }

  /** Unlike a warning, a note is to be expected with the default options. */
  *notes(): Iterable<string> {
    if (this.#sections.size === 0 && this.#settings.clients > 1)
      yield `mutual exclusion was not checked. If the command takes a lock, report that with /enter and /leave: see ${cite("chaosExclusion")}.`;
    const unknown = this.#with("unknown");
    if (unknown.length > 0)
      yield `no holder of ${namesOf(unknown)} outlived its session. That shows its handling of an expiry only if its work would have taken ${2 * this.#settings.sessionTimeout} ms.`;
    if (!this.#hasLagged && this.#wasSpread)
      yield `clients used different servers, but no reader's server lagged, so a read that lacks a sync would pass too. ${this.#toTry(LAGGING)}`;
    else if (!this.#hasLagged && this.#placed.includes(LAGGING))
      yield "no reader's server lagged. That needs a writer and a reader with sessions on different servers at the same time, and no run had them.";
    if (this.#settings.target === "apache" && !this.#wasStranded) {
      const lack = lackFor(STRANDED, this.#settings);
      const advice = lack === undefined ? this.#toTry(STRANDED) : `That needs ${lack}.`;
      yield `no client's follower was cut off from the other servers, so a holder that stops only on a disconnect would pass too. ${advice}`;
    }
    if (!this.#wasKilled)
      yield `no command was killed and restarted while its session lived on. ${this.#toTry("crash")}`;
    if (!this.#wasDownAtStart)
      yield `the servers were never down when the command started. ${this.#toTry("down-at-start")}`;
  }

  #with(finding: Finding): Section[] {
    return [...this.#sections.values()].filter((one) => this.#findingOf(one) === finding);
  }

  #findingOf(section: Section): Finding {
    const length = lengthOf(section);
    if (section.wasOutlived) return "stale";
    if (length !== undefined && length < LONG_ENOUGH * this.#settings.sessionTimeout) return "short";
    return section.cutOff.size === 0 ? "spared" : length === undefined ? "unknown" : "tested";
  }

  #toTry(...faults: readonly Category[]): string {
    const isPlaced = faults.some((one) => this.#placed.includes(one));
    return `To test that, ${isPlaced ? "raise --runs" : `run another campaign with --faults ${faults.join()}`}.`;
  }
}

/** The longest undisturbed stay, among the places at which a holder was cut off if there are any. */
function lengthOf({ lengths, cutOff }: Section): Millis | undefined {
  const known = [...lengths].flatMap(([place, length]) => (cutOff.size === 0 || cutOff.has(place) ? length : []));
  return known.length === 0 ? undefined : known.reduce((a, b) => Math.max(a, b));
}

function namesOf(sections: readonly Section[]): string {
  const names = sections.slice(0, SECTIONS_NAMED).map(({ name }) => JSON.stringify(name));
  return `${names.join(", ")}${sections.length > names.length ? ` or ${sections.length - names.length} more sections` : ""}`;
}
