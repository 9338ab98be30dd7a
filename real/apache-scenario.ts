/** Runs a scenario's servers as Apache ZooKeeper: translates its settings, and names what Apache cannot do. */
import { spawnSync } from "node:child_process";
import { ExitCode, StartError } from "../net/system/start-error.ts";
import { FAST_ENSEMBLE } from "../sim/ensemble/ensemble.ts";
import type { ScheduledFault } from "../sim/faults/table.ts";
import { formatFault } from "../sim/faults/table.ts";
import type { Scenario } from "../sim/scenario/scenario.ts";
import { apacheClassPath, ApacheProcess } from "./servers/apache.ts";
import type { Launch } from "./servers/server-process.ts";
import { whyNotReal } from "./world.ts";

type Setting = keyof Scenario["config"] | keyof Scenario["ensemble"];

/** The settings that have the same name and unit in zoo.cfg. */
const KEYS: readonly string[] = [
  "tickTime",
  "initLimit",
  "syncLimit",
  "minSessionTimeout",
  "maxSessionTimeout",
  "maxClientCnxns",
  "snapCount",
  "globalOutstandingLimit",
  "flushDelay",
  "extendedTypesEnabled",
  "enforceQuota",
  "localSessionsEnabled",
  "localSessionsUpgradingEnabled",
  "reconfigEnabled",
] satisfies Setting[];
/** The settings that Apache reads from a system property. */
const PROPERTIES: Readonly<Record<string, string>> = {
  juteMaxBuffer: "jute.maxbuffer",
  readOnlyModeEnabled: "readonlymode.enabled",
  containerCheckInterval: "znode.container.checkIntervalMs",
  electionConnectTimeout: "zookeeper.cnxTimeout",
  minNotificationInterval: "zookeeper.fastleader.minNotificationInterval",
  maxNotificationInterval: "zookeeper.fastleader.maxNotificationInterval",
} satisfies Partial<Record<Setting, string>>;
/** With shorter ticks, JVMs that have just started time each other out. */
export const APACHE_TICK_MIN = 500;

function settingsOf({ config, ensemble }: Scenario): (readonly [name: string, value: string])[] {
  return Object.entries({ ...config, ...ensemble }).map(([name, value]) => [name, JSON.stringify(value)]);
}

/** The factor by which the scenario's times are stretched, unless the user chooses one. */
export function slowerForApache({ config }: Scenario): number {
  return Math.ceil(APACHE_TICK_MIN / (config.tickTime ?? FAST_ENSEMBLE.tickTime));
}

/** Throws a {@link StartError} if Apache ZooKeeper or Java is missing. */
export function requireApache(): void {
  apacheClassPath();
  const { error } = spawnSync("java", ["-version"], { stdio: "ignore" });
  if (error !== undefined) throw new StartError(`Apache's servers need java: ${error.message}`, ExitCode.invocation);
}

/** How to start a server, and the further lines of its zoo.cfg. `properties`: further system properties, as `key=value`. */
export function apacheServersOf(
  scenario: Scenario,
  properties: readonly string[] = [],
): { readonly launch: Launch; readonly lines: readonly string[] } {
  const settings = settingsOf(scenario);
  const flags = settings.flatMap(([name, value]) => (name in PROPERTIES ? `-D${PROPERTIES[name]}=${value}` : []));
  flags.push(...properties.map((property) => `-D${property}`));
  const lines = settings.flatMap(([name, value]) => (KEYS.includes(name) ? `${name}=${value}` : []));
  const classPath = apacheClassPath();
  return {
    launch: (server, events) => new ApacheProcess(classPath, server, events, flags),
    lines: ["admin.enableServer=false", "preAllocSize=64", ...lines],
  };
}

/** Our real servers support the fault, and Apache's do not. */
export function isLeftOutOnApache(fault: ScheduledFault): boolean {
  return "fact" in fault.when && whyNotReal(fault) === undefined;
}

/** One line for each part of a scenario that our real servers support, and Apache's do not. */
export function differencesOnApache(scenario: Scenario): string[] {
  const unknown = settingsOf(scenario).flatMap(([name]) => (KEYS.includes(name) || name in PROPERTIES ? [] : name));
  return [
    ...(unknown.length === 0 ? [] : [`left out: ${unknown.join(", ")} (not passed to Apache's servers)`]),
    ...scenario.faults
      .filter(isLeftOutOnApache)
      .map((one) => `left out: ${formatFault(one)} (Apache's servers report no protocol events)`),
  ];
}
