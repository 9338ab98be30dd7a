/** Generated applications lose their subtree, and get it back by the commands that the tool prints. */
import fc from "fast-check";
import { expect, test } from "vitest";
import { formatSession } from "../../../core/base/ids.ts";
import { connect } from "../../../net/index.ts";
import { runVivarium } from "../../support/launch.ts";
import { sized } from "../../support/size.ts";
import { interrupted, setUp } from "../shell/import-bench.ts";

const LOGIN = ["digest", "app:secret"] as const;
const numberOf = (name: string) => Number(name.slice(-10));

/** `give` hands out a number, and `take` does one job, if there is any. */
function applicationOf(zk, kind: string, root: string, trims: boolean) {
  const [items, pointer] = [`${root}/items`, `${root}/pointer`];
  const text = async (path) => (await zk.getData(path, { encoding: "utf8" })).data;
  const names = async () => (await zk.getChildren(items)).toSorted();
  const app = {
    paths: [root, items, ...(kind === "log" ? [pointer] : [])],
    numbers: [] as number[],
    jobs: [] as string[],
    done: [] as string[],
    async give() {
      if (kind === "configuration") return (await zk.setData(items, `epoch ${app.numbers.length}`)).version;
      const job = `job ${app.jobs.length}`;
      const name = await zk.create(`${items}/n-`, job, { mode: "persistent_sequential" });
      if (kind === "dispenser") await zk.delete(name);
      else app.jobs.push(job);
      return numberOf(name);
    },
    async take() {
      const from = kind === "log" ? Number(await text(pointer)) : 0;
      const name = (await names()).find((one) => numberOf(one) >= from);
      if (name === undefined) return false;
      app.done.push(await text(`${items}/${name}`));
      if (kind === "log") await zk.setData(pointer, `${numberOf(name) + 1}`);
      if (kind !== "log" || trims) await zk.delete(`${items}/${name}`);
      return true;
    },
    async run(steps: readonly string[], acl?, parts = app.paths.length) {
      for (const path of app.paths.slice(0, parts)) await zk.create(path, "0", { acl });
      if (parts === 1) return;
      for (const step of steps) {
        if (step === "give") app.numbers.push(await app.give());
        else if (parts >= app.paths.length) await app.take();
      }
    },
    held: async () => Promise.all((await names()).map((name) => text(`${items}/${name}`))),
  };
  return app;
}

const steps = fc.array(fc.constantFrom("give", "give", "take"), { maxLength: 30, size: "max" });
const application = fc.record({
  kind: fc.constantFrom("queue", "dispenser", "log", "configuration"),
  isRestricted: fc.boolean(),
  // The reader of a log deletes the entries that it has read.
  trims: fc.boolean(),
  before: steps,
  afterLoss: fc.option(steps, { freq: 3 }),
  // How many of its paths the application creates again. With 2, a log has its writer, but no read pointer.
  parts: fc.constantFrom(1, 2, 2, 3, 3),
});
const drill = fc.tuple(fc.array(application, { minLength: 8, maxLength: 12 }), fc.array(fc.nat(25), { maxLength: 3 }));

test.each(fc.sample(drill, { seed: 1, numRuns: sized(3, 25) }))(
  "after an undo no job is lost or doubled, no ACL is wider, and no number is given out again (%#)",
  async (plans, interruptions) => {
    const { zk, shell, run, hosts, directory, file } = await setUp();
    await zk.addAuth(...LOGIN);
    await zk.create("/apps");
    const apps = plans.map((plan, i) => ({ ...plan, ...applicationOf(zk, plan.kind, `/apps/${i}`, plan.trims) }));
    for (const app of apps)
      await app.run(app.before, app.isRestricted ? [{ scheme: "auth", id: "", perms: 31 }] : undefined);
    const acls = () => Promise.all(apps.flatMap(({ paths }) => paths).map(async (path) => (await zk.getACL(path)).acl));
    const aclsBefore = await acls();

    const operator = await connect(hosts);
    await operator.addAuth(...LOGIN);
    await operator.delete("/apps", { recursive: true });
    const session = formatSession(operator.session.id);
    await operator.close();
    if (apps.some(({ afterLoss }) => afterLoss !== null)) await zk.create("/apps");
    for (const app of apps) if (app.afterLoss !== null) await app.run(app.afterLoss, undefined, app.parts);

    const history = runVivarium(["data", "history", directory, "/apps"]).stderr;
    const [, words] = new RegExp(`(\\S+ --deleted-by ${session} .*--out) `).exec(history)!;
    const advice = runVivarium(["data", "export", directory, ...words!.split(" "), file]).stderr;
    const flags = /vivarium shell import((?: -\S+)*)/.exec(advice)?.[1]!.trim().split(" ") ?? [];
    if (apps.some(({ kind }) => kind === "configuration")) flags.push(...(/-versions/.exec(advice) ?? []));
    await run("addauth", ...LOGIN);
    const undo = () => run("import", "-y", ...flags, file);
    // A refusal prints its choices. The operator takes the one whose condition describes the applications.
    const { text } = await run("import", ...flags, file);
    const choice = apps.some(({ kind }) => kind === "log")
      ? /^ +If .*position.*, add (.*?)\./m
      : /^ +If .*queue.*, add (.*?)\./m;
    flags.push(...(choice.exec(text)?.[1]!.split(" ") ?? []));
    for (const writes of interruptions) {
      // Once the import has succeeded, only the operator can tell consumed jobs from a second mistake.
      if (!(await interrupted(shell, writes, undo))) flags.push("-skip", "doubtful");
      for (const app of apps) if (app.kind === "queue" && (await zk.exists(app.paths[1]))) await app.take();
    }
    expect(await undo()).toMatchObject({ code: 0 });
    expect(await undo()).toEqual({ code: 0, text: expect.stringContaining("There is nothing to import.") });

    expect(await acls()).toEqual(aclsBefore);
    for (const app of apps) {
      expect(await app.give(), app.kind).toBeGreaterThan(Math.max(-1, ...app.numbers));
      const held = await app.held();
      expect(held).toEqual([...new Set(held)]);
      while (await app.take());
      // A reader sees an entry a second time if it has started again from 0, or if the entry has a new number.
      const done = app.kind === "log" && app.afterLoss !== null ? [...new Set(app.done)] : app.done;
      expect(done.toSorted(), app.kind).toEqual(app.jobs.toSorted());
    }
  },
);
