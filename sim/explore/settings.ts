/** Parses and formats `explore --set`: settings for all scenarios, such as `syncLimit=2,tickTime=2000`. */
import * as v from "valibot";
import type { EnsembleConfig, ServerConfig } from "../../core/config.ts";
import type { SettingsKind } from "../scenario/settings.ts";
import { ENSEMBLE_SETTINGS, SERVER_SETTINGS } from "../scenario/settings.ts";
import { ScenarioError } from "../scenario/scenario.ts";

/** Settings, as in a scenario. */
export interface Settings {
  /** Overrides of the server settings. */
  readonly config?: Partial<ServerConfig>;
  /** Overrides of the ensemble settings. */
  readonly ensemble?: Partial<EnsembleConfig>;
}

/** Throws a {@link ScenarioError}. */
export function readSettings(line: string): Settings {
  const pairs = line.split(",").map((pair): [name: string, value: string] => {
    const [name, value = ""] = pair.split("=") as [string, string?];
    return [name.trim(), value.trim()];
  });
  const names = [...SERVER_SETTINGS.names, ...ENSEMBLE_SETTINGS.names];
  const unknown = pairs.find(([name]) => !names.includes(name));
  if (unknown !== undefined) throw new ScenarioError(`no setting is "${unknown[0]}"; there are ${names.join(", ")}`);
  const config = settingsOf(SERVER_SETTINGS, pairs);
  const ensemble = settingsOf(ENSEMBLE_SETTINGS, pairs);
  return { ...(config && { config }), ...(ensemble && { ensemble }) };
}

/** The inverse of `readSettings`. It sorts by name, so equal settings give equal text. */
export function writeSettings({ config, ensemble }: Settings): string {
  const parts = Object.entries({ ...config, ...ensemble }).sort(([one], [other]) => (one < other ? -1 : 1));
  return parts.map(([name, value]) => `${name}=${value as string}`).join(",");
}

/** The server settings or the ensemble settings among `pairs`; undefined if there are none. */
function settingsOf<T>(
  { names, schema }: SettingsKind<T>,
  pairs: readonly (readonly [string, string])[],
): Partial<T> | undefined {
  const own = pairs.filter(([name]) => names.includes(name));
  if (own.length === 0) return undefined;
  const result = v.safeParse(schema, Object.fromEntries(own.map(([name, text]) => [name, valueOf(text)])));
  if (result.success) return result.output;
  throw new ScenarioError(result.issues[0].message);
}

function valueOf(text: string): string | number | boolean {
  if (text === "true" || text === "false") return text === "true";
  return text === "" || Number.isNaN(Number(text)) ? text : Number(text);
}
