/** The tables of the runbooks. */
import { OTHERWISE, RULES } from "../../../core/server/data-loss/table.ts";
import { RESOURCES } from "../../../core/server/monitoring/resources.ts";
import { FILE_WAITS } from "../../../core/server/files/waits.ts";
import { ROLE_WAITS } from "../../../core/server/role-waits.ts";
import { WAITS } from "../../../core/server/data-loss/waits.ts";
import { importRows } from "../import-table.ts";
import { code, table } from "./markdown.ts";

export const RUNBOOK_PARTS = {
  import: () => table(["The node", "Kind", "Action", "Other actions"], importRows()),
  decisions: () =>
    table(
      ["If", "Then"],
      [...Object.values(RULES), ...OTHERWISE].map(({ when, result }) => [when, result]),
    ),
  waits: () =>
    table(
      ["Name", "The reason contains", "`kind`", "Cause", "Way out"],
      [FILE_WAITS, WAITS, ROLE_WAITS]
        .flatMap((waits) => Object.entries(waits))
        .map(([name, { says, kind, cause, wayOut }]) => [code(name), code(says), code(kind), cause, wayOut]),
    ),
  resources: () =>
    table(
      ["What", "Gauges", "Warning in the log", "Logged when", "Alert", "Remedy"],
      RESOURCES.map(({ name, gauges, warning, when, alert, remedy: [page, title] }) => [
        name,
        gauges.map(code).join(", "),
        code(warning),
        when,
        code(alert),
        `[${title}](../${page}#${title.toLowerCase().replaceAll(" ", "-")})`,
      ]),
    ),
};
