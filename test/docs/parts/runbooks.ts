/** The tables of the runbooks. */
import { linkTo, TOPICS } from "../../../core/base/manual.ts";
import { RULES } from "../../../core/server/data-loss/table.ts";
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
      Object.values(RULES).map(({ when, result }) => [when, result]),
    ),
  waits: () =>
    table(
      ["Name", "Kind", "The reason says", "Cause", "Remedy"],
      [WAITS, ROLE_WAITS, FILE_WAITS]
        .flatMap((waits) => Object.entries(waits))
        .map(([name, { says, kind, cause, wayOut }]) => [code(name), code(kind), code(says), cause, wayOut]),
    ),
  resources: () =>
    table(
      ["Warning", "Logged when", "Alert", "Gauges", "Remedy"],
      RESOURCES.map(({ gauges, warning, when, alert, remedy }) => [
        code(warning),
        when,
        code(alert),
        gauges.map(code).join(", "),
        `[${TOPICS[remedy].section}](${linkTo(remedy)})`,
      ]),
    ),
};
