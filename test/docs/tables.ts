/** Generates the tables of the docs from the code. */
import { METRICS } from "../../core/server/monitoring/metrics.ts";
import { OTHERWISE, RULES } from "../../core/server/data-loss/table.ts";
import { RESOURCES } from "../../core/server/monitoring/resources.ts";
import { FILE_WAITS } from "../../core/server/files/waits.ts";
import { ROLE_WAITS } from "../../core/server/role-waits.ts";
import { WAITS } from "../../core/server/data-loss/waits.ts";
import { CONFIG_KEY_GROUPS } from "../../net/config/keys.ts";
import type { KeyGroup, KeyRow } from "../../net/config/rows.ts";
import { FAULT_KINDS } from "../../sim/faults/table.ts";
import type { Scenario } from "../../sim/scenario/scenario.ts";
import { DEFAULT_SCENARIO } from "../../sim/scenario/scenario.ts";
import { plain } from "../../sim/base/schema.ts";
import { STEP_SCHEMAS } from "../../sim/workload/steps.ts";
import { WARNINGS } from "../../testing/warnings/table.ts";
import { MODES } from "../../torture/modes.ts";
import { EXPLAINED, NOT_SENT } from "../campaigns/differential/explained.ts";
import { COMMANDS } from "./commands.ts";
import { fieldsOf } from "./fields.ts";
import { importRows } from "./import-table.ts";

export const PAGES = [
  "docs/commands.md",
  "docs/configuration.md",
  "docs/faults.md",
  "docs/internals/recovery.md",
  "docs/monitoring.md",
  "docs/compatibility.md",
  "docs/procedures.md",
  "docs/scenarios.md",
  "docs/torture.md",
  "docs/undo.md",
  "docs/warnings.md",
];

const NOT_IN_APACHE = " (not in Apache)";

const PARTS: Readonly<Record<string, () => string>> = {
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
  "zoo.cfg": () => CONFIG_KEY_GROUPS.map(keyTable).join("\n\n"),
  metrics: () => {
    const own = METRICS.filter(({ help }) => help.includes(NOT_IN_APACHE));
    const shared = METRICS.filter((metric) => !own.includes(metric)).map(({ name }) => code(name));
    const rows = own.map(({ name, type, help }) => [code(name), type, help.replace(NOT_IN_APACHE, "")]);
    return [
      table(["name", "type", "meaning"], rows),
      "<details><summary>Metrics that Apache has too</summary>",
      shared.join(", "),
      "</details>",
    ].join("\n\n");
  },
  ...Object.fromEntries(Object.entries(WARNINGS).map(([level, rows]) => [level, () => warningTable(rows)])),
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
        `[${title}](${page}#${title.toLowerCase().replaceAll(" ", "-")})`,
      ]),
    ),
  faults: () =>
    table(
      ["`kind`", "what goes wrong", "other fields", "real"],
      FAULT_KINDS.map((row) => [code(row.kind), row.about, fieldsOf(row.schema, "kind"), row.real ?? ""]),
    ) +
    "\n\nA field with `?` may be left out. Times are in milliseconds, and `down` is the time until a restart. " +
    '`down`, `lasts` and `stale` may be `"forever"`. ' +
    "`name` is a part of a file's name.\n\n" +
    'The column "real" says how `vivarium replay --real` injects the fault into real server processes. ' +
    "A fault without an entry in that column exists only in the simulator.",
  scenario: () =>
    table(
      ["key", "default", "meaning"],
      Object.entries(SCENARIO_KEYS).map(([key, meaning]) => {
        const value = DEFAULT_SCENARIO[key as keyof Scenario];
        return [code(key), value === undefined ? "" : code(JSON.stringify(value, plain)), meaning];
      }),
    ),
  steps: () => {
    const ops = new Map<string, string[]>();
    for (const [op, schema] of STEP_SCHEMAS) {
      const fields = fieldsOf(schema, "op").replace(/(, )?`at`.*/, "");
      ops.set(fields, [...(ops.get(fields) ?? []), code(op)]);
    }
    const rows = Array.from(ops, ([fields, names]) => [names.join(", "), fields]);
    return table(["`op`", "fields of its own"], rows);
  },
  modes: () => {
    const ofLibrary = MODES.filter(({ whose }) => whose === "client").map(({ number }) => number);
    const rows = MODES.map(({ number, title, reported }) => [String(number), title, reported]);
    return [
      `The library must handle modes ${ofLibrary.join(", ")}. The application, or a recipe, must handle the others.`,
      table(["", "what happens", "reported"], rows),
    ].join("\n\n");
  },
  differences: () =>
    [
      table(
        ["what", "why"],
        EXPLAINED.map(({ name, reason }) => [name, reason]),
      ),
      "The comparison cannot send the following requests, for which the servers also differ:",
      table(
        ["what", "why"],
        NOT_SENT.map(({ what, reason }) => [what, reason]),
      ),
    ].join("\n\n"),
};

