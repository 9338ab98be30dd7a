/** Each case has a process of its own, because a warning comes once, and other tests check such histories too. */
import { expect, test } from "vitest";
import { runNode } from "../support/launch.ts";
import { ROOT } from "../support/project.ts";

const READ = { process: "ann", called: 1, returned: 2, input: { f: "read" } };

test.each([
  ["No operation of the history has returned", []],
  ["A read returned without an output", [{ ...READ, result: 3 }]],
])("findOrder warns: %s", (text, operations) => {
  const program = `
    import { findOrder, register, withInitial } from "vivarium/check";
    console.log(findOrder(${JSON.stringify({ operations })}, withInitial(register, 1)).kind);`;
  const { stdout, stderr } = runNode(["--input-type=module", "-e", program], { cwd: ROOT });
  expect(stdout).toBe("linearizable\n");
  expect(stderr).toContain(text);
});
