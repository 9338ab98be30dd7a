/** Collects the committed history of a standalone server, and the faults that relax the rules for it. */
import type { DiskOutcome } from "../../../core/actor.ts";
import { DISK_RETRY_INTERVAL } from "../../../core/limits.ts";
import type { Micros } from "../../base/time.ts";
import { MICROS_PER_MILLI } from "../../base/time.ts";
import { Health } from "../../checkers/health.ts";
import { rulesOf } from "../../checkers/history/check-history.ts";
import { StandaloneTerms } from "../../checkers/history/expiry.ts";
import type { StandaloneLog } from "../../checkers/standalone-log.ts";
import type { Observer } from "../../faults/fact-listener.ts";
import type { Simulator } from "../../faults/simulator.ts";
import type { Fault } from "../../faults/table.ts";
import { kindOf, traitsOf } from "../../faults/table.ts";
import { aftereffectsOf } from "../../scenario/bounds.ts";
import type { Scenario } from "../../scenario/scenario.ts";
import type { Admin } from "../../workload/admin.ts";
import type { DiskRequest } from "../../world/disk/disk.ts";
import type { Committed } from "./check-results.ts";

interface Setup {
  readonly scenario: Scenario;
  readonly world: () => Simulator;
  readonly log: StandaloneLog;
  readonly admin: Admin;
}

export class StandaloneHistory implements Observer {
  /** Register all of them. */
  readonly observers: readonly Observer[];
  readonly #setup: Setup;
  readonly #terms: StandaloneTerms;
  /** It hears only of the faults that slow something down. */
  readonly #health: Health;
  #diskFaultAt: Micros = Infinity;
  #lastDiskFailureAt: Micros = -Infinity;

  constructor(setup: Setup) {
    const { scenario, world } = setup;
    const now = (): Micros => world().now;
    this.#setup = setup;
    this.#terms = new StandaloneTerms(now);
    this.#health = new Health(now, aftereffectsOf(scenario), (host) => world().host(host).disk.slowUntil);
    this.observers = [this, this.#terms];
  }

  onFault(fault: Fault): void {
    if (fault.kind === "heal" || ["process", "latency"].includes(traitsOf(fault).slows)) this.#health.onFault(fault);
    // The faults that let a server exit are those of a full or failing disk.
    if (kindOf(fault).waives?.(fault, []).includes("uptime") === true)
      this.#diskFaultAt = Math.min(this.#diskFaultAt, this.#setup.world().now);
  }

  onDiskOp(host: string, _request: DiskRequest, outcome: DiskOutcome): void {
    this.#health.onDiskOp(host);
    if (outcome.kind === "failed" && outcome.error !== "missing") this.#lastDiskFailureAt = this.#setup.world().now;
  }

  committed(): Committed {
    const { scenario, log, admin } = this.#setup;
    const txns = log.history();
    return {
      chain: [...txns.map(({ header }) => header.zxid), ...log.restored].sort((a, b) => a - b),
      txns,
      // A zxid is used again if a crash came before the commit point, so only its last use can have taken effect.
      tookEffect: (zxid, restore) =>
        log.restored.has(zxid) && admin.restores.findLast(({ stored }) => stored.includes(zxid)) === restore,
      // A standalone server ignores the settings of an ensemble.
      rules: { ...rulesOf({ ...scenario, ensemble: {} }), diskFaultAt: this.#diskFaultAt },
      terms: this.#terms,
      health: this.#health,
      staleness: () => 0,
    };
  }

  /** Since when the server has run at its usual speed, and has taken writes. It notices free space at its next retry. */
  reapingSince(): Micros {
    const term = this.#terms.current;
    if (term === undefined) return Infinity;
    const retriedAt = this.#lastDiskFailureAt + DISK_RETRY_INTERVAL * MICROS_PER_MILLI;
    return Math.max(term.since, this.#health.affectedUntil(term.host), retriedAt);
  }
}
