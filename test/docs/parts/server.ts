/** The reference of the server. */
import { METRICS } from "../../../core/server/monitoring/metrics.ts";
import type { Metric } from "../../../core/server/monitoring/metrics.ts";
import { CONFIG_KEY_GROUPS } from "../../../net/config/keys.ts";
import type { KeyGroup, KeyRow } from "../../../net/config/rows.ts";
import { EXPLAINED, NOT_SENT } from "../../campaigns/differential/explained.ts";
import { containerReference } from "./container.ts";
import { code, table } from "./markdown.ts";

const NOT_IN_APACHE = " (not in Apache)";

export const SERVER_PARTS = {
  "zoo.cfg": () => CONFIG_KEY_GROUPS.map(keyTable).join("\n\n"),
  metrics: () => {
    const own = METRICS.filter(({ help }) => help.includes(NOT_IN_APACHE));
    const shared = METRICS.filter((metric) => !own.includes(metric));
    return ["## Vivarium's own metrics", metricTable(own), "## Metrics that Apache has too", metricTable(shared)].join(
      "\n\n",
    );
  },
  container: containerReference,
  differences: () =>
    [
      table(
        ["Case", "Difference"],
        EXPLAINED.map(({ name, reason }) => [name, reason]),
      ),
      "The comparison cannot send the following requests, for which the servers also differ:",
      table(
        ["Case", "Difference"],
        NOT_SENT.map(({ what, reason }) => [what, reason]),
      ),
    ].join("\n\n"),
};

function metricTable(metrics: readonly Metric[]): string {
  const rows = metrics.map(({ name, type, help }) => [code(name), type, help.replace(NOT_IN_APACHE, "")]);
  return table(["Name", "Type", "Meaning"], rows);
}

function keyTable({ title, rows }: KeyGroup): string {
  const effective = rows.filter((row) => row.note === undefined && !repeatsClientTls(row) && !repeatsKeyStore(row));
  const ofStores = rows.filter(repeatsKeyStore).map(({ key }) => code(key));
  const repeated = rows.filter(repeatsClientTls).map(({ key }) => code(key));
  const idle = rows.filter((row) => row.note !== undefined);
  const parts = [`<details><summary>${title} (${rows.length})</summary>`];
  parts.push(
    table(
      ["Key", "Value", "Default", "Meaning"],
      effective.map((row) => [code(row.key), valueOf(row), row.byDefault, row.meaning]),
    ),
  );
  if (ofStores.length > 0) parts.push(`These work like the same keys of \`ssl.keyStore\`: ${ofStores.join(", ")}.`);
  if (repeated.length > 0) parts.push(`These work like the same keys without \`quorum.\`: ${repeated.join(", ")}.`);
  if (idle.length > 0)
    parts.push("Unless the table lists them, these keys are accepted and have no effect:", idleList(idle));
  parts.push("</details>");
  return parts.join("\n\n");
}

/** Grouped by reason, in the order of their first appearance. */
function idleList(rows: readonly KeyRow[]): string {
  const byReason = new Map<string, string[]>();
  for (const { key, note = "" } of rows) byReason.set(note, [...(byReason.get(note) ?? []), code(key)]);
  return [...byReason].map(([reason, keys]) => `- ${keys.join(", ")}: ${reason}`).join("\n");
}

/** The kind of value in brief, as the page explains above the tables. A kind that needs an example shows one. */
function valueOf({ kind, example }: KeyRow): string {
  if (/^(a non-empty string|a class name)/.test(kind)) return `e.g. ${code(example)}`;
  if (kind === '""') return "not supported";
  if (kind.startsWith('"')) return `only ${kind.replaceAll('"', "`")}`;
  const brief = kind
    .replace("or one with the unit", "or a number with the unit")
    .replace("true or false", "boolean")
    .replace("a port from 0 to 65535", "port")
    .replace(" of at least ", " ≥ ")
    .replace(/^(a whole number of|one of|a comma-separated|an?) /, "");
  return /^(a comma-separated list|host|numbers)/.test(kind) ? `${brief}, e.g. ${code(example)}` : brief;
}

/** Whether the key is the password or the type of a further store for clients' TLS. */
function repeatsKeyStore({ key }: KeyRow): boolean {
  return /^ssl\.(trustStore|client\.keyStore|server\.trustStore)\.(password|passwordPath|type)$/.test(key);
}

/** Whether an `ssl.quorum.*` key is described exactly as its `ssl.*` counterpart is. */
function repeatsClientTls(row: KeyRow): boolean {
  if (!row.key.startsWith("ssl.quorum.")) return false;
  const key = row.key.replace("quorum.", "");
  const other = CONFIG_KEY_GROUPS.flatMap(({ rows }) => rows).find((candidate) => candidate.key === key);
  return other?.kind === row.kind && other.byDefault === row.byDefault && other.meaning === row.meaning;
}
