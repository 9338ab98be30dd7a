/** Turns a container's environment into lines of zoo.cfg, a server id and `-D` flags, and reports what it leaves out. */
import type { Findings } from "../config/findings.ts";
import type { MisspeltVariable } from "../config/mistyped-protections.ts";
import { parseProperties } from "../config/properties.ts";
import type { Property } from "../config/properties.ts";
import { readValueFile } from "../system/read-file.ts";
import { isFileKey, systemProperties, withoutPrefix } from "../config/system-properties.ts";
import type { Environment } from "../config/system-properties.ts";
import { chooseImage } from "./image.ts";
import { misspeltVariables } from "./misspelt-variables.ts";
import type { Mounts } from "./mounts.ts";
import {
  booleanOf,
  DEFAULT_LINES,
  DEFAULT_MEMBER,
  IMAGE_ENVIRONMENT,
  IMAGE_NAMES,
  isKeyVariable,
  key,
  VARIABLES,
} from "./variables.ts";
import type { Image, Meaning } from "./variables.ts";

export interface Setting {
  /** A line of zoo.cfg, or the server's id. */
  readonly text: string;
  /** Absent for a default. */
  readonly variable?: string;
}

export interface ContainerSettings {
  /** The image for which the variables were written. */
  readonly image: Image;
  /** The variables that are set. */
  readonly given: ReadonlyMap<string, string>;
  /** By key. */
  readonly lines: ReadonlyMap<string, Setting>;
  /** The `-D` flags of all variables. */
  readonly flags: readonly Property[];
  readonly misspelt: readonly MisspeltVariable[];
  readonly id: Setting | undefined;
}

/** Kubernetes sets these for each Service, and so do Docker's links. A Service may be named `zookeeper-client`. */
const SERVICE_NAME = /_SERVICE_(HOST|PORT)(_|$)|_PORT_\d+_(TCP|UDP|SCTP)(_|$)/;
const SERVICE_VALUE = /^(tcp|udp|sctp):\/\//;
/** Lines without which a server would admit more than it was meant to. */
const RESTRICTING = new RegExp(
  String.raw`^(secureClientPort=|admin\.enableServer=false|\S+Address=(?!0\.0\.0\.0$)|\S+\.clientAuth=need|` +
    String.raw`(sslQuorum|enforce\.auth\.enabled|\S*Require\w*SASL\w*|admin\.(forceHttps|needClientAuth))=true)`,
  "i",
);

/** Lines with which a server admits more than its ACLs do. */
const ADMITTING = /^(skipACL=(yes|true)|\S+\.super(User|Digest)=)/i;

export function valuesOf(text: string): Map<string, string> {
  const read = parseProperties(text);
  return new Map(read.kind === "read" ? read.properties.map((each) => [each.key, each.value]) : []);
}

export function valuesOfLines({ lines }: ContainerSettings): Map<string, string> {
  return valuesOf(Array.from(lines.values(), ({ text }) => text).join("\n"));
}

export function keyOf(line: string): string {
  return line.split(/[=:]/, 1)[0]!;
}

/** Never quotes a value, which may be a password. */
export function reportUnused(variable: string, lines: readonly string[], reason: string, findings: Findings): void {
  // The official image's variables never stop a start: files rely on a zoo.cfg that overrides them.
  if (!(variable in VARIABLES.official) && lines.some((line) => RESTRICTING.test(line.slice(0, 200))))
    findings.add("error", `${variable} would restrict access, but has no effect: ${reason}`);
  else findings.add("warning", `${variable} has no effect: ${reason}`);
}

export function readSettings(env: Environment, findings: Findings, mounts: Mounts): ContainerSettings {
  const given = givenVariables(env, findings);
  const { image, rivals } = chooseImage(given, mounts, findings);
  const flagVariables: string[] = [];
  const lines = new Map<string, Setting>(DEFAULT_LINES[image].map((text) => [keyOf(text), { text }]));
  let id: Setting | undefined;

  for (const [variable, meaning, isForeign] of meanings(given, image)) {
    const value = given.get(variable)!;
    const unused = (reason: string, lost: readonly string[] = []): void =>
      reportUnused(
        variable,
        lost.filter((text) => lines.get(keyOf(text))?.text !== text),
        reason,
        findings,
      );
    const foreign = `the other variables are those of ${IMAGE_NAMES[image]}`;
    if (meaning.kind === "ignored") reportIgnored(variable, value, meaning, findings);
    else if (meaning.kind === "id") {
      // Otherwise all members would have the default id.
      if (isForeign && id !== undefined) unused(foreign);
      else id = override(id, { text: value, variable }, "myid", findings);
    } else if (meaning.kind === "flags") {
      const properties = systemProperties(env, [variable]).map((each) => `${withoutPrefix(each.key)}=${each.value}`);
      if (properties.length === 0) unused("there is no JVM here");
      else if (isForeign) unused(foreign, properties);
      else flagVariables.push(variable);
    } else if (meaning.kind === "lines") {
      const result = meaning.lines(value, (name) => given.get(name));
      if (meaning.needs !== undefined && booleanOf(given.get(meaning.needs) ?? "") !== true)
        unused(`${meaning.needs} is off`);
      else if (isForeign) unused(foreign, typeof result === "string" ? [] : result);
      else if (typeof result === "string") findings.add("error", `${variable}: ${result}`);
      else if (variable === "ZOO_PORT" && result.length === 0) unused("a client port follows the ; in ZOO_SERVERS");
      else if (!(variable in VARIABLES.official) && result.some(isNotOneLine))
        findings.add("error", `${variable}: has a line break, or ends with a backslash`);
      else {
        for (const text of result)
          lines.set(keyOf(text), override(lines.get(keyOf(text)), { text, variable }, keyOf(text), findings));
      }
    }
  }
  const implied = impliedLine(image, given, lines);
  if (implied !== undefined && !lines.has(keyOf(implied))) lines.set(keyOf(implied), { text: implied });
  const flags = systemProperties(Object.fromEntries(given), [...flagVariables, "SERVER_JVMFLAGS", "JVMFLAGS"]);
  // A default line would override the flag. The official image's do.
  for (const name of image === "official" ? [] : flags.map((flag) => withoutPrefix(flag.key)))
    if (!isFileKey(name) && lines.get(name)?.variable === undefined) lines.delete(name);
  const flagLines = flags.map((each) => ({ ...each, text: `${withoutPrefix(each.key)}=${each.value}` }));
  for (const { text, variable = "" } of rivals.length > 0 ? [...lines.values(), ...flagLines] : []) {
    if (!ADMITTING.test(text.slice(0, 200)) || variable in VARIABLES.official) continue;
    findings.add(
      "error",
      `${variable} would bypass ACLs, but another image ignores it, and that image's ${rivals.join(", ")} is set too; ` +
        "remove the variables of the image that you do not use",
    );
  }
  return { image, given, lines, flags, misspelt: misspeltVariables(given, findings), id };
}

