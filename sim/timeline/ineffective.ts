/** Describes the values in a scenario that the run changes or ignores. They were always accepted, so are no errors. */
import { DEFAULT_ENSEMBLE_CONFIG, DEFAULT_SERVER_CONFIG } from "../../core/config.ts";
import { MICROS_PER_MILLI } from "../base/time.ts";
import { SIMULATED_ENSEMBLE } from "../ensemble/ensemble.ts";
import { sessionTimeoutsOf, slownessOf, tickOf } from "../scenario/bounds.ts";
import { namesRole } from "../faults/roles.ts";
import type { Fault } from "../faults/table.ts";
import { traitsOf } from "../faults/table.ts";
import { featureSettings } from "../scenario/features.ts";
import { FAST_NETWORK } from "../world/network/network.ts";
import type { Scenario } from "../scenario/scenario.ts";
import { clientsOf, serversOf } from "../scenario/scenario.ts";
import { list } from "../base/text.ts";
import { WRITTEN_INDEX } from "../base/repeat.ts";

/** A server keeps at least the default number. */
const COMMITTED_TXNS_MIN = DEFAULT_SERVER_CONFIG.commitLogCount;

export function formatIneffective(scenario: Scenario): string[] {
  return [
    ...changedTimeouts(scenario),
    ...ignoredSettings(scenario),
    ...ignoredTtls(scenario),
    ...idleFaults(scenario),
    ...shortTimeouts(scenario),
  ];
}

function changedTimeouts(scenario: Scenario): string[] {
  const [least, most] = sessionTimeoutsOf(scenario);
  const asking = (isChanged: (timeout: number) => boolean): string[] =>
    clientsOf({ clients: scenario.clients }).flatMap((name, i) => {
      const { sessionTimeout } = scenario.clients[i]!;
      return isChanged(sessionTimeout) ? [`${name} (${sessionTimeout} ms)`] : [];
    });
  const format = (how: string, clients: readonly string[], to: number): string[] =>
    clients.length === 0 ? [] : [`config.${how} the session timeout of ${list(clients)} to ${to} ms.`];
  const [long, short] = [asking((timeout) => timeout > most), asking((timeout) => timeout < least)];
  return [...format("maxSessionTimeout lowers", long, most), ...format("minSessionTimeout raises", short, least)];
}

/** Real servers would fail to elect a leader or to keep a session too, so the run's L1 or E2 needs its cause. */
function shortTimeouts(scenario: Scenario): string[] {
  const { network, disk, config, ensemble, clients, standalone } = scenario;
  const write = slownessOf(scenario);
  if (write === 0) return [];
  const [trip, sync] = [(2 * network.latency[1]) / MICROS_PER_MILLI, disk.sync[1] / MICROS_PER_MILLI];
  const settings = { ...DEFAULT_ENSEMBLE_CONFIG, ...SIMULATED_ENSEMBLE, ...ensemble };
  const { initLimit, syncLimit, electionConnectTimeout } = settings;
  const [least, most] = sessionTimeoutsOf(scenario);
  const session = Math.max(least, Math.min(most, ...clients.map(({ sessionTimeout }) => sessionTimeout)));
  const timeouts: (readonly [name: string, is: number, needs: number])[] = [["a session timeout", session, 6 * write]];
  if (standalone !== true)
    timeouts.push(
      ["ensemble.electionConnectTimeout", electionConnectTimeout, 2 * trip],
      ["ensemble.syncLimit × config.tickTime", syncLimit * tickOf(config), 2 * write],
      ["ensemble.initLimit × config.tickTime", initLimit * tickOf(config), 4 * trip + 12 * sync],
    );
  const short = timeouts.flatMap(([name, is, needs]) =>
    is < needs ? `${name} is ${is} ms and may need ${Math.ceil(needs)}` : [],
  );
  return short.length === 0 ? [] : [`Liveness may fail on so slow a network or disk: ${short.join("; ")}.`];
}

export function* ignoredSettings(scenario: Scenario): Iterable<string> {
  const { config, sizes, limits, network, clocks, voters } = scenario;
  if (config.commitLogCount !== undefined) {
    if (limits?.committedTxns !== undefined)
      yield "config.commitLogCount is ignored: limits.committedTxns replaces it.";
    else if (sizes !== undefined) yield "config.commitLogCount is ignored: sizes.txns replaces it.";
    else if (config.commitLogCount < COMMITTED_TXNS_MIN)
      yield `config.commitLogCount is raised to ${COMMITTED_TXNS_MIN}; sizes.txns can be lower.`;
  }
  const { window } = featureSettings(scenario, []).network;
  if (network.window !== window && network.window !== FAST_NETWORK.window)
    yield `network.window is ${window}, not ${network.window}: it follows sizes.bytes and the limits of send queues.`;
  const readers = clientsOf(scenario).filter((_, i) => scenario.clients[i]?.readOnly === true);
  if (readers.length > 0 && config.readOnlyModeEnabled !== true)
    yield `No server becomes read-only for ${list(readers)}: readOnly needs config.readOnlyModeEnabled.`;
  const servers = serversOf(scenario).length;
  if (clocks.length > servers)
    yield `Entries of clocks after the first ${servers} are ignored: there is one per server.`;
  for (const key of ["weights", "groups"] as const)
    if ((scenario[key]?.length ?? 0) > voters)
      yield `Entries of ${key} after the first ${voters} are ignored: there is one per voter.`;
  if (scenario.standalone !== true) return;
  const ignored = [
    ...(Object.keys(scenario.ensemble).length > 0 ? ["ensemble"] : []),
    ...(["trouble", "weights", "groups", "quorumSasl"] as const).filter((key) => Boolean(scenario[key])),
  ];
  if (ignored.length > 0) yield `A standalone server ignores ${list(ignored)}.`;
}

function idleFaults({ faults }: Scenario): string[] {
  const notes = faults.flatMap((entry, i) => {
    const why = whyIdle(entry.fault);
    return why === undefined ? [] : `faults.${WRITTEN_INDEX.get(entry) ?? i} has no effect: ${why}.`;
  });
  return [...new Set(notes)];
}

/** Undefined for a fault that can have an effect. */
export function whyIdle(fault: Fault): string | undefined {
  if ("from" in fault && fault.from === fault.to && !namesRole(fault)) return `"from" and "to" are both ${fault.from}`;
  if (!("host" in fault) || !fault.host.startsWith("client")) return undefined;
  if (fault.kind === "refuse") return `${fault.host} accepts no connections`;
  const { targets, restarts } = traitsOf(fault);
  const isOfDisk = fault.kind === "late" ? fault.event === "disk" : targets === "servers" && !restarts;
  return isOfDisk ? `${fault.host} has no disk` : undefined;
}

function ignoredTtls({ clients }: Scenario): string[] {
  const places = clients.flatMap(({ steps }, i) =>
    steps.flatMap((step, k) => {
      const parts = step.op === "multi" ? step.ops : [step];
      const isIgnored = parts.some((part) => "ttl" in part && part.mode?.endsWith("Ttl") !== true);
      return isIgnored ? [`clients.${i}.steps.${WRITTEN_INDEX.get(step) ?? k}`] : [];
    }),
  );
  return places.length === 0
    ? []
    : [`ttl is ignored without a mode that ends in "WithTtl": ${[...new Set(places)].join(", ")}.`];
}
