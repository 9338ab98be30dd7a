/** The built package in a user's project: the examples, jest, TypeScript files and text seeds. */
import { mkdirSync } from "node:fs";
import path from "node:path";
import { expect, test } from "vitest";
import { toSeed } from "../../testing/base/seeds.ts";
import { ROOT } from "../support/project.ts";
import { fullOnly, fullTest, sample, sized } from "../support/size.ts";
import { userProject } from "../support/user-project.ts";

const { project, write, node } = userProject();
const vivarium = (words: string, code = 0) => node(`node_modules/vivarium/dist/cli/main.js ${words}`, code);

fullTest.each(["lock", ...fullOnly("model", "fencing/fencing")])("the example %s finds its bug and passes", (name) => {
  expect(node(`node_modules/vivarium/examples/${name}.test.js`)).toMatch(/VIVARIUM_REPLAY=[^]*pass 2/);
});

fullTest("the example of a sharded worker passes", () => {
  expect(node("node_modules/vivarium/examples/shards/shards.test.js")).toMatch(/pass 2/);
});

fullTest("an Express service in a simulation gives the same trace in two runs", () => {
  expect(node(`${path.join(ROOT, "bench/kit/service.mjs")} 6`)).toContain("6 of 6 seeds");
});

fullTest.each(
  sample([
    ["cjs", "", 'const { always, simulate } = require("vivarium/testing");'],
    [
      "mjs",
      "--experimental-vm-modules ",
      'import { jest } from "@jest/globals"; import { always, simulate } from "vivarium/testing";',
    ],
  ]),
)("jest runs a test in %s", (type, flags, header) => {
  write(
    "api.cjs",
    `const { connect, isZooKeeperError } = require("vivarium/connect");
    module.exports = async (its) => {
      await connect("server1", { sessionTimeout: 1000 });
      const known = await (await its.connect()).getData("/missing").catch(isZooKeeperError);
      const answer = [known, process.env.ROLE, new Date().getFullYear() < 2025].join();
      require("http").createServer((_, response) => setTimeout(() => response.end(answer), 500)).listen(80);
    };`,
  );
  write("stubbed.cjs", "");
  write("requires.cjs", 'module.exports = () => require("./stubbed.cjs");');
  write(
    `kit.test.${type}`,
    `${header}
    const once = (main) => simulate({ runs: 1, faults: [] }, (world) => world.process("ann", main, { restartAfter: 100 }));
    test("a rejection ends only its process", async () => {
      const { restarts } = await once(({ run, sleep }) => (run === 1 && Promise.reject(new Error("unhandled")), sleep(100)));
      expect(restarts).toBe(1);
    });
    test("expect fails the test", () => expect(once(({ run }) => expect(run).toBe(2))).rejects.toThrow("npx ${flags && `--node-options=${flags}`}jest kit.test"));
    test("a condition may use expect", async () => {
      const run = (holds) => simulate({ runs: 1, faults: [] }, (world) => always(world, "p", holds));
      await run(() => expect(1).toBe(1));
      await expect(run(() => {})).rejects.toThrow("returned undefined");
    });
    jest.mock("./stubbed.cjs");
    test("a mock that cannot apply is named", async () => {
      await expect(once("./requires.cjs")).rejects.toThrow("stubbed.cjs, but");
    });
    test("a service runs in a simulation", () => simulate({ runs: 2, faults: [] }, async (world) => {
      await world.process("api", "./api.cjs", { env: { ROLE: "api" } }).done;
      expect(await (await fetch("http://api/")).text()).toBe("true,api,true");
    }));`,
  );
  const preset = type === "cjs" ? "--preset vivarium " : "";
  expect(
    node(
      `${flags}node_modules/jest/bin/jest.js ${preset}--cacheDirectory cache --no-watchman --testTimeout 60000 kit.test.${type}`,
    ),
  ).toContain("5 passed");
});

test("a simulated TypeScript service keeps path aliases, decorators, and vitest's mocks and coverage", () => {
  mkdirSync(path.join(project, "service"));
  const options = { experimentalDecorators: true, paths: { "@/*": ["./*"] } };
  write("service/base.json", JSON.stringify({ compilerOptions: options }));
  write("service/tsconfig.json", '// A comment\n{ "extends": "./base.json" }');
  write("service/billing.ts", 'export const charge = (id: string) => "real " + id;');
  write("service/legacy.cjs", 'module.exports = () => require("@/billing").charge("1");');
  write(
    "service/main.ts",
    `import { charge } from "@/billing";
    const Param = (..._: unknown[]) => {};
    let calls = 0;
    class Api { get(@Param id: string) { return charge(id) + " " + ++calls; } }
    export default async () => new Api().get("7");`,
  );
  const header = `import { simulate } from "vivarium/testing";
    const results = [];
    const start = (file) => simulate({ runs: 2, faults: [] }, async (world) => results.push(await world.process("api", file).done));`;
  write("plain.mjs", `${header} await start("./service/main.ts"); console.log(results.join());`);
  expect(node("plain.mjs")).toBe("real 7 1,real 7 1\n");

  write("vitest.config.mjs", 'export default { resolve: { alias: { "@": import.meta.dirname + "/service" } } };');
  write(
    "mocks.test.mjs",
    `import { expect, test, vi } from "vitest";
    import { charge } from "@/billing";
    vi.mock("@/billing", () => ({ charge: vi.fn((id) => "mock " + id) }));
    ${header}
    test("a mock applies, and other modules are fresh", async () => {
      await start("./service/main.ts");
      expect(results).toEqual(["mock 7 1", "mock 7 1"]);
      expect(charge).toHaveBeenCalledTimes(2);
    });
    test("a mock that cannot apply is named", async () => {
      await expect(start("./service/legacy.cjs")).rejects.toThrow(/mocks .*billing.ts, but .*legacy.cjs gets the real/);
    });`,
  );
  const output = node(
    "node_modules/vitest/vitest.mjs run mocks.test --no-color --coverage --coverage.include service/main.ts --coverage.reporter text-summary",
  );
  expect(output).toMatch(/2 passed[^]*Lines +: 100%/);
});

