/** The tables of the testing tools. */
import { WARNINGS } from "../../../testing/warnings/table.ts";
import { MODES } from "../../../torture/modes.ts";
import { code, table } from "./markdown.ts";

export const TESTING_PARTS = {
  ...Object.fromEntries(Object.entries(WARNINGS).map(([level, rows]) => [level, () => warningTable(rows)])),
  modes: () => {
    const ofLibrary = MODES.filter(({ whose }) => whose === "client").map(({ number }) => number);
    const rows = MODES.map(({ number, title, reported }) => [String(number), title, reported]);
    return [
      `The library must handle modes ${ofLibrary.join(", ")}. The application, or a recipe, must handle the others.`,
      table(["", "what happens", "reported"], rows),
    ].join("\n\n");
  },
};

function warningTable(rows: Readonly<Record<string, readonly string[]>>): string {
  const shown = (template: string): string =>
    template.replace(/\[.*?]/g, "").replace(/<(\w+)>/g, (_, name: string) => name.toUpperCase());
  return table(
    ["Id", "Message", "Remedy"],
    Object.entries(rows).map(([id, texts]) => [code(id), ...texts.map(shown)]),
  );
}