const SCENARIO_KEYS: Readonly<Record<keyof Scenario, string>> = {
  name: "the name in timelines and file names",
  about: "a one-line description",
  seed: "decides latencies and TCP segmentation",
  voters: "number of voting servers: `server1`, …",
  observers: "number of observers, numbered after the voters",
  firstId:
    "the id of the first server, from 0 to 255: with 127, they are `server127`, `server128`, …; not with `standalone`, `procedure` or `probes`",
  standalone: "true: a standalone server instead of an ensemble; needs one voter",
  config: "[server settings](#server-settings)",
  ensemble: "ensemble settings, such as `syncLimit`",
  oneVolume: "false: the log has its own disk",
  network:
    "latency in microseconds, segmentation, and window in bytes. An unanswered attempt to connect fails after `connectTimeout` microseconds; with `synRetries` (0 to 10; Linux has 6) its SYN is sent again after 1, 2, 4, … s instead",
  disk: "operation times in microseconds, and capacity in bytes",
  clocks: "per server: `drift` (parts per million), `monotonicOrigin`, `wallOrigin`, `timerSlack`",
  clients:
    "`client1`, …, 10000 at most: each with `sessionTimeout`, `pipeline` (most requests in flight), `steps` or `plays` (a recipe), `expect` ([watch events](#watch-events)), `readOnly` (accepts read-only servers), a [`dialect`](scenario-keys.md#clientsdialect), or `library` ([uses the client library](scenario-keys.md#clientslibrary)) with `chroot`, `watchBatch`, `fastFailover`, `retry`, `requestTimeout` and `sasl`",
  faults:
    "the schedule: each entry has `when` and `fault`, and may have [`repeat`](#repetition) and [`optional`](#faults-that-do-not-act-as-written)",
  expect: "when there must be [a leader](#the-leader), or none, or the same one",
  calmAt: "the time in milliseconds at which all faults heal",
  sizes:
    "lowers the servers' internal sizes, so that a short run reaches them: `bytes` for buffers and batches, `nodes` for one step of a snapshot, and `txns` for the transactions that stay in memory",
  limits:
    'sets [internal limits](scenario-keys.md#limits) by name, as in `{ "heldInputBytes": 1024 }`, and overrides `sizes`',
  weights: "the weight of each voter, from 0 on; like `groups`, not with `reconfigEnabled`",
  groups: "the group of each voter; a quorum has most of the weight in most of the groups",
  turn: "`[least, most]`: the delay of a timer that is already due, in microseconds. A long delay slows work that a server does in steps, such as a snapshot",
  quorumSasl: "true: servers authenticate each other with DIGEST-MD5",
  connectionTokens: "turns the connection throttle on, with this many tokens",
  phases:
    "the optional [phases](scenario-keys.md#phases) after `calmAt`; without this key, all but `quorum`, `aftermath` and `answers`",
  probes: "[scripted clients](scenario-keys.md#probes) that run after the faults heal",
  strict: "true: [waive no invariant](faults.md#runs-with-waivers), as with `replay --strict`",
  failFast:
    "true: end at the first [wrong step](invariants.md#every-step), without waiting for harm; `explore` sets it",
  procedure: "[an operator's steps](scenario-keys.md#procedure), instead of `clients` and `phases`",
  trouble: "a lasting fault of the leader for the final liveness check; an unknown name lists them",
};

