import { expect, test } from "vitest";
import { WARNINGS } from "../../testing/warnings/warning.ts";
import type { WarningId } from "../../testing/warnings/warning.ts";
import { exampleOf } from "./warning-examples.ts";

const ROWS = [...WARNINGS].map(([id, { templates }]) => [id, templates] as const);

test("the manual shows each warning's message and remedy as sentences, without placeholders", () => {
  for (const [id, templates] of ROWS) {
    const cells = exampleOf(id as WarningId);
    for (const [i, cell] of cells.entries()) {
      const template = templates[i]!;
      expect(cell, id).toMatch(/^\S+ .*[^.]\.$/);
      expect(cell, id).not.toMatch(/<\w+>|[[\]]| {2}/);
      expect(cell.includes("undefined"), id).toBe(template.includes("undefined"));
      for (const [, name] of template.matchAll(/<(\w+)>/g)) expect(cell, id).not.toContain(name!.toUpperCase());
    }
  }
});
