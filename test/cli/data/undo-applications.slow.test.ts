/** Generated applications lose their subtree or its ACLs, and get them back by the commands that the tool prints. */
import * as fc from "fast-check";
import { expect, onTestFinished, test } from "vitest";
import { connect } from "../../../net/index.ts";
import { sized } from "../../support/size.ts";
import { printedImport } from "../../support/undo-drill.ts";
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
    acl: undefined,
    numbers: [] as number[],
    jobs: [] as string[],
    done: [] as string[],
    async give() {
      if (kind === "configuration") return (await zk.setData(items, `epoch ${app.numbers.length}`)).version;
      const job = `job ${app.jobs.length}`;
      const name = await zk.create(`${items}/n-`, job, { mode: "persistent_sequential", acl: app.acl });
      if (kind === "dispenser") await zk.delete(name);
      else app.jobs.push(job);
      return numberOf(name);
    },
    async take() {
      const from = kind === "log" ? Number(await text(pointer)) : 0;
      const name = (await names()).find((one) => numberOf(one) >= from);
      if (name === undefined) return false;
      const job = await text(`${items}/${name}`);
      if (kind === "log") await zk.setData(pointer, `${numberOf(name) + 1}`);
      if (kind !== "log" || trims) await zk.delete(`${items}/${name}`);
      app.done.push(job);
      return true;
    },
    async run(steps: readonly string[], acl?, parts = app.paths.length, data = "0") {
      app.acl = acl;
      for (const path of app.paths.slice(0, parts)) await zk.create(path, data, { acl });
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
  // A recipe creates them without data.
  recreatesWith: fc.constantFrom("0", "", null),
});
const drill = fc.tuple(fc.array(application, { minLength: 8, maxLength: 12 }), fc.array(fc.nat(25), { maxLength: 3 }));