function givenVariables(env: Environment, findings: Findings): Map<string, string> {
  const given = new Map<string, string>();
  for (const [variable, value = ""] of Object.entries(env)) {
    if (value.trim() === "" || value === IMAGE_ENVIRONMENT[variable]) continue;
    if (!SERVICE_NAME.test(variable) && !SERVICE_VALUE.test(value)) given.set(variable, value.trim());
  }
  for (const variable of Object.keys({ ...VARIABLES.official, ...VARIABLES.bitnami })) {
    const file = given.get(`${variable}_FILE`);
    if (file === undefined) continue;
    given.delete(`${variable}_FILE`);
    const value = findings.attempt(() => readValueFile(file, `${variable}_FILE`).trim());
    if (value) given.set(variable, value);
  }
  return given;
}

/** The given variables in the order of their precedence. The official image's count beside those of any other. */
function meanings(given: ReadonlyMap<string, string>, image: Image): [string, Meaning, isForeign: boolean][] {
  const { ZOO_CFG_EXTRA, ...own } = { ...VARIABLES.official, ...VARIABLES[image] };
  const table: Record<string, Meaning> = { ...own, ZOO_CFG_EXTRA: ZOO_CFG_EXTRA! };
  const foreign: Record<string, Meaning> = { ...VARIABLES.confluent, ...VARIABLES.bitnami };
  // These would contradict the members and the port that another image's variables give.
  for (const variable of { official: [], bitnami: ["ZOO_PORT"], confluent: ["ZOO_PORT", "ZOO_SERVERS"] }[image]) {
    delete table[variable];
    foreign[variable] = VARIABLES.official[variable]!;
  }
  for (const variable of [...given.keys()].toSorted()) {
    if (isKeyVariable(variable))
      (image === "bitnami" ? table : foreign)[variable] = key(variable.slice("ZOO_CFG_".length).replaceAll("_", "."));
    else if (/^(ZOO|ZOOKEEPER|KAFKA)_/.test(variable))
      foreign[variable] ??= { kind: "ignored", reason: "it is no variable of this image" };
  }
  return [...new Set([...Object.keys(table), ...Object.keys(foreign)])]
    .filter((variable) => given.has(variable))
    .map((variable) => [variable, table[variable] ?? foreign[variable]!, !(variable in table)]);
}

function reportIgnored(
  variable: string,
  value: string,
  { reason, restricts }: Meaning & { kind: "ignored" },
  findings: Findings,
): void {
  if (restricts === undefined) findings.add("warning", `${variable} has no effect: ${reason}`);
  else if (booleanOf(value) !== !restricts)
    findings.add("error", `${variable} would restrict access, but has no effect: ${reason}`);
}

function override(earlier: Setting | undefined, later: Setting, name: string, findings: Findings): Setting {
  if (earlier?.variable !== undefined && earlier.text !== later.text)
    findings.add("warning", `${earlier.variable}: its ${name} is overridden by ${later.variable!}`);
  return later;
}

/** Backslashes are escapes, as in the images that these variables come from. An odd one would join the next line. */
function isNotOneLine(line: string): boolean {
  return /[\r\n]/.test(line) || line.replaceAll("\\\\", "").endsWith("\\");
}

/** The client port, where no variable gives one. */
function impliedLine(
  image: Image,
  given: ReadonlyMap<string, string>,
  lines: ReadonlyMap<string, Setting>,
): string | undefined {
  if (image === "official") return given.has("ZOO_SERVERS") ? undefined : DEFAULT_MEMBER;
  return lines.has("secureClientPort") ? undefined : "clientPort=2181";
}
