/** Checks mutual exclusion in the critical sections that clients report through the control API. */
import type { Millis } from "../../core/actor.ts";
import type { Stay } from "../account.ts";
import type { CommandHost } from "../control/command-host.ts";
import type { Injector } from "../control/injector.ts";
import { ENTERS } from "../../sim/faults/when.ts";
import { overlapOf } from "../../sim/checkers/mutual-exclusion.ts";

export interface Entry {
  readonly client: string;
  readonly section: string;
  /** The most holders that the section may have, including this one. */
  readonly limit: number;
}
export interface Overlap {
  readonly section: string;
  readonly what: string;
}

type Inside = Entry & Pick<Stay, "sessions"> & { readonly since: Millis };

const STAYS_MAX = 100_000;

export class Sections {
  inside: readonly Inside[] = [];
  entries = 0;
  violation: Overlap | undefined;
  readonly #injector: Injector;
  readonly #commands: ReadonlyMap<string, CommandHost>;
  readonly #grace: Millis;
  readonly #ended: Stay[] = [];

  constructor(injector: Injector, commands: ReadonlyMap<string, CommandHost> = new Map(), grace: Millis = 0) {
    this.#injector = injector;
    this.#commands = commands;
    this.#grace = grace;
  }

  /** In the order of their entries. Those that go on count until now. */
  get stays(): Stay[] {
    return [...this.#ended, ...this.inside.map((one) => this.#stayOf(one))].sort((a, b) => a.at - b.at);
  }

  enter(entry: Entry): Overlap | undefined {
    const { client, section } = entry;
    // The request of a killed process can arrive after its death.
    if (!this.#isAlive(client)) return undefined;
    const sessions = this.#injector.sessions.attached.flatMap((one) => (one.client === client ? one.id : []));
    this.inside = [...this.inside, { ...entry, sessions, since: this.#injector.now }];
    this.entries++;
    this.#injector.holder = client;
    // Checks before fault triggers see the entry, because a pause at this point would hide the overlap.
    const overlap = this.#check(section);
    this.#log(client, `${ENTERS} ${section}`);
    return overlap;
  }

  /** False if the client is not inside. */
  leave(client: string, section: string): boolean {
    const index = this.inside.findIndex((one) => one.client === client && one.section === section);
    if (index < 0) return false;
    if (this.#ended.length < STAYS_MAX) this.#ended.push(this.#stayOf(this.inside[index]!));
    this.inside = this.inside.toSpliced(index, 1);
    this.#log(client, `leaves ${section}`);
    return true;
  }
  leaveAll(client: string): void {
    for (const one of this.inside) if (one.client === client) this.leave(client, one.section);
  }

  /** An overlap can also begin without a request, when the grace after a pause runs out. */
  checkAll(): void {
    for (const section of new Set(this.inside.map((one) => one.section))) this.#check(section);
  }

  #check(section: string): Overlap | undefined {
    const entries = this.inside.filter((one) => one.section === section && this.#isAlive(one.client));
    const holders = entries.map(({ client, since, limit }) => {
      const { paused = false, resumedAt = -Infinity } = this.#commands.get(client) ?? {};
      return {
        name: client,
        kind: limit === 1 ? "" : `limit ${limit}`,
        limit,
        since,
        paused,
        awake: performance.now() - resumedAt,
      };
    });
    const fits = (kinds: readonly string[]): boolean =>
      holders.every(({ kind, limit }) => kinds.length <= limit || !kinds.includes(kind));
    const who = overlapOf(holders, this.#grace, fits);
    const overlap = who === undefined ? undefined : { section, what: `${who} ${JSON.stringify(section)}` };
    this.violation ??= overlap;
    return overlap;
  }

  #stayOf({ client, section, since, sessions }: Inside): Stay {
    const { paused = false, resumedAt = -Infinity } = this.#commands.get(client) ?? {};
    const isExcused = paused || performance.now() - resumedAt <= this.#grace;
    return { client, section, at: since, lasted: this.#injector.now - since, sessions, isExcused };
  }

  #isAlive(client: string): boolean {
    return this.#commands.get(client)?.running ?? true;
  }
  #log(client: string, line: string): void {
    this.#injector.onNote(client, line);
    this.#injector.logged(client, line);
  }
}