test.each(await fc.sample(drill, { seed: 1, numRuns: sized(1, 25) }))(
  "after an undo no job is lost or doubled, every ACL and value is right, and no number is given out again (%#)",
  async (plans, interruptions) => {
    const { zk, shell, run, hosts, directory, text: valueOf } = await setUp();
    await zk.addAuth(...LOGIN);
    await zk.create("/apps");
    const apps = plans.map((plan, i) => ({ ...plan, ...applicationOf(zk, plan.kind, `/apps/${i}`, plan.trims) }));
    for (const app of apps)
      await app.run(app.before, app.isRestricted ? [{ scheme: "auth", id: "", perms: 31 }] : undefined);
    const acls = () => Promise.all(apps.flatMap(({ paths }) => paths).map(async (path) => (await zk.getACL(path)).acl));
    const aclsBefore = await acls();
    const values = new Map();
    for (const path of apps.flatMap(({ paths }) => paths)) values.set(path, await valueOf(path));

    const operator = await connect(hosts);
    await operator.addAuth(...LOGIN);
    await operator.delete("/apps", { recursive: true });
    const session = operator.session.id;
    await operator.close();
    if (apps.some(({ afterLoss }) => afterLoss !== null)) await zk.create("/apps");
    for (const app of apps)
      if (app.afterLoss !== null) await app.run(app.afterLoss, undefined, app.parts, app.recreatesWith);
    for (const path of values.keys()) {
      const stat = await zk.exists(path);
      if (stat?.version > 0 || stat?.dataLength > 0) values.set(path, await valueOf(path));
    }

    const words = printedImport(directory, "/apps", session, directory);
    if (apps.some(({ kind }) => kind === "configuration")) words.push("-versions");
    await run("addauth", ...LOGIN);
    const undo = () => run(...words, "-y");
    // A refusal prints its choices. The operator takes the one whose condition describes the applications.
    const { text } = await run(...words);
    const choice = apps.some(({ kind }) => kind === "log")
      ? /^ +If .*position.*, add (.*?)\./m
      : /^ +If .*queue.*, add (.*?)\./m;
    words.push(...(choice.exec(text)?.[1]!.split(" ") ?? []));
    for (const writes of interruptions) {
      // Once the import has succeeded, only the operator can tell consumed jobs from a second mistake.
      if (!(await interrupted(shell, writes, undo))) words.push("-skip", "doubtful");
      for (const app of apps) if (app.kind === "queue" && (await zk.exists(app.paths[1]))) await app.take();
    }
    expect(await undo()).toMatchObject({ code: 0 });
    expect(await undo()).toEqual({ code: 0, text: expect.stringContaining("There is nothing to import.") });

    expect(await acls()).toEqual(aclsBefore);
    for (const [path, value] of values) expect(await valueOf(path), path).toBe(value);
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

const unlessDenied = (error) => expect(error.code).toBe("NOAUTH");
const walks = (await fc.sample(drill, { seed: 2, numRuns: sized(1, 24) })).map((one, i) => [
  i % 2 ? "opens" : "closes",
  ...one,
]);

test.each(walks)(
  "after the undo of a setAcl -R that %s the tree, every ACL and value is right, and no job is lost or doubled (%#)",
  async (effect, plans, interruptions) => {
    const { zk, shell, run, hosts, directory } = await setUp();
    const operator = await connect(hosts);
    onTestFinished(() => operator.close());
    await operator.addAuth("digest", "ops:secret");
    const own = [{ scheme: "auth", id: "", perms: 31 }];
    const aclOf = async (path) => (await operator.getACL(path)).acl;
    const [open, closed] = [await aclOf("/"), await aclOf(await operator.create("/ops", "", { acl: own }))];
    for (const client of [zk, operator]) await client.addAuth(...LOGIN);
    const restricted = await aclOf(await zk.create("/apps", "", { acl: own }));
    const apps = plans.map((plan, i) => ({ ...plan, ...applicationOf(zk, plan.kind, `/apps/${i}`, plan.trims) }));
    const rightAcl = (path) => (apps[path.split("/")[2]]?.isRestricted === false ? open : restricted);
    for (const app of apps) await app.run(app.before, rightAcl(app.paths[0]));
    // Each application takes a step, and registers a member. A step that is denied has had no effect.
    const goOn = async () => {
      for (const { afterLoss, give, take, paths } of apps) {
        if (!afterLoss?.length) continue;
        await (afterLoss.pop() === "give" ? give() : take()).catch(unlessDenied);
        await zk
          .create(`${paths[0]}/m-`, "", { mode: "ephemeral_sequential", acl: rightAcl(paths[0]) })
          .catch(unlessDenied);
      }
    };
    const walk = async (visit) => {
      const paths = ["/apps"];
      for (const path of paths) {
        if (await operator.exists(path)) await visit(path);
        if (await operator.exists(path))
          paths.push(...(await operator.getChildren(path)).map((name) => `${path}/${name}`));
      }
    };
    const values = async () => {
      const all = new Map();
      await walk(async (path) => all.set(path, (await operator.exists(path)).mzxid));
      return all;
    };
    let visited = 0;
    await walk(async (path) => {
      await operator.setACL(path, effect === "opens" ? open : closed);
      if (visited++ % 6 === 0) await goOn();
    });

    const words = [...printedImport(directory, "/apps", operator.session.id, directory), "-y"];
    await run("addauth", "digest", "ops:secret");
    for (const writes of interruptions) {
      // After a complete undo, the mistake's login may read no restricted node, so a repetition needs the application's.
      if (!(await interrupted(shell, writes, () => run(...words)))) {
        expect(shell.exitCode).toBe(0);
        await run("addauth", ...LOGIN);
        break;
      }
      await goOn();
    }
    const before = await values();
    expect(await run(...words)).toMatchObject({ code: 0 });
    expect(await values()).toEqual(before);
    await walk(async (path) => expect(await aclOf(path), path).toEqual(rightAcl(path)));
    for (const app of apps) {
      while (await app.take());
      expect(app.done, app.kind).toEqual(app.jobs);
    }
  },
);