fullTest("fast-check type-checks and runs in a CommonJS project, and virtual time waits for a tsx import", () => {
  write("late.mts", "export const late: number = 1;");
  write(
    "property.ts",
    `import assert from "node:assert";
    import * as fc from "fast-check";
    import { simulate } from "vivarium/testing";
    import { faults, forAll } from "vivarium/testing/fast-check";
    const property = fc.asyncProperty(faults({ clients: [] }), (faults) => simulate({ runs: 1, faults }, () => {}));
    void fc.assert(property, { numRuns: 3 }).then(async () => {
      const { runs } = await forAll({ runs: 2, faults: [] }, fc.nat(), async (world, n) => {
        fc.pre(n % 2 === 0);
        const { now } = world;
        await import(process.cwd() + "/late.mts");
        assert.equal(world.now, now);
      });
      console.log(runs.toFixed());
    });`,
  );
  node("node_modules/typescript/bin/tsc --noEmit --strict --skipLibCheck --module nodenext --types node property.ts");
  expect(node("--no-warnings --import tsx property.ts")).toBe("2\n");
});

fullTest("vivarium replay and shrink load scenarios that are written as code", () => {
  const source =
    'const at: number = 400; export default { name: "as-code", clients: [{ steps: [{ at, op: "create", path: "/a" }] }] };';
  for (const name of ["scenario.ts", "scenario.mts"]) write(name, source);
  write("outer.mjs", 'export { default as scenario } from "HERE/scenario.mts";'.replace("HERE", "."));
  for (const name of ["scenario.ts", "outer.mjs"]) expect(vivarium(`replay ${name}`)).toContain("as-code");
  expect(vivarium("shrink scenario.mts", 2)).toContain("all invariants hold in as-code");
  write("empty.cjs", "");
  expect(vivarium("replay empty.cjs", 2)).toContain("exports no scenario");
});

test.each(["ts", ...fullOnly("mts")])("torture loads a client adapter in %s, in workers", (type) => {
  write(
    `adapter.${type}`,
    'import { VIVARIUM, type Adapter } from "vivarium/torture"; export const adapter: Adapter = { ...VIVARIUM, name: "typed" };',
  );
  expect(vivarium(`torture --client adapter.${type} --only 1 --seeds 2 --from main`)).toMatch(/typed\n.*survives 2/);
});

fullTest("a seed given as text maps to the same number in every command", () => {
  expect(toSeed("9c2241f")).toBe(189983908074451);
  const flags = sized(" --standalone", "");
  expect(vivarium(`replay --seed 9c2241f${flags}`)).toBe(vivarium(`replay 189983908074451${flags}`));
  const hashFrom = (seed: string) =>
    /^hash .*/m.exec(vivarium(`explore --from ${seed} --seeds 1 --workers 0${flags}`))![0];
  expect(hashFrom("9c2241f")).toBe(hashFrom("189983908074451"));
  expect(vivarium("replay 1 --seed 2", 2)).toContain("not both");
  expect(vivarium("replay --seed=", 2)).toContain("or text");
});

test("forAll obeys the global settings of the fast-check that a CommonJS test has loaded", () => {
  write(
    "global.cjs",
    `const fc = require("fast-check");
    fc.configureGlobal({ numRuns: 3 });
    require("vivarium/testing/fast-check").forAll({ faults: [] }, fc.nat(), () => true).then(({ runs }) => console.log(runs));`,
  );
  expect(node("global.cjs")).toMatch(/^3$/m);
});

test("forAll runs inside fast-check's global plugins, and names their limits", () => {
  write(
    "plugins.mjs",
    `import * as fc from "fast-check";
    import { forAll } from "vivarium/testing/fast-check";
    let hooks = 0;
    fc.installGlobalPlugin(fc.beforeEach(() => void hooks++));
    await forAll({ runs: 3, faults: [] }, fc.nat(), () => true);
    console.log(hooks);`,
  );
  expect(node("plugins.mjs")).toMatch(/^3\n.*global plugins surround each run on its own/);
});
