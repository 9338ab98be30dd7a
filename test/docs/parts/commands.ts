/** The reference of the commands. */
import { COMMANDS } from "../commands.ts";
import { code, table } from "./markdown.ts";

export const COMMAND_PARTS = {
  commands: () =>
    COMMANDS.flatMap(({ name, usage, summary, rows }) => [
      `${"#".repeat(name.split(" ").length)} ${name}`,
      `${code(usage)}: ${summary}.`,
      ...(rows.length === 0
        ? []
        : [
            table(
              ["Argument or flag", "Meaning"],
              rows.map(([term, meaning]) => [code(term), meaning]),
            ),
          ]),
    ]).join("\n\n"),
};
