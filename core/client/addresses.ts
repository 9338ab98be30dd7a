/**
 * Which of a name's addresses a client tries next. Resolvers shuffle their answers, so the choice depends on what each
 * address is and when it was last tried, and never on its position.
 */
import type { Address } from "../actor.ts";
import type { Prng } from "../base/prng.ts";

/** One entry of a DNS answer: an address, or the target of an SRV record. */
export interface Candidate {
  /** `host:port`. */
  readonly key: Address;
  readonly priority?: number;
  readonly weight?: number;
}

/** What a client remembers of its attempts, which are numbered from 1. */
export interface Attempts {
  /** The last attempt at each name and address. */
  readonly tried: ReadonlyMap<Address, number>;
  /** The answer for each name, unless its last look-up has failed. */
  readonly answers: ReadonlyMap<Address, readonly Address[]>;
  /** The attempts from this one on have failed since the client was last connected. */
  readonly failedFrom: number;
  /** The name, the SRV target and the address of that connection. */
  readonly reached: readonly Address[];
}

/** RFC 2782 gives a target of weight 0 "a very small chance" beside others. */
const WEIGHT_MIN = 0.001;
const REMEMBERED_MAX = 4096;

/**
 * The distinct entries of `answer`, the next one first. `random` returns a number between 0 and 1. In order of importance:
 *
 * 1. What has not failed since the last connection comes first, and then what failed longest ago.
 * 2. The lower SRV priority.
 * 3. The family of the last connection, because an address of the other one may be the same server.
 * 4. What was tried longest ago, or never.
 * 5. Chance, in proportion to the SRV weights.
 */
function orderCandidates<T extends Candidate>(answer: readonly T[], attempts: Attempts, random: () => number): T[] {
  const distinct = new Map(answer.map((one) => [one.key, one]));
  const sorted = [...distinct.values()].sort((a, b) => (a.key < b.key ? -1 : 1));
  const ranked = shuffleByWeight(sorted, random).map((one) => {
    const { key } = one;
    const ranks = [
      failedAt(attempts, key),
      failedAt(attempts, key, 0),
      one.priority ?? 0,
      Number(changesFamily(attempts.reached, key)),
      attempts.tried.get(key) ?? 0,
    ];
    return { one, ranks };
  });
  ranked.sort((a, b) => a.ranks.map((rank, i) => rank - b.ranks[i]!).find(Boolean) ?? 0);
  return ranked.map(({ one }) => one);
}

/**
 * For a host that alternates between families within an attempt. If several addresses of the last connection's family
 * are next, it gets only those, because an address of the other family may be the server that has failed.
 */
export function withoutAliases<T extends Candidate>(ordered: T[], reached: readonly Address[]): T[] {
  const end = ordered.findIndex(({ key }) => changesFamily(reached, key));
  return end > 1 ? ordered.slice(0, end) : ordered;
}

function changesFamily(reached: readonly Address[], key: Address): boolean {
  return reached.at(-1)?.startsWith("[") === !key.startsWith("[");
}

/** The draw of RFC 2782: each place goes to one of the remaining entries, with a chance in proportion to its weight. */
function shuffleByWeight<T extends Candidate>(entries: readonly T[], random: () => number): T[] {
  const remaining = [...entries];
  const weightOf = ({ weight }: T): number => weight || WEIGHT_MIN;
  return entries.flatMap(() => {
    let point = random() * remaining.reduce((sum, one) => sum + weightOf(one), 0);
    // If rounding leaves a remainder, -1 takes the last entry.
    const index = remaining.findIndex((one) => (point -= weightOf(one)) < 0);
    return remaining.splice(index, 1);
  });
}

/** The oldest failure among the addresses behind `key`, or 0 if one of them has not failed. */
function failedAt(attempts: Attempts, key: Address, depth = 2): number {
  const answer = depth > 0 ? attempts.answers.get(key) : undefined;
  if (answer !== undefined) return Math.min(...answer.map((each) => failedAt(attempts, each, depth - 1)));
  const attempt = attempts.tried.get(key) ?? 0;
  return attempt < attempts.failedFrom ? 0 : attempt;
}

/** The client records here which server it dials, and its host what DNS says of that server. */
export class Addresses implements Attempts {
  readonly tried: Map<Address, number> = new Map();
  readonly answers: Map<Address, readonly Address[]> = new Map();
  failedFrom = 0;
  reached: readonly Address[] = [];
  /** The server of the current attempt, and what it has been resolved to. Each attempt has another array. */
  path: Address[] = [];
  readonly #prng: Prng;
  #count = 0;
  #hasSeveral = false;
  #repeated: readonly Address[] = [];

  constructor(prng: Prng) {
    this.#prng = prng;
  }

  /** The index of the next of `servers`. It is 0, unless names with fewer addresses have to wait for those with more. */
  indexOfNext(servers: readonly Address[]): number {
    const failures = this.#hasSeveral ? servers.map((server) => failedAt(this, server)) : [0];
    return failures.indexOf(Math.min(...failures));
  }

  /** Whether `server` is a name whose last answer leads to the address of the last connection next. */
  leadsBack(server: Address): boolean {
    return this.answers.has(server) && failedAt(this, server) === this.tried.get(this.reached.at(-1)!);
  }

  /** An attempt begins. `isRepeat`: it goes where the previous one went, which was a successful probe. */
  begin(server: Address, isRepeat = false): void {
    this.#repeated = isRepeat ? this.path : [];
    this.path = [server];
    this.#note(server);
  }

  /** Orders the `answer` for the last name of the path, which is not empty. The first entry counts as tried. */
  choose<T extends Candidate>(answer: readonly T[]): T[] {
    const ordered = orderCandidates(answer, this, () => (this.#prng.next() + 0.5) / 2 ** 32);
    const repeated = ordered.findIndex(({ key }) => this.#repeated.includes(key));
    if (repeated > 0) ordered.unshift(...ordered.splice(repeated, 1));
    const keys = ordered.map(({ key }) => key);
    this.#hasSeveral ||= keys.length > 1;
    this.answers.set(this.path.at(-1)!, keys);
    this.path.push(keys[0]!);
    this.#note(keys[0]!);
    return ordered;
  }

  /** The host goes on with another address of the same answer. */
  fallBack(address: Address): void {
    this.path[this.path.length - 1] = address;
    this.#note(address);
  }

  onConnected(): void {
    this.reached = this.path;
    this.failedFrom = ++this.#count;
  }

  onLost(): void {
    this.failedFrom = ++this.#count;
    for (const key of this.reached) this.tried.set(key, this.#count);
  }

  #note(key: Address): void {
    this.#forget(key);
    this.tried.set(key, ++this.#count);
    if (this.tried.size > REMEMBERED_MAX) this.#forget(this.tried.keys().next().value!);
  }

  #forget(key: Address): void {
    this.tried.delete(key);
    this.answers.delete(key);
  }
}
