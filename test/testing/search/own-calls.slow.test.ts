/** Each call of the user's own code gets its basic faults, however many calls its recipes make. */
import { expect, test, vi } from "vitest";
import { Counter, GroupMember, LeaderLatch, Mutex, Queue, Sessions, TreeCache } from "../../../recipes/index.ts";
import { eventually, never, simulate } from "../../../testing/index.ts";
import { sample } from "../../support/size.ts";
import { failureOf, messageOf, muteConsole, ONCE } from "../failure.ts";
import { DAEMON, ignore, JOB, prepare, retry } from "../reported-bugs.ts";

muteConsole("warn", "log");

const SEEDS = [1, 1001, 2001, 3001, 4001];
const BASIC = ["lost-reply", "lost-request", "crash", "expire"];
const faultsOf = ({ ownCalls }, call) => Object.keys(ownCalls.find((one) => one.call === call).faults);

/** Its process restarts after any error. */
const job = (work) => (world) => {
  const main = async ({ connect }) => {
    const zk = await connect();
    await work(zk);
    await zk.close();
  };
  world.process("ann", main, JOB);
};
const underLock = job((zk) =>
  new Mutex(zk, "/lock").run(async (lock) => {
    await zk.exists("/config");
    await zk.transaction().check(lock.path).setData("/", "x").commit();
    await new Counter(zk, "/count").add();
  }),
);

test("a pass lists each own call with its faults, and none of a lock's calls", async () => {
  const summary = await simulate({ servers: 1 }, underLock);
  expect(faultsOf(summary, "exists /config")).toContain("lost-reply");
  expect(faultsOf(summary, "multi (setData /)")).toEqual(expect.arrayContaining(BASIC));
  expect(summary.ownCalls.filter(({ call }) => call.includes("/count")).length).toBeGreaterThan(1);
  expect(summary.ownCalls.filter(({ call, untried }) => call.includes("/lock") || untried.length > 0)).toEqual([]);
  expect(summary.warnings.join()).not.toContain("No run lost");
});

