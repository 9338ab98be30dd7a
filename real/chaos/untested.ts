/** Reads the accounts of a campaign's runs, and says which bugs they could not have found. */
import type { Millis } from "../../core/actor.ts";
import type { SectionAccount } from "../account.ts";
import type { Outcome } from "./run.ts";
import type { Settings } from "./schedule.ts";

/** In session timeouts: time for an expiry, and for the next holder to enter. */
const LONG_ENOUGH = 1.4;
const SECTIONS_NAMED = 3;

interface Section {
  readonly name: string;
  readonly outcomes: Set<SectionAccount["outcome"]>;
  /** Of the stays that no fault has disturbed. */
  longest: Millis;
}

export class Untested {
  readonly #settings: Settings;
  /** Names that differ only in their numbers belong to the same code. */
  readonly #sections = new Map<string, Section>();
  #wasKilled = false;
  #wasBackInTime = false;
  #wasDownAtStart = false;

  constructor(settings: Settings) {
    this.#settings = settings;
  }

  add({ account, faults, outputs, sessions }: Outcome): void {
    for (const { section: name, outcome, lasted } of account.sections) {
      const key = name.replaceAll(/\d+/g, "*");
      const section = this.#sections.get(key) ?? { name, outcomes: new Set(), longest: 0 };
      this.#sections.set(key, section);
      section.outcomes.add(outcome);
      if (outcome === "undisturbed") section.longest = Math.max(section.longest, lasted);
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
    const all = [...this.#sections.values()];
    const stale = all.filter(({ outcomes }) => outcomes.has("outlived its session"));
    const short = all.filter((one) => !stale.includes(one) && one.longest < LONG_ENOUGH * sessionTimeout);
    const spared = all.filter((one) => !stale.includes(one) && !short.includes(one) && !one.outcomes.has("cut off"));
    const untested = (some: readonly Section[]): string =>
      `no holder of ${namesOf(some)} outlived its session, so a holder that ignores an expiry would pass too.`;
    if (stale.length > 0)
      yield `a holder stayed in ${namesOf(stale)} after its session had expired, and passed only because too few others entered meanwhile. Let more clients wait for the lock, and keep a holder inside for at least ${2 * sessionTimeout} ms.`;
    const longest = short.reduce((most, one) => Math.max(most, one.longest), 0);
    if (short.length > 0)
      yield `${untested(short)}${longest > 0 ? ` Without a fault, a holder stayed for at most ${longest} ms.` : ""} Let the work in the section take ${2 * sessionTimeout} ms in this test.`;
    if (this.#wasKilled && !this.#wasBackInTime)
      yield "no killed command connected again before its old session had expired. Raise --session-timeout above the time that it needs to start.";
    if (spared.length > 0) yield `${untested(spared)} ${toTry("expire,partition")}`;
  }

  /** Unlike a warning, a note is to be expected with the default options. */
  *notes(): Iterable<string> {
    if (this.#sections.size === 0 && this.#settings.clients > 1)
      yield "mutual exclusion was not checked. If the command takes a lock, report that with /enter and /leave: see docs/chaos.md.";
    if (!this.#wasKilled) yield `no command was killed and restarted while its session lived on. ${toTry("crash")}`;
    if (!this.#wasDownAtStart) yield `the servers were never down when the command started. ${toTry("down-at-start")}`;
  }
}

function toTry(faults: string): string {
  return `To test that, run another campaign with --faults ${faults}.`;
}

function namesOf(sections: readonly Section[]): string {
  const names = sections.slice(0, SECTIONS_NAMED).map(({ name }) => JSON.stringify(name));
  return `${names.join(", ")}${sections.length > names.length ? ` or ${sections.length - names.length} more sections` : ""}`;
}
