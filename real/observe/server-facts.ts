/** Condenses the servers' events to what the account of a run needs. */
import type { Millis } from "../../core/actor.ts";
import type { Micros } from "../../sim/base/time.ts";
import { MICROS_PER_MILLI } from "../../sim/base/time.ts";
import type { Observer } from "../../sim/faults/fact-listener.ts";
import { LeaderLog } from "../../sim/run/leader-log.ts";
import { silenceLimitOf } from "../../sim/scenario/bounds.ts";
import type { Scenario } from "../../sim/scenario/scenario.ts";
import { serversOf } from "../../sim/scenario/scenario.ts";
import type { OrderedEvents } from "./ordered-events.ts";

/** `host` has lost its quorum, or has stopped following a leader that goes on. */
interface Loss {
  readonly kind: "election" | "dropout";
  readonly at: Millis;
  readonly host: string;
}

export interface ServerFacts {
  readonly servers: readonly string[];
  /** After this time, a server gives a silent peer up. */
  readonly silenceLimit: Millis;
  readonly losses: readonly Loss[];
  /** The periods in which every server has served. */
  readonly healthy: readonly { readonly from: Millis; readonly to: Millis }[];
  /** When a txn has ended each session. */
  readonly closed: ReadonlyMap<bigint, Millis>;
}

/** Times count from `began`. The first election, which comes before that, is no loss. */
export function serverFactsOf(scenario: Scenario, events: OrderedEvents, began: Micros): ServerFacts {
  const [servers, silenceLimit] = [serversOf(scenario), silenceLimitOf(scenario)];
  const voters = servers.slice(0, scenario.voters);
  const isQuorum = (some: ReadonlySet<string>): boolean =>
    2 * voters.filter((one) => some.has(one)).length > voters.length;
  let now: Micros = 0;
  const leaders = new LeaderLog(() => now, isQuorum, silenceLimit);
  const [serving, closed] = [new Set<string>(), new Map<bigint, Millis>()];
  const healthy: { from: Millis; to: Millis }[] = [];
  const dropouts: Loss[] = [];
  const setServing = (host: string, serves: boolean): void => {
    if (serves === serving.has(host)) return;
    const at = toMillis(now);
    if (serving.size === servers.length) healthy.at(-1)!.to = at;
    if (serving.delete(host)) dropouts.push({ kind: "dropout", at, host });
    else if (serving.add(host).size === servers.length) healthy.push({ from: at, to: Infinity });
  };
  const observer: Observer = {
    onRole: (host, role, epoch) => setServing(host, epoch > 0 && role !== "readonly"),
    onExit: (host) => setServing(host, false),
    onSessionClosed: (_host, session) => void closed.set(session, closed.get(session) ?? toMillis(now)),
  };
  events.deliver(began, [leaders, observer], (instant) => (now = instant));

  const elections = leaders.changes.flatMap(({ at }, i, all): Loss | [] => {
    const host = all[i - 1]?.leader;
    return host === undefined ? [] : { kind: "election", at: toMillis(at), host };
  });
  const alone = dropouts.filter(({ at }) => elections.every((one) => Math.abs(one.at - at) > silenceLimit));
  return { servers, silenceLimit, losses: [...elections, ...alone].filter(({ at }) => at > 0), healthy, closed };
}

function toMillis(time: Micros): Millis {
  return Math.floor(time / MICROS_PER_MILLI);
}