/** `page` with every part between `<!-- begin NAME … -->` and `<!-- end NAME -->` printed anew. */
export function withTables(page: string): string {
  let result = page;
  for (const name of partsOf(page)) {
    const begin = result.indexOf(`<!-- begin ${name}:`);
    const end = result.indexOf(`<!-- end ${name} -->`);
    const print = PARTS[name];
    if (end < begin || print === undefined) throw new Error(`there is no part "${name}", or it has no end`);
    const head = result.slice(0, result.indexOf("\n", begin) + 1);
    const part = `<!-- prettier-ignore-start -->\n\n${print()}\n\n<!-- prettier-ignore-end -->\n\n`;
    result = head + part + result.slice(end);
  }
  return result;
}

export function partsOf(page: string): string[] {
  return Array.from(page.matchAll(/<!-- begin ([^:]+):/g), ([, name]) => name!);
}
export const PART_NAMES: readonly string[] = Object.keys(PARTS);

function keyTable({ title, rows }: KeyGroup): string {
  const effective = rows.filter((row) => row.note === undefined && !repeatsClientTls(row) && !repeatsKeyStore(row));
  const ofStores = rows.filter(repeatsKeyStore).map(({ key }) => code(key));
  const repeated = rows.filter(repeatsClientTls).map(({ key }) => code(key));
  const idle = rows.filter((row) => row.note !== undefined);
  const parts = [`<details><summary>${title} (${rows.length})</summary>`];
  parts.push(
    table(
      ["key", "value", "default", "meaning"],
      effective.map((row) => [code(row.key), valueOf(row), row.byDefault, row.meaning]),
    ),
  );
  if (ofStores.length > 0) parts.push(`These work like the same keys of \`ssl.keyStore\`: ${ofStores.join(", ")}.`);
  if (repeated.length > 0) parts.push(`These work like the same keys without \`quorum.\`: ${repeated.join(", ")}.`);
  if (idle.length > 0) parts.push(`Accepted and ignored: ${idleList(idle)}.`);
  parts.push("</details>");
  return parts.join("\n\n");
}

/** Grouped by reason, in the order of their first appearance. */
function idleList(rows: readonly KeyRow[]): string {
  const byReason = new Map<string, string[]>();
  for (const { key, note = "" } of rows) byReason.set(note, [...(byReason.get(note) ?? []), code(key)]);
  return [...byReason].map(([reason, keys]) => `${keys.join(", ")} (${reason})`).join("; ");
}

/** The kind of value in brief, as the page explains above the tables. A kind that needs an example shows one. */
function valueOf({ kind, example }: KeyRow): string {
  if (/^(a non-empty string|a class name)/.test(kind)) return `e.g. ${code(example)}`;
  const brief = kind
    .replace("true or false", "boolean")
    .replace("a port from 0 to 65535", "port")
    .replace(" of at least ", " ≥ ")
    .replace(/^(a whole number of|one of|a comma-separated|an?) /, "");
  return /^(a comma-separated list|host)/.test(kind) ? `${brief}, e.g. ${code(example)}` : brief;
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

function table(head: readonly string[], rows: readonly (readonly string[])[]): string {
  const line = (cells: readonly string[]): string => `| ${cells.map(escape).join(" | ")} |`;
  return [line(head), `| ${head.map(() => "---").join(" | ")} |`, ...rows.map(line)].join("\n");
}

function escape(cell: string): string {
  return cell
    .replaceAll("|", "\\|")
    .replace(/`[^`]*`|</g, (found) => (found === "<" ? "&lt;" : found))
    .replace(/\*(?![^`]*`)/g, "\\*");
}

function code(text: string): string {
  return `\`${text}\``;
}

function warningTable(rows: Readonly<Record<string, readonly string[]>>): string {
  const shown = (template: string): string =>
    template.replace(/\[.*?]/g, "").replace(/<(\w+)>/g, (_, name: string) => name.toUpperCase());
  return table(
    ["Id", "Message", "Remedy"],
    Object.entries(rows).map(([id, texts]) => [code(id), ...texts.map(shown)]),
  );
}
