/** Members of one partitioner as simulated processes, with the properties that every test of it checks. */
import { Partitioner, Sessions } from "../../recipes/index.ts";
import { always } from "../../testing/index.ts";

export const PATH = "/shards";
export const SESSION = 2000;
export const itemsOf = (count) => Array.from({ length: count }, (_, index) => `item-${index}`);
export const aborted = (signal) =>
  new Promise((resolve) => (signal.aborted ? resolve() : signal.addEventListener("abort", resolve, { once: true })));

/** The items' names in the members' nodes. */
export const sharesIn = (world, path = PATH) =>
  [...world.tree(`${path}/members`)]
    .filter(([each]) => each.includes("-member-"))
    .map(([, { data }]) => (data ? data.split("\n") : []));

/** Whether each item is in one share, and the shares differ by at most one. */
export function isBalanced(shares, items) {
  const sizes = shares.map(({ length }) => length);
  const isComplete = JSON.stringify(shares.flat().sort()) === JSON.stringify(items.toSorted());
  return isComplete && Math.max(...sizes) - Math.min(...sizes) <= 1;
}

export function plansAreDisjoint(world, path = PATH) {
  always(world, "no item is in two shares", () => {
    const all = sharesIn(world, path).flat();
    return new Set(all).size === all.length;
  });
}

export class Team {
  /** By name: `partitioner`, `sessions`, `process`, and `run(f)`, which calls `f` in that process. */
  members = new Map();
  /** Each call of `work`: `{ member, item, claim }`. */
  starts = [];
  errors = [];
  #working = new Map();
  #tokens = new Map();

  constructor(world, items, { sessionTimeout = SESSION } = {}) {
    Object.assign(this, { world, items, sessionTimeout });
  }

  /** `work` lasts until its signal aborts, unless `options` has another. */
  async join(name, { items = this.items, work = (_, { signal }) => aborted(signal), client, ...options } = {}) {
    const member = {};
    const onError = (error) => error.code === "CONNECTIONLOSS" || this.errors.push(error);
    const main = async ({ connect }) => {
      const open = (carried) => connect({ sessionTimeout: this.sessionTimeout, ...client, ...carried });
      member.sessions = new Sessions(open, { onError });
      const checked = (item, claim) => this.#check(name, item, claim, work);
      member.partitioner = new Partitioner(member.sessions, PATH, items, checked, { onError, ...options });
      for (;;) await new Promise((resolve) => (member.run = resolve)).then((f) => void f(member));
    };
    member.process = this.world.process(name, main, { daemon: true });
    this.members.set(name, member);
    await this.world.until(() => member.run !== undefined);
    return member;
  }

  /** Resolves with the result of `f`, which runs in the member's process. */
  in(name, f) {
    return new Promise((resolve) => this.members.get(name).run((member) => resolve((async () => f(member))())));
  }

  async leave(name) {
    await this.in(name, ({ partitioner }) => partitioner.close());
    this.members.delete(name);
  }

  crash(name) {
    this.members.get(name).process.crash();
    this.members.delete(name);
    for (const [item, task] of this.#working) if (task.member === name) this.#working.delete(item);
  }

  get owned() {
    return [...this.members.values()].map(({ partitioner }) => partitioner.owned);
  }

  /** Polls, because the check is too slow to follow every step of a large team. */
  async settled(items = this.items, within = 10 * this.sessionTimeout) {
    for (const end = this.world.now + within; !isBalanced(this.owned, items); await this.world.sleep(20)) {
      if (this.world.now > end) throw new Error(`not balanced: ${this.owned.map(({ length }) => length).join()}`);
    }
  }

  /** The calls of `work` that `change` causes. */
  async movesOf(change) {
    const before = this.starts.length;
    await change();
    await this.settled();
    await this.world.sleep(100);
    return this.starts.slice(before);
  }

  async #check(member, item, claim, work) {
    const earlier = this.#working.get(item);
    // Another member's task may outlast its lock, once it has been told so.
    if (earlier && (earlier.member === member || earlier.claim.signal.reason?.name !== "LostError"))
      this.world.reportViolation("one task for each item", `${earlier.member} and ${member} work on ${item}`);
    if (claim.token <= this.#tokens.get(item)) this.world.reportViolation("tokens rise", item);
    const task = { member, item, claim };
    this.#tokens.set(item, claim.token);
    this.#working.set(item, task);
    this.starts.push(task);
    try {
      return await work(item, claim);
    } finally {
      if (this.#working.get(item) === task) this.#working.delete(item);
    }
  }
}
