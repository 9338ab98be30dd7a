// A build farm. Commits wait in a queue. Each agent moves one commit at a time from the queue into a build record,
// claims an unfinished build, gives it a number, and runs it. A build whose agent has died is run again.
//
//   /ci/commits        Queue of commit ids
//   /ci/intake         Mutex, held while a commit moves from the queue to its record
//   /ci/number         Counter of build numbers; gaps are allowed
//   /ci/builds/COMMIT  { state: "pending" | "running" | "done", attempts, number? }
//   /ci/claims/COMMIT  ephemeral, owned by the agent that works on the build
import { Counter, LostError, Mutex, Queue, Sessions } from "vivarium/recipes";
import { always, eventually, sometimes } from "vivarium/testing";

export const BUGS = {
  // A take that ended with the session is made up for in the next session, and removes another commit.
  "take-repeated": /^every commit is built: /,
  // After a lost reply, an agent mistakes its own claim for another agent's, and nobody runs the build.
  "own-claim-ignored": /^every commit is built: /,
  // The write that puts an interrupted build back forgets the number, which users have already seen.
  "requeue-drops-number": /^a build keeps its number: /,
};

const COMMITS = ["c1", "c2", "c3", "c4", "c5"];
const BUILDS = "/ci/builds";
const CLAIMS = "/ci/claims";
const BUILD_TIME = 700;
const POLL = 200;
const TEXT = { encoding: "utf8" };

/** Errors after which an agent reads the state again and carries on. */
const isTransient = (error) =>
  error instanceof LostError || ["CONNECTIONLOSS", "SESSIONEXPIRED", "BADVERSION"].includes(error.code);

/** A rejection handler that turns one error code into undefined. */
const ignore = (code) => (error) => (error.code === code ? undefined : Promise.reject(error));

class Agent {
  /** Whether a recorded commit may still be in the queue. */
  #owesTake = false;

  constructor({ connect, sleep, log }, bug) {
    this.sessions = new Sessions((carried) => connect({ sessionTimeout: 2000, ...carried }), { onError() {} });
    this.sleep = sleep;
    this.log = log;
    this.bug = bug;
  }

  async run() {
    for (;;) {
      try {
        const zk = await this.sessions.current();
        await this.intake(zk);
        if (await this.buildOne(zk)) continue;
      } catch (error) {
        if (!isTransient(error)) throw error;
      }
      await this.sleep(POLL);
    }
  }

  /** Records the oldest commit, and only then removes it from the queue. Recording it twice is harmless. */
  async intake(zk) {
    const queue = new Queue(zk, "/ci/commits");
    if ((await queue.peek()) === undefined) return;
    await new Mutex(zk, "/ci/intake").run(async (lock) => {
      if (this.bug === "take-repeated" && this.#owesTake) await this.dropOldest(queue);
      const commit = await queue.peek(TEXT);
      if (commit === undefined) return;
      await zk
        .transaction()
        .check(lock.path)
        .create(`${BUILDS}/${commit}`, JSON.stringify({ state: "pending", attempts: 0 }))
        .commit()
        .catch(ignore("NODEEXISTS"));
      await this.dropOldest(queue);
    });
  }

  /** The queue shares the lock's session, so this cannot take effect under another holder. */
  async dropOldest(queue) {
    this.#owesTake = true;
    await queue.tryTake();
    this.#owesTake = false;
  }

  /** Runs the first unfinished build that this agent can claim. Returns whether there was one. */
  async buildOne(zk) {
    for (const commit of (await zk.getChildren(BUILDS)).sort()) {
      if ((await this.read(zk, commit)).build.state === "done") continue;
      if (!(await this.claim(zk, commit))) continue;
      await this.build(zk, commit);
      return true;
    }
    return false;
  }

  async read(zk, commit) {
    const { data, stat } = await zk.getData(`${BUILDS}/${commit}`, TEXT);
    return { build: JSON.parse(data), version: stat.version };
  }

  /** Whether this session has the claim, perhaps from an earlier create whose reply was lost. */
  async claim(zk, commit) {
    const path = `${CLAIMS}/${commit}`;
    const existing = await zk.exists(path);
    if (existing) return this.bug !== "own-claim-ignored" && existing.ephemeralOwner === zk.session?.id;
    return (await zk.create(path, null, { mode: "ephemeral" }).catch(ignore("NODEEXISTS"))) !== undefined;
  }

  /** Takes a claimed build to its end. Each write names a version, so a late one fails. */
  async build(zk, commit) {
    const path = `${BUILDS}/${commit}`;
    const claim = `${CLAIMS}/${commit}`;
    let { build, version } = await this.read(zk, commit);
    const save = async (next) => {
      ({ version } = await zk.setData(path, JSON.stringify(next), { version }));
      build = next;
    };

    if (build.state === "done") {
      await zk.delete(claim).catch(ignore("NONODE"));
      return;
    }

    // Recovery: the build was interrupted, so show it as pending again, and count the attempt.
    if (build.state === "running") {
      const kept = this.bug === "requeue-drops-number" ? {} : build;
      await save({ ...kept, state: "pending", attempts: build.attempts + 1 });
    }

    const number = build.number ?? (await new Counter(zk, "/ci/number").add(1));
    await save({ ...build, state: "running", number });
    this.log(`builds ${commit} as #${number}`);
    await this.sleep(BUILD_TIME);

    await zk
      .transaction()
      .setData(path, JSON.stringify({ ...build, state: "done" }), { version })
      .delete(claim)
      .commit();
  }
}

/** Creates the farm's nodes, and queues the commits. */
async function prepare(world) {
  const zk = await world.connect();
  for (const path of ["/ci", BUILDS, CLAIMS]) await zk.create(path);
  const queue = new Queue(zk, "/ci/commits");
  for (const commit of COMMITS) await queue.offer(commit);
  await zk.close();
}

function declareProperties(world) {
  /** The committed builds, as pairs of commit and record. */
  const builds = () =>
    [...world.tree(BUILDS)]
      .filter(([path]) => path !== BUILDS)
      .map(([path, { data }]) => [path.slice(BUILDS.length + 1), JSON.parse(data)]);

  const firstNumbers = new Map();
  always(world, "a build keeps its number", () =>
    builds().every(([commit, { number }]) => {
      if (number !== undefined && !firstNumbers.has(commit)) firstNumbers.set(commit, number);
      return firstNumbers.get(commit) === number;
    }),
  );

  always(world, "no two builds share a number", () => new Set(firstNumbers.values()).size === firstNumbers.size);

  const finished = new Set();
  always(world, "a finished build stays finished", () =>
    builds().every(([commit, { state }]) => {
      if (state === "done") finished.add(commit);
      return state === "done" || !finished.has(commit);
    }),
  );

  eventually(world, "every commit is built", () => COMMITS.every((commit) => finished.has(commit)), { within: 20_000 });

  sometimes(world, "two builds run at once", () => builds().filter(([, { state }]) => state === "running").length > 1);
}

/** The body for `simulate`, with one of BUGS or without a bug. */
export function service(bug) {
  return async (world) => {
    await prepare(world);
    declareProperties(world);
    const main = (environment) => new Agent(environment, bug).run();
    for (const name of ["ann", "bob"]) world.process(name, main, { daemon: true, restartAfter: 100 });
  };
}
