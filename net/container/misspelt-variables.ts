/** Finds the variables whose names are almost those of an image, and what they would set. */
import type { Findings } from "../config/findings.ts";
import { nearest } from "../config/mistyped-protections.ts";
import type { MisspeltVariable } from "../config/mistyped-protections.ts";
import { systemProperties, withoutPrefix } from "../config/system-properties.ts";
import { booleanOf, VARIABLES } from "./variables.ts";
import type { Meaning } from "./variables.ts";

const MEANINGS: Readonly<Record<string, Meaning>> = {
  ...VARIABLES.confluent,
  ...VARIABLES.bitnami,
  ...VARIABLES.official,
  JVMFLAGS: { kind: "flags" },
  SERVER_JVMFLAGS: { kind: "flags" },
};

/** Whether a lost setting stops the start depends on the whole configuration, so net/config decides that. */
export function misspeltVariables(given: ReadonlyMap<string, string>, findings: Findings): MisspeltVariable[] {
  const found: MisspeltVariable[] = [];
  for (const [variable, value] of given) {
    if (variable in MEANINGS) continue;
    for (const meant of nearest(variable, Object.keys(MEANINGS))) {
      const meaning = MEANINGS[meant]!;
      if (meaning.kind === "ignored" && meaning.restricts !== undefined && booleanOf(value) === meaning.restricts)
        findings.add(
          "error",
          `${variable} resembles ${meant}, which would restrict access, but has no effect: ${meaning.reason}`,
        );
      for (const [key, asked] of settingsOf(meaning, value, given))
        found.push({ variable, meant, key: withoutPrefix(key), value: asked });
    }
  }
  return found;
}

function settingsOf(
  meaning: Meaning,
  value: string,
  given: ReadonlyMap<string, string>,
): [key: string, value: string][] {
  if (meaning.kind === "flags") return systemProperties({ value }, ["value"]).map((flag) => [flag.key, flag.value]);
  if (meaning.kind !== "lines" || (meaning.needs !== undefined && !booleanOf(given.get(meaning.needs) ?? "")))
    return [];
  const lines = meaning.lines(value, (name) => given.get(name));
  if (typeof lines === "string") return [];
  return lines.map((line) => line.split("=")).map(([key, ...rest]) => [key!, rest.join("=")]);
}
