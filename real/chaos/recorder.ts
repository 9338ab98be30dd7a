/** Collects the facts of one chaos run, for its account. */
import type { Scenario } from "../../sim/scenario/scenario.ts";
import type { Facts } from "../account.ts";
import type { Injector, Struck } from "../control/injector.ts";
import type { Planned } from "../control/records.ts";
import { serverFactsOf } from "../observe/server-facts.ts";
import { SessionLog } from "../observe/session-log.ts";
import type { Schedule } from "./schedule.ts";
import type { Sections } from "./sections.ts";

export interface RunFacts extends Facts {
  /** Those of the schedule, and then those that the control API or the end of the run has injected. */
  readonly faults: readonly (Planned | Struck)[];
}

export class Recorder {
  /** Unlike the injector's list, it keeps all. */
  readonly struck: Struck[] = [];
  readonly #injector: Injector;
  readonly #scenario: Scenario;
  readonly #schedule: Schedule;
  readonly #log: SessionLog;

  /** Create it when the servers serve, and before a command starts. */
  constructor(injector: Injector, scenario: Scenario, schedule: Schedule) {
    this.#injector = injector;
    this.#scenario = scenario;
    this.#schedule = schedule;
    this.#log = new SessionLog(injector.ensemble.network, () => injector.now, schedule.sessionTimeout);
  }

  /** Until now. */
  facts({ stays }: Sections, withoutEffect: ReadonlySet<Struck>): RunFacts {
    const { ensemble, now } = this.#injector;
    const { sessions, delays, drops } = this.#log;
    this.#log.poll();
    const faults: (Planned | Struck)[] = [...this.#schedule.faults];
    const strikes = this.struck.map((one) => {
      const index = this.#schedule.faults.findIndex(
        ({ fault, when }) => when === one.when && fault.kind === one.fault.kind,
      );
      return [index < 0 ? faults.push(one) - 1 : index, { ...one, hadEffect: !withoutEffect.has(one) }] as const;
    });
    const servers = serverFactsOf(this.#scenario, ensemble.events.outline, ensemble.began);
    return { ...servers, faults, strikes: new Map(strikes), calmAt: now, sessions, delays, drops, stays };
  }

  stop(): void {
    this.#log.stop();
  }
}
