/**
 * Applies the lines of zoo.cfg and the `-D` flags to a draft configuration, with Apache's precedence and tolerance.
 * Each known key has a row in a table (keys.ts). A finding of severity `strict` is a warning that fails `--strict`.
 */
import path from "node:path";
import { editDistance } from "../../core/base/edit-distance.ts";
import type { Findings } from "./findings.ts";
import { CONFIG_KEYS } from "./keys.ts";
import type { Property } from "./properties.ts";
import { PROTECTIONS } from "./protections.ts";
import type { ConfigDraft, KeyRow } from "./rows.ts";
import { isFileKey, isFlagOnlyKey, withoutPrefix } from "./system-properties.ts";
import { flag } from "./values.ts";

const EXACT: ReadonlyMap<string, KeyRow> = new Map(CONFIG_KEYS.map((row) => [row.key, row]));
const WILDCARD_ROWS: readonly KeyRow[] = CONFIG_KEYS.filter((row) => row.key.endsWith("*"));
/** Switches that remove a protection. Apache obeys only this exact value, and no message may suggest them. */
const UNSAFE = new Map([
  ["skipACL", { value: "yes", on: "ACLs are off", off: "ACLs are checked" }],
  ["forceSync", { value: "no", on: "fsync is off", off: "writes are synced" }],
]);
/** A fallback for an invalid value of these keys could be weaker than what was meant. */
const SECURITY =
  /^(secretSessionPasswords$|ssl\.|authProvider\.|security\.|admin\.serverAddress|DigestAuthenticationProvider\.digestAlg)/;
const PATH_KEY = /(Dir|\.dir|File|\.location|Path|\.config)$/;
const GUESS_LENGTH_MAX = 80;

export function findRow(key: string): KeyRow | undefined {
  return (
    EXACT.get(key) ?? WILDCARD_ROWS.find((row) => key.startsWith(row.key.slice(0, -1)) && key.length >= row.key.length)
  );
}

/** The property that decides each key. The last line wins, and a line that Apache reads wins over a flag. */
export function mergeProperties(
  lines: readonly Property[],
  flags: readonly Property[],
  findings: Findings,
): Map<string, Property> {
  const merged = new Map(lines.map((line) => [withoutPrefix(line.key), line]));
  for (const property of new Map(flags.map((each) => [each.key, each])).values()) {
    const key = withoutPrefix(property.key);
    const place = `${property.variable}: -D${property.key}`;
    const line = merged.get(key);
    const prefixed = key !== property.key;
    const spelledRight = prefixed !== isFlagOnlyKey(key) || key === "fsync.warningthresholdms";
    if (findRow(key) === undefined) findings.add("note", `${place} has no effect: unknown property`);
    else if (!spelledRight || isFileKey(key)) findings.add("warning", `${place} has no effect, as in Apache ZooKeeper`);
    else if (line !== undefined && !isIgnoredByApache(line))
      findings.add("note", `${place} is overridden by line ${line.line}`);
    else {
      merged.set(key, property);
      if (findRow(key)!.note === undefined) findings.add("note", `${place} is applied`);
    }
  }
  return merged;
}

/** `place` begins each message. */
export function applyProperty(draft: ConfigDraft, property: Property, place: string, findings: Findings): void {
  const key = withoutPrefix(property.key);
  const { value } = property;
  const row = findRow(key);
  if (row === undefined) return findings.add("strict", `${place}: unknown key${suggestKey(key)}`);
  if (property.lostBackslash && PATH_KEY.test(key)) findings.add("strict", `${place}: ${misreadPath(value)}`);
  const unsafe = UNSAFE.get(key);
  const fromProgram = property.line === 0 && property.variable === undefined;
  if (unsafe !== undefined && !fromProgram && value !== "yes" && value !== "no") {
    return findings.add("strict", `${place}: "${value}" has no effect: ${unsafe.off}, as in Apache ZooKeeper`);
  }
  const problem = row.apply(draft, value, key);
  if (problem === undefined) {
    const danger = unsafe?.value === value.toLowerCase() ? unsafe.on : undefined;
    if (row.note !== undefined || !isIgnoredByApache(property)) {
      if (danger !== undefined) findings.add(key === "skipACL" ? "warning" : "note", `${place}: ${danger}`);
    } else if (danger === undefined)
      findings.add("warning", `${place}: applied here, but Apache ZooKeeper ignores this line`);
    else
      findings.add("strict", `${place}: ${danger}, but Apache ZooKeeper ignores this line; remove it to match Apache`);
    return;
  }
  const fatal = SECURITY.test(key) ? value !== "" : isFileKey(key) && !isIgnoredByApache(property) && !row.optional;
  if (fatal || fromProgram) return findings.add("error", `${place}: ${problem}`);
  // Java's Boolean.parseBoolean takes anything but "true" for false. A mistyped "true" must not end a protection.
  const asFalse = row.kind === flag.name && !SECURITY.test(key) && PROTECTIONS.get(key)?.protectsWhen !== true;
  if (asFalse) row.apply(draft, "false", key);
  const effect = asFalse ? "read as false" : `default: ${row.byDefault || "none"}`;
  findings.add("strict", `${place}: ${problem} (${effect})`);
}

/** An earlier start may have stored data under the misread name. */
function misreadPath(value: string): string {
  const remedy = "write / in place of each backslash, and move any files from there to the path that you meant";
  return `is read as ${path.resolve(value)}, because a backslash is an escape in this file; ${remedy}`;
}

/** The value as the AdminServer may show it. An unknown key may be a misspelt password key. */
export function redact({ key, value }: Property): string {
  const row = findRow(withoutPrefix(key));
  const unknown = row === undefined || (row.note !== undefined && row.key.endsWith("*"));
  return unknown || /password|superDigest/i.test(key) ? "[hidden]" : value;
}

function isIgnoredByApache({ key, line }: Property): boolean {
  return line > 0 && (key !== withoutPrefix(key) || isFlagOnlyKey(key));
}

export function suggestKey(key: string): string {
  if (key.length > GUESS_LENGTH_MAX) return "";
  let nearest: string | undefined;
  let best = Math.floor(Math.max(2, key.length / 4)) + 1;
  for (const known of EXACT.keys()) {
    if (UNSAFE.has(known) || Math.abs(known.length - key.length) >= best) continue;
    const distance = editDistance(key.toLowerCase(), known.toLowerCase());
    if (distance < best) [nearest, best] = [known, distance];
  }
  return nearest === undefined ? "" : `; did you mean ${nearest}?`;
}