test("Queue.take is an own call", async () => {
  const body = job(async (zk) => {
    const queue = new Queue(zk, "/queue");
    await queue.offer("a");
    await queue.take();
  });
  const { ownCalls } = await simulate({ servers: 1, faults: ["lost-reply"] }, body);
  const taken = ownCalls.find(({ call }) => /delete \/queue\//.test(call));
  expect(Object.keys(taken.faults)).toEqual(expect.arrayContaining(["lost-reply", "lost-request"]));
});

const WORDS = "alpha bravo charlie delta echo foxtrot golf hotel".split(" ");
const writesWords = (words) =>
  job(async (zk) => {
    for (const word of words) await zk.create(`/${word}`).catch(ignore("NODEEXISTS"));
  });
const CUTS = { servers: 1, faults: ["cut"] };
/** Each write loses its reply and its request. */
const ADDED = 2 * WORDS.length;

test.each([
  ["by default", {}, undefined, 100 + ADDED],
  ["with runs: 200", { runs: 200 }, undefined, 200 + ADDED],
  ["with VIVARIUM_RUNS", { runs: 20 }, "100", 100 + ADDED],
  ["with runFor", { runs: 100, runFor: 600_000 }, undefined, 100 + ADDED],
  ["not with fewer runs", { runs: 99 }, undefined, 99],
])("runs are added %s", async (_, options, variable, runs) => {
  vi.stubEnv("VIVARIUM_RUNS", variable);
  expect(await simulate({ ...CUTS, ...options }, writesWords(WORDS))).toMatchObject({ runs });
});

test("shards divide the added runs", async () => {
  const runs = [];
  for (const shard of ["1/3", "2/3", "3/3"]) {
    vi.stubEnv("VIVARIUM_SHARD", shard);
    const summary = await simulate(CUTS, writesWords(WORDS));
    expect(summary.warnings.join()).not.toContain("No run lost");
    runs.push(summary.runs);
  }
  expect(runs[0] + runs[1] + runs[2]).toBe(100 + ADDED);
});

test("names that come from data add only a few runs", async () => {
  const words = WORDS.flatMap((first) => WORDS.map((second) => `${first}-${second}`));
  const { runs, ownCalls } = await simulate(CUTS, writesWords(words));
  expect(runs).toBeLessThan(130);
  expect(ownCalls.at(-1)).toMatchObject({ call: "create of other nodes", untried: [] });
});

test("with few runs, a note names the writes that never lost a reply", async () => {
  const { warnings, ownCalls } = await simulate({ ...CUTS, runs: 10 }, writesWords(WORDS));
  const unlost = ownCalls.filter(({ untried }) => untried.includes("lost-reply"));
  expect(warnings).toEqual([expect.stringContaining(`No run lost the reply to "${unlost[0].call}", `)]);
});

/** Nine fenced writes. `billsOnce` has a fixed name for the bill. */
const fencedSteps = (billsOnce) => async (world) => {
  await prepare(world, Object.fromEntries([...WORDS, "bills"].map((name) => [`/${name}`, ""])));
  never(world, "billed twice", () => {
    const terms = [...world.tree("/bills").values()].map(({ data }) => data).filter(Boolean);
    return new Set(terms).size < terms.length;
  });
  const work = (zk) =>
    new Mutex(zk, "/lock").run(async ({ path, token }) => {
      const fenced = (write) => retry(() => write(zk.transaction().check(path)).commit());
      for (const word of WORDS) {
        await fenced((txn) => txn.setData(`/${word}`, "done"));
        if (word !== "bravo") continue;
        const mode = billsOnce ? "persistent" : "persistent_sequential";
        await fenced((txn) => txn.create(`/bills/${token}-`, String(token), { mode })).catch(ignore("NODEEXISTS"));
      }
    });
  job(work)(world);
};

test("fenced writes are told apart by what they write", async () => {
  for (const seed of sample(SEEDS, 2))
    expect(await messageOf(simulate({ seed, shrinkFor: 0 }, fencedSteps(false)))).toMatch(/^billed twice/);
  await simulate({ servers: 1 }, fencedSteps(true));
});

test.each(["reply to multi (create /bills/*-)", "reply to multi check /lock/_c_*-lock-*"])(
  'a trigger may name the transaction as "%s"',
  async (passes) => {
    const when = { process: "ann", nth: passes.includes("check") ? 3 : 1, passes };
    const faults = [{ when, fault: { kind: "cut", from: "ann", to: "server1", how: "reset" } }];
    expect(await messageOf(simulate({ ...ONCE, servers: 1, faults }, fencedSteps(false)))).toMatch(/^billed twice/);
  },
);

/** Three instances on several recipes. Only the leader writes, and an error ends its loop. */
async function publishesMembers(world) {
  await prepare(world, { "/plan": "", "/size": "1" });
  const instance =
    (id) =>
    ({ connect, sleep }) => {
      const onError = () => {};
      const sessions = new Sessions((carried) => connect({ retry: true, ...carried }), { onError });
      const size = new TreeCache(sessions, "/size", { onError });
      const recipes = [
        new GroupMember(sessions, "/members", id, "", { onError }),
        new TreeCache(sessions, "/plan", { onError }),
      ];
      const onElected = async (term) => {
        const zk = await sessions.current();
        await Promise.all([size, ...recipes].map((one) => one.ready()));
        for (let stored; term.held; await sleep(100)) {
          const plan = String(size.get("/size").data);
          if (plan !== stored)
            await zk
              .transaction()
              .check(term.path)
              .setData("/plan", (stored = plan))
              .commit();
        }
      };
      void new LeaderLatch(sessions, "/leader", { id, onError, onElected });
    };
  for (const id of ["ann", "bob", "cat"]) world.process(id, instance(id), DAEMON);
  const admin = async ({ connect, sleep }) => {
    const zk = await connect();
    await sleep(1000);
    await zk.setData("/size", "2");
    await zk.close();
  };
  world.process("admin", admin, JOB);
  eventually(world, "it is planned", () => world.tree().get("/plan").data === "2");
}

test("recipes do not crowd out the one write of a service", async () => {
  for (const seed of sample(SEEDS, 2))
    expect(await messageOf(simulate({ seed, shrinkFor: 0 }, publishesMembers))).toMatch(/^it is planned/);
});

/** A start that finds the mark of an unfinished one refunds it, and repeats that blindly. */
async function refundsAfterCrash(world) {
  await prepare(world, { "/refunds": "" });
  const refunds = () => [...world.tree("/refunds").values()].map(({ data }) => data).filter(Boolean);
  never(world, "refunded twice", () => new Set(refunds()).size < refunds().length);
  const work = async (zk) => {
    for (const word of WORDS) await new Mutex(zk, `/${word}`).run(() => {});
    const mark = await retry(() => zk.exists("/mark"));
    const mode = "persistent_sequential";
    if (mark) await retry(() => zk.create("/refunds/r-", String(zk.session.id), { mode }));
    await retry(() => zk.create("/mark")).catch(ignore("NODEEXISTS"));
    await retry(() => zk.delete("/mark")).catch(ignore("NONODE"));
  };
  job(work)(world);
}

test("a write that only a recovery makes loses its reply too", async () => {
  for (const seed of sample(SEEDS, 2)) {
    const { violation } = await failureOf(simulate({ seed, shrinkFor: 0 }, refundsAfterCrash));
    expect(violation.property).toBe("refunded twice");
  }
});

/** The leader reads a counter, and stores the next number without a version. */
const numbers = (isFenced) => async (world) => {
  await prepare(world, { "/number": "0" });
  let highest = 0;
  never(world, "the number goes back", () => {
    const number = Number(world.tree().get("/number").data);
    return number < (highest = Math.max(highest, number));
  });
  const main = ({ connect, sleep }) => {
    const sessions = new Sessions((carried) => connect(carried), { onError() {} });
    const store = async (term, number) => {
      const txn = (await sessions.current()).transaction();
      return (isFenced ? txn.check(term.path) : txn).setData("/number", String(number)).commit();
    };
    const onElected = async (term) => {
      for (; term.held; await sleep(200)) {
        const { data } = await (await sessions.current()).getData("/number", { encoding: "utf8" });
        while (!(await retry(() => store(term, Number(data) + 1)).catch(ignore("SESSIONEXPIRED"))));
      }
    };
    void new LeaderLatch(sessions, "/leader", { onElected: (term) => onElected(term).catch(() => process.exit(1)) });
  };
  for (const name of ["ann", "bob"]) world.process(name, main, DAEMON);
};

test("a process that may hold a lock is paused before each of its writes", async () => {
  const options = { servers: 1, faults: ["pause"], shrinkFor: 0 };
  for (const seed of sample(SEEDS, 2))
    expect(await messageOf(simulate({ ...options, seed }, numbers(false)))).toMatch(/^the number goes back/);
  await simulate(options, numbers(true));
});
