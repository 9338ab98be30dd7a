/** The bodies of tests, each with its outcome: "passes", "fails", or a part of its only warning. */
export const AMBIGUOUS = "made assertions and then returned undefined";
/** `strict` fails only a condition whose own braces lack a return. */
const NO_RETURN = "^fails for a warning: .* has no return|^The condition .* only ever returned undefined";
const DROPPED = "failed without failing the run";

/** Ann creates /jobs and /jobs/a, and then calls `work` in her first start. */
export const programOf = (body) => `function program({ always, never, eventually, expect, assert, vi }, world) {
  const jobs = () => [...world.tree("/jobs").values()];
  function checkedTree() { expect(jobs().length).toBeLessThan(10); return world.tree("/jobs"); }
  async function checkCount(count) { await world.sleep(1); expect(jobs().length).toBe(count); }
  function checkJob(job) { expect(job.data).toBe("ok"); }
  function lose(zk) { world.loseReply("ann"); return zk.create("/lost"); }
  let work;
  world.process("ann", async ({ connect, run }) => {
    if (run > 1) return;
    const zk = await connect();
    for (const path of ["/jobs", "/jobs/a"]) await zk.create(path, "ok");
    await work?.(zk);
    await zk.close();
  }, { restartAfter: 1 });
  ${body};
}`;

const always = (condition) => `always(world, "p", ${condition})`;
const never = (condition) => `never(world, "p", ${condition})`;
const eventually = (condition) => `eventually(world, "p", ${condition}, 100)`;
const failsFor = (warning) => `^fails for a warning: .*${warning}`;
const work = (code) => `work = async (zk) => { ${code}; }`;

/** A condition that asserts and then finds no node. Its spelling decides between a failure and the warning. */
export const MISSING_NODE = [
  [eventually(`() => { return checkedTree().get("/jobs/done"); }`), "fails"],
  [eventually(`() => checkedTree().get("/jobs/done")`), AMBIGUOUS],
  [
    eventually(`() => { const job = checkedTree().get("/jobs/done"); return job && expect(job.data).toBe("ok"); }`),
    AMBIGUOUS,
  ],
];

/** With fewer runs than the test asks for, a condition may not have come to its assertion. */
export const SHORTENED = [
  [always(`() => { for (const job of jobs().slice(5)) expect(job.data).toBe("ok"); }`), "checked nothing"],
  [always(`() => { for (const job of jobs().slice(5)) checkJob(job); }`), "checked nothing"],
  [always(`() => jobs().slice(5).forEach(checkJob)`), "checked nothing"],
  [
    `const checks = new (class { all() { for (const job of jobs().slice(5)) this.one(job); } one(job) { checkJob(job); } })();
    ${always(`() => checks.all()`)}`,
    "checked nothing",
  ],
  [always(`() => { jobs(); }`), "fails"],
  [always(`() => { if (jobs().length < 2) return true; }`), "fails"],
  [always(`() => world.tree().get("/jobs")`), "fails"],
];

export const PROGRAMS = [
  ...MISSING_NODE,
  [always(`() => jobs().length < 3`), "passes"],
  [always(`() => jobs().length < 2`), "fails"],
  [always(`() => expect(jobs().length).toBeLessThan(3)`), "passes"],
  [always(`() => { expect(jobs().filter((job) => { return job.data !== "ok"; })).toEqual([]); }`), "passes"],
  [always(`() => { expect(jobs().filter((job) => { return job.data === "ok"; })).toEqual([]); }`), "fails"],
  [always(`() => { for (const job of jobs()) checkJob(job); }`), "passes"],
  [always(`() => jobs().forEach(checkJob)`), "passes"],
  [always(`() => { if (jobs().length === 0) return true; checkJob(jobs()[0]); }`), "passes"],
  [always(`() => { if (jobs().length > 2) return false; checkedTree(); }`), "passes"],
  [always(`() => { assert(jobs().length < 3); return true; }`), "passes"],
  [always(`() => { if (jobs().length < 2) return true; }`), "fails"],
  [always(`() => { jobs(); }`), "fails"],
  [always(`() => world.tree().get("/jobs")`), "fails"],
  [always(`() => jobs()`), failsFor("which counts as true")],
  [always(`() => { expect(jobs().length > 5); }`), failsFor("has no matcher")],
  [never(`() => world.tree().get("/bad")`), "passes"],
  [never(`() => world.tree().get("/jobs")`), "fails"],
  [never(`() => { jobs().includes(1); }`), NO_RETURN],
  [never(`() => void jobs().includes(1)`), NO_RETURN],
  [`const checks = { isBad() { jobs(); } }; ${never(`() => checks.isBad()`)}`, NO_RETURN],
  [`function isBad() { jobs(); } ${never(`isBad.bind(null)`)}`, NO_RETURN],
  [`let find = () => {}; ${never(`() => find()`)}; ${work(`find = () => jobs().at(5)`)}`, "passes"],
  [
    `const find = () => {}; ${never(`() => { const find = () => jobs().at(5); return find(); }`)}; work = () => find()`,
    "passes",
  ],
  [`function check() { assert(jobs().length < 3); } ${never(`() => { check(); }`)}`, "passes"],
  [eventually(`() => world.tree().get("/jobs/a")`), "passes"],
  [eventually(`() => world.tree().get("/jobs/done")`), "fails"],
  [eventually(`async () => { await checkCount(2); }`), "passes"],
  [eventually(`() => checkCount(2)`), AMBIGUOUS],
  [eventually(`() => checkCount(3)`), "fails"],
  [eventually(`() => world.sleep(1)`), "fails"],
  [`let calls = 0; ${eventually(`() => { expect.soft(++calls).toBeGreaterThan(1); }`)}`, "passes"],
  [eventually(`() => { expect(jobs().length > 5); }`), failsFor("has no matcher")],
  [`checkedTree()`, failsFor("none of them ran after")],
  [work(`expect(0).toBeTruthy`), failsFor("does not call its matcher")],
  [work(`expect(0).toBe(await lose(zk))`), "passes"],
  [work(`try { await checkCount(3); } finally { await lose(zk); }`), failsFor(DROPPED)],
  [work(`try { assert.equal(1, 2); } catch {}`), failsFor(DROPPED)],
  [work(`await expect(lose(zk)).resolves.toBe("/lost")`), "passes"],
  [work(`await lose(zk).catch(() => { throw new Error("the lock was lost"); })`), "passes"],
  [work(`await lose(zk).catch(() => { throw new Error("timed out"); })`), "passes"],
  [work(`await lose(zk).catch(() => zk.sync("/")); await zk.sync("/"); throw new Error("charged twice")`), "ann died"],
  [work(`throw new Error("timed out")`), "ann died"],
];
