/** `vivarium replay --real` with a fault that real servers leave out. */
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, expect, test } from "vitest";
import { run } from "../../interop/support/processes.ts";
import { COMMAND } from "../../support/project.ts";
import { fullTest } from "../../support/size.ts";

const root = fs.mkdtempSync(path.join(os.tmpdir(), "vivarium-skipped-"));
afterAll(() => fs.rmSync(root, { recursive: true }));

const timeout = 120_000;
const CUT = {
  when: { client: "client1", nth: 1, write: "committed" },
  fault: { kind: "cut", from: "client1", to: "servers", how: "reset" },
};
/** No delay can give a create the result BADVERSION. */
const scenario = (fault, results = ["BADVERSION"], calmAt = 200) => ({
  voters: 1,
  calmAt,
  clients: [{ sessionTimeout: 2000, steps: [{ at: 0, op: "create", path: "/a", expect: results }] }],
  faults: [fault],
});

async function replay(scenarios, ...flags) {
  const cwd = fs.mkdtempSync(path.join(root, "f"));
  scenarios.forEach((one, i) => fs.writeFileSync(path.join(cwd, `${i}.json`), JSON.stringify(one)));
  const args = [COMMAND, "replay", ".", "--real", "--junit", "junit.xml", ...flags];
  return {
    ...(await run(process.execPath, args, { cwd, timeout })),
    junit: fs.readFileSync(path.join(cwd, "junit.xml"), "utf8"),
  };
}

test("an unmet expectation is skipped, the invariants are checked, and a pass is partial", { timeout }, async () => {
  const met = [{ ...CUT, optional: true }, CUT].map((fault) => scenario(fault, ["OK", "CONNECTIONLOSS"]));
  const { code, output, junit } = await replay([scenario(CUT), ...met], "--json");
  expect(code, output).toBe(0);
  const { scenarios, ...counts } = JSON.parse(output);
  expect(counts).toMatchObject({ passed: 1, failed: 0, skipped: 2, errors: 0 });
  expect(scenarios).toMatchObject([
    { status: "skipped", partial: true, skippedExpectation: { invariant: "unexpected result" } },
    { status: "passed", partial: true },
    { status: "skipped", unmetFaults: [{ outcome: "never struck" }] },
  ]);
  expect(scenarios[0].violation).toBeUndefined();
  expect(scenarios[0].output).toMatch(/client1 is killed[^]*All invariants held[^]*BADVERSION/);
  expect(junit).toMatch(/failures="0" errors="0" skipped="2"[^]*<skipped message=".*BADVERSION.*left out/);
});

test("a fault that real servers support must strike", { timeout }, async () => {
  const never = { ...CUT, when: { says: "delete", to: "client1", nth: 1 } };
  const { code, output } = await replay([scenario(never, ["OK", "CONNECTIONLOSS"])]);
  expect([code, output]).toEqual([1, expect.stringContaining("never struck")]);
});

fullTest("--require-faults fails it, even if the fault is optional", { timeout }, async () => {
  const { code, output, junit } = await replay([scenario({ ...CUT, optional: true })], "--require-faults");
  expect(code, output).toBe(1);
  expect(junit).toContain('<failure type="--require-faults"');
});

fullTest("an expectation that is not met before the time of the fault fails", { timeout }, async () => {
  const late = { when: { at: 60_000 }, fault: { kind: "stepWall", host: "server1", by: 5000 } };
  const { code, output, junit } = await replay([scenario(late, undefined, 61_000)]);
  expect(code, output).toBe(1);
  expect(junit).toContain('<failure type="unexpected result"');
});
