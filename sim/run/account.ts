/** Compares what a scenario says with what its run did. */
import type { Millis } from "../../core/actor.ts";
import { DefaultMap } from "../base/default-map.ts";
import { WRITTEN_INDEX } from "../base/repeat.ts";
import type { Micros } from "../base/time.ts";
import { MICROS_PER_MILLI } from "../base/time.ts";
import type { FaultLog, Strike } from "../faults/fault-log.ts";
import type { Fault } from "../faults/table.ts";
import type { Scenario } from "../scenario/scenario.ts";
import { clientsOf } from "../scenario/scenario.ts";
import type { Call, ClientHistory } from "../workload/history.ts";
import type { Act } from "../workload/steps.ts";
import { isRequest } from "../workload/steps.ts";

/** What became of a fault. Times are in milliseconds. */
export interface FaultAccount {
  /** Its index in `faults`. The repetitions of a fault share one. */
  readonly index: number;
  /** A fault that another of the scenario's faults ends, such as a `heal`, is not cut short. */
  readonly outcome: "as written" | "never struck" | "no effect" | "cut short";
  /** Undefined if it was never injected. */
  readonly struckAt: Millis | undefined;
  /** 0 for a fault without a duration. */
  readonly lasted: Millis;
  /** The hosts, and the links as `from>to`, on which it had an effect. */
  readonly affected: readonly string[];
}

/** What became of a step. Times are in milliseconds. */
export interface StepAccount {
  /** The name of its client. */
  readonly client: string;
  /** Its index in the client's `steps`. The repetitions of a step share one. */
  readonly index: number;
  /** Its `at`. */
  readonly due: Millis;
  /** When the request was first sent, or the action was taken. Undefined if that never happened. */
  readonly sent: Millis | undefined;
  /** Undefined if there was no reply. */
  readonly answered: Millis | undefined;
}

/** What became of each fault and each step of a scenario, with one entry for each repetition. */
export interface Account {
  /** In the order of the scenario's faults. */
  readonly faults: readonly FaultAccount[];
  /** By client, and then in the order in which the steps run. */
  readonly steps: readonly StepAccount[];
}

export function accountOf(scenario: Scenario, log: FaultLog, history: ClientHistory): Account {
  return { faults: faultAccountsOf(scenario, log, history.now), steps: stepAccountsOf(scenario, history) };
}

function faultAccountsOf({ faults }: Scenario, log: FaultLog, now: Micros): FaultAccount[] {
  const byFault = new DefaultMap<Fault, Strike[]>(() => []);
  for (const strike of log.strikes) byFault.of(strike.scheduled).push(strike);
  const written = new Set(faults.map(({ fault }) => fault));
  const isCutShort = ({ until, dueUntil, endedBy, during }: Strike): boolean =>
    until < dueUntil && dueUntil < Infinity && during === undefined && !(endedBy && written.has(endedBy.scheduled));
  return faults.map((entry, i) => {
    const index = WRITTEN_INDEX.get(entry) ?? i;
    const strikes = byFault.get(entry.fault);
    if (strikes === undefined) return { index, outcome: "never struck", struckAt: undefined, lasted: 0, affected: [] };
    const affected = [...new Set(strikes.flatMap(({ effect }) => effect?.() ?? []))];
    const short = strikes.filter(isCutShort);
    const lengths = (short.length > 0 ? short : strikes).map(({ at, until }) => Math.min(until, now) - at);
    return {
      index,
      outcome: affected.length === 0 ? "no effect" : short.length > 0 ? "cut short" : "as written",
      struckAt: toMillis(strikes[0]!.at),
      lasted: lengths.reduce((a, b) => Math.max(a, b)) / MICROS_PER_MILLI,
      affected,
    };
  });
}

function stepAccountsOf(scenario: Scenario, { calls, stepsTakenAt }: ClientHistory): StepAccount[] {
  // A client that retries sends a request several times.
  const attempts = new DefaultMap<string, DefaultMap<Act, Call[]>>(() => new DefaultMap(() => []));
  for (const call of calls) attempts.of(call.client).of(call.request).push(call);
  const names = clientsOf({ clients: scenario.clients });
  return scenario.clients.flatMap(({ steps }, i) => {
    const client = names[i]!;
    return steps.map((step, k) => {
      const own = attempts.of(client).get(step);
      return {
        client,
        index: WRITTEN_INDEX.get(step) ?? k,
        due: step.at,
        sent: toMillis(isRequest(step) ? own?.[0]!.asked : stepsTakenAt.get(client)?.[k]),
        answered: toMillis(own?.at(-1)!.answered),
      };
    });
  });
}

function toMillis(time: Micros = Infinity): Millis | undefined {
  return time === Infinity ? undefined : time / MICROS_PER_MILLI;
}
