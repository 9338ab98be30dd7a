/** The reference of the container's variables. */
import { findRow } from "../../../net/config/apply.ts";
import type { Image, Meaning } from "../../../net/container/variables.ts";
import {
  DATA_DIRECTORIES,
  DEFAULT_LINES,
  DEFAULT_MEMBER,
  IMAGE_ENVIRONMENT,
  VARIABLES,
} from "../../../net/container/variables.ts";
import { code, table } from "./markdown.ts";

const TITLES: Readonly<Record<Image, string>> = {
  official: "The official image",
  confluent: "Confluent's image",
  bitnami: "Bitnami's image",
};
const IMAGES = Object.keys(TITLES) as Image[];
const FLAGS = "`-D` flags; other JVM options are ignored";

/** The variables that do more than set one key to their value. */
const DESCRIPTIONS: Readonly<Record<Image, Readonly<Record<string, string>>>> = {
  official: {
    ZOO_SERVERS: `the member lines, separated by spaces; by default ${code(DEFAULT_MEMBER)}`,
    ZOO_CFG_EXTRA: "further `key=value` lines of zoo.cfg, separated by spaces",
    ZOO_PORT: "`clientPort`, if `ZOO_SERVERS` is set and has no client ports",
    ZOO_CONF_DIR: `the directory of zoo.cfg; by default ${code(IMAGE_ENVIRONMENT.ZOO_CONF_DIR)}`,
    ZOO_DATA_DIR: "`dataDir`; by default, whichever of the [three images' directories](#defaults) has data or a volume",
    ZOO_DATA_LOG_DIR: `\`dataLogDir\`; by default ${code(IMAGE_ENVIRONMENT.ZOO_DATA_LOG_DIR)}, or \`/data/log\` if only \`/data\` is mounted`,
    ZOO_LOG_DIR: `the directory of the audit log; by default ${code(IMAGE_ENVIRONMENT.ZOO_LOG_DIR)}`,
    JVMFLAGS: FLAGS,
    SERVER_JVMFLAGS: FLAGS,
  },
  confluent: {
    ZOOKEEPER_SERVERS: "the members, numbered from 1, as in `a:2888:3888;b:2888:3888`",
    ZOOKEEPER_GROUPS: "`group.1`, `group.2` and so on, as in `1:2:3;4:5:6`",
    ZOOKEEPER_WEIGHTS: "`weight.1`, `weight.2` and so on, as in `1;1;1`",
  },
  bitnami: {
    ZOO_SERVERS: "the members, as in `a:2888:3888,b:2888:3888`; they are numbered from 1, unless each ends with `::ID`",
    ZOO_ENABLE_PROMETHEUS_METRICS: "whether the Prometheus endpoint runs",
    ZOO_TLS_CLIENT_ENABLE: "whether clients have a TLS port, by default 3181",
    ZOO_HC_TIMEOUT: "the timeout of `healthcheck.sh`, in seconds",
    ZOO_CFG_a_b: "the key `a.b`, for any key",
  },
};

export function containerReference(): string {
  return [...IMAGES.flatMap(sectionOf), "## Defaults", defaultsTable()].join("\n\n");
}

function sectionOf(image: Image): string[] {
  const rows = Object.entries(DESCRIPTIONS[image]).map(([variable, text]) => [code(variable), text]);
  const idle: string[] = [];
  const refused: string[] = [];
  for (const [variable, meaning] of Object.entries(VARIABLES[image])) {
    if (variable in DESCRIPTIONS[image]) continue;
    if (meaning.kind === "id")
      rows.unshift([code(variable), image === "confluent" ? "the id in `myid`" : "the id in `myid`; by default 1"]);
    else if (meaning.kind !== "ignored") rows.push([code(variable), effectOf(variable, meaning)]);
    else if (meaning.restricts === undefined) idle.push(code(variable));
    else refused.push(code(`${variable}=${meaning.restricts ? "yes" : "no"}`));
  }
  const parts = [`## ${TITLES[image]}`, table(["Variable", "Sets"], rows), `These have no effect: ${idle.join(", ")}.`];
  if (refused.length > 0)
    parts.push(
      `The server refuses to start with any of ${refused.join(", ")}. [Use a JAAS file](../operate/containers.md#logins) instead.`,
    );
  return parts;
}

/** Finds the key by giving the variable a value that is valid both as text and as a boolean. */
function effectOf(variable: string, meaning: Meaning): string {
  if (meaning.kind === "flags") return FLAGS;
  if (meaning.kind === "lines") {
    const key = /^([\w.-]+)=true$/.exec(String(meaning.lines("true", () => undefined)))?.[1];
    if (key !== undefined) return code(key) + remarkOn(key, meaning.needs);
  }
  throw new Error(`${variable} needs an entry in DESCRIPTIONS`);
}

function remarkOn(key: string, needs: string | undefined): string {
  const row = findRow(key);
  if (row === undefined || row.note !== undefined) return ", which has no effect";
  return needs === undefined ? "" : `, with ${code(`${needs}=yes`)}`;
}

/** The client port is left out: only Bitnami's image has it as a line, but it is 2181 in all. */
function defaultsTable(): string {
  const defaults = IMAGES.map(
    (image) => new Map(DEFAULT_LINES[image].map((line) => line.split("=") as [string, string])),
  );
  const keys = new Set(defaults.flatMap((values) => [...values.keys()]));
  keys.delete("clientPort");
  const directories = [code("dataDir"), ...IMAGES.map((image) => code(DATA_DIRECTORIES[image]))];
  const rows = [...keys].map((key) => [
    code(key),
    ...defaults.map((values) => values.get(key) ?? findRow(key)!.byDefault),
  ]);
  return table(["Key", ...Object.values(TITLES)], [directories, ...rows]);
}
