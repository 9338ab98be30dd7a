/** The tables of the testing tools. */
import { WARNINGS } from "../../../testing/warnings/table.ts";
import type { WarningId } from "../../../testing/warnings/warning.ts";
import { MODES } from "../../../torture/modes.ts";
import { exampleOf } from "../warning-examples.ts";
import { code, table } from "./markdown.ts";

export const TESTING_PARTS = {
  ...Object.fromEntries(
    Object.entries(WARNINGS).map(([level, rows]) => [level, () => warningTable(Object.keys(rows))]),
  ),
  modes: () => {
    const ofLibrary = MODES.filter(({ whose }) => whose === "client").map(({ number }) => number);
    const rows = MODES.map(({ number, title, reported }) => [String(number), title, reported]);
    return [
      `The library must handle modes ${ofLibrary.join(", ")}. The application, or a recipe, must handle the others.`,
      table(["", "what happens", "reported"], rows),
    ].join("\n\n");
  },
};

function warningTable(ids: readonly string[]): string {
  return table(
    ["Id", "Example", "Remedy"],
    ids.map((id) => [code(id), ...exampleOf(id as WarningId)]),
  );
}
