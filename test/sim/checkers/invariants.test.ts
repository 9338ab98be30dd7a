/** The table of invariants matches the checkers and the manual. */
import { readdirSync, readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";
import { INVARIANTS } from "../../../sim/base/invariants.ts";

const SIM = fileURLToPath(new URL("../../../sim/", import.meta.url));
/** The `expect` of the standalone run takes no id. */
const files = readdirSync(SIM, { recursive: true, encoding: "utf8" }).filter(
  (name) => name.endsWith(".ts") && !name.endsWith("standalone.ts"),
);

test("every invariant id that a checker reports is in the table of invariants, and the reverse", () => {
  const violations = new Set<string>();
  for (const file of files) {
    const text = readFileSync(SIM + file, "utf8");
    for (const [, id] of text.matchAll(/(?:report|expect|expects|needs)\(\s*"([^"]+)"/g)) violations.add(id!);
  }
  expect([...violations].filter((id) => !INVARIANTS.some((one) => one.id === id))).toEqual([]);
  expect(INVARIANTS.map(({ id }) => id).filter((id) => !violations.has(id))).toEqual([]);
});

test("the manual describes every invariant in the same words as violation reports", () => {
  const page = readFileSync(`${SIM}../docs/reference/invariants.md`, "utf8");
  for (const { id, name, holds } of INVARIANTS) expect(page).toContain(`| ${id} | ${name} | ${holds} |`);
});
