/** The tables of the testing tools. */
import { WARNINGS } from "../../../testing/warnings/warning.ts";
import type { WarningId } from "../../../testing/warnings/warning.ts";
import { MODES } from "../../../torture/modes.ts";
import { exampleOf } from "../warning-examples.ts";
import { code, table } from "./markdown.ts";

export const TESTING_PARTS = {
  failures: () => warningTable(true),
  notes: () => warningTable(false),
  modes: () => {
    const ofLibrary = MODES.filter(({ whose }) => whose === "client").map(({ number }) => number);
    const rows = MODES.map(({ number, title, reported }) => [String(number), title, reported]);
    return [
      `The library must handle modes ${ofLibrary.join(", ")}. The application, or a recipe, must handle the others.`,
      table(["", "what happens", "reported"], rows),
    ].join("\n\n");
  },
};

function warningTable(isOfFailures: boolean): string {
  const rows = [...WARNINGS].filter(([, { fails }]) => fails === isOfFailures);
  return table(
    ["Id", "Example", "Remedy"],
    rows.map(([id, { basis }]) => [`${code(id)}${basis === "allRuns" ? " †" : ""}`, ...exampleOf(id as WarningId)]),
  );
}
