/**
 * How the servers of a chaos run are configured and launched: Vivarium's, with the guarantees of the `target`, or with
 * `apache`, Apache ZooKeeper's.
 */
import type { Millis } from "../../core/actor.ts";
import { findRow } from "../../net/config/apply.ts";
import { isFlagOnlyKey, systemProperties, withoutPrefix } from "../../net/config/system-properties.ts";
import type { Scenario } from "../../sim/scenario/scenario.ts";
import { scenario } from "../../sim/scenario/scenario.ts";
import { withDefaults } from "../adapt-scenario.ts";
import { APACHE_TICK_MIN, apacheServersOf } from "../apache-scenario.ts";
import type { Launch } from "../servers/server-process.ts";
import { ServerProcess } from "../servers/server-process.ts";
import { Refusal } from "./refusal.ts";
import type { Settings } from "./schedule.ts";
import type { Workload } from "./workload.ts";
import { serverLines } from "./workload.ts";

export interface ServerSetup {
  readonly launch: Launch;
  /** For every zoo.cfg. */
  readonly lines: readonly string[];
}

const TICKS_PER_SESSION = 10;
/** In session timeouts. It is the ratio of Apache's sample zoo.cfg to the shortest session that it grants. */
export const APACHE_SYNC_LIMIT = 2.5;
/** As in Apache's sample zoo.cfg. After a split election, a leader without followers waits for `initLimit`. */
const INIT_LIMIT_MAX: Millis = 20_000;
/** An expiry can be 1.5 ticks late, and must still fall within a fault of 1.5 session timeouts. */
export const APACHE_SESSION_MIN: Millis = 4 * APACHE_TICK_MIN;

export function tickOf({ sessionTimeout, apache }: Settings): Millis {
  const tick = Math.ceil(sessionTimeout / TICKS_PER_SESSION);
  return apache ? Math.max(tick, APACHE_TICK_MIN) : tick;
}

/** `set`: the lines of `--set`. */
export function scenarioOf(settings: Settings, set: readonly string[] = []): Scenario {
  const { seed, servers, target, sessionTimeout } = settings;
  const tickTime = tickOf(settings);
  const config = { tickTime, minSessionTimeout: sessionTimeout, maxSessionTimeout: sessionTimeout };
  const ticks = Math.ceil((APACHE_SYNC_LIMIT * sessionTimeout) / tickTime);
  const initTicks = Math.min(2 * ticks, Math.ceil(INIT_LIMIT_MAX / tickTime));
  // A server prefers the scenario's settings to those of its zoo.cfg.
  const [syncLimit = ticks, initLimit = initTicks] = [numberIn(set, "syncLimit"), numberIn(set, "initLimit")];
  const limits = target === "apache" && { ensemble: { syncLimit, initLimit } };
  const adapted = withDefaults(scenario({ name: "chaos", seed, voters: servers, config, ...limits }));
  // These servers keep their own default, or the value of a `--set`.
  const { emptyStartNeedsAllVoters: _, ...ensemble } = adapted.ensemble;
  return { ...adapted, ensemble };
}

function numberIn(set: readonly string[], key: string): number | undefined {
  const line = set.map(withoutPrefix).findLast((one) => one.startsWith(`${key}=`));
  // `checkServerConfig` refuses a value that is no number.
  return line === undefined ? undefined : Number(line.slice(key.length + 1));
}

/** Throws a {@link Refusal} for a `--set` that would break the run or have no effect. */
export function serverSetupOf(workload: Workload, settings: Settings): ServerSetup {
  if (settings.apache) return apacheSetupOf(workload, settings);
  return {
    launch: (server, events) => new ServerProcess(server, events, { bundled: true, flags: true }),
    lines: serverLines(workload, settings),
  };
}

function apacheSetupOf(workload: Workload, settings: Settings): ServerSetup {
  // Apache ignores a line that has the prefix `zookeeper.`.
  const set = workload.set.map(withoutPrefix);
  const own = serverLines({ ...workload, set }, settings);
  for (const line of set) {
    const key = line.split("=", 1)[0]!;
    const why = whyNotOnApache(key);
    if (why !== undefined) throw new Refusal(`--set ${key} cannot be used with --apache: ${why}`);
  }
  const inherited = systemProperties(process.env, ["SERVER_JVMFLAGS"]).map(({ key, value }) => `${key}=${value}`);
  const { launch, lines } = apacheServersOf(scenarioOf(settings), [...own.filter(isFlagOnlyKey), ...inherited]);
  return { launch, lines: [...lines, ...own] };
}

function whyNotOnApache(key: string): string | undefined {
  if (key === "4lw.commands.whitelist") return "chaos reads the servers' roles with four-letter words";
  if (key === "localSessionsEnabled") return "Apache's servers do not report the end of a local session";
  return findRow(key)?.meaning.includes("(not in Apache)") ? "only Vivarium's servers have this key" : undefined;
}
