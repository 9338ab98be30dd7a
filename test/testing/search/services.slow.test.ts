/** The default search finds the bugs of the grid's whole services, and passes their fixed forms. */
import { describe, expect, test } from "vitest";
import { runNode } from "../../support/launch.ts";
import { ROOT } from "../../support/project.ts";
import { fullTest, sample, sized } from "../../support/size.ts";

const SEEDS = sample([1, 1001, 2001, 3001, 4001]);
const BUGS_EACH = sized(1, 3);

describe.each(["build-farm", "rollout"])("%s", (name) => {
  /** The services import the built package, so they get a process of their own. Returns the lines that `code` prints. */
  function linesOf(code) {
    const imports = `import { simulate } from "vivarium/testing";
      const { BUGS, service } = await import(${JSON.stringify(`./bench/kit/grid/programs/${name}.mjs`)});`;
    const { status, stdout, stderr } = runNode(["--input-type=module", "-e", imports + code], {
      cwd: ROOT,
      timeout: 580_000,
    });
    expect(status, stderr).toBe(0);
    return stdout.trim().split("\n");
  }

  test("its bugs are found", { timeout: 600_000 }, () => {
    const lines = linesOf(`for (const [bug, violation] of Object.entries(BUGS).slice(0, ${BUGS_EACH}))
      for (const seed of ${JSON.stringify(SEEDS)}) {
        const { property, what } = await simulate({ seed, shrinkFor: 0 }, service(bug)).catch((error) => error.violation);
        console.log(violation.test(property + ": " + what) ? "found" : bug + " is missed from seed " + seed);
      }`);
    expect(lines).toEqual(Array.from({ length: BUGS_EACH * SEEDS.length }, () => "found"));
  });

  fullTest("the fixed service passes, and each of its calls has had its faults", { timeout: 600_000 }, () => {
    const [line] = linesOf(`console.log(JSON.stringify((await simulate({}, service(undefined))).ownCalls));`);
    expect(JSON.parse(line).length).toBeGreaterThan(5);
    expect(JSON.parse(line).filter(({ untried }) => untried.length > 0)).toEqual([]);
  });
});
