import type { Millis } from "../../core/actor.ts";
import type { DiskRequest } from "../world/disk/disk.ts";
import { MICROS_PER_MILLI } from "../base/time.ts";
import type { FaultWorld } from "./fault-kind.ts";
import type { Fault, ScheduledFault } from "./table.ts";
import { kindOf, targetsOf } from "./table.ts";
import type { ResolveName } from "./roles.ts";
import { resolveRoles, SERVER_ROLES } from "./roles.ts";
import { Triggers } from "./triggers.ts";
import type { SimHost } from "../world/host/host.ts";
import type { Traced } from "../world/kernel/trace.ts";
import type { FactListener, Observer } from "./fact-listener.ts";
import { observerOf } from "./fact-listener.ts";
import { World } from "../world/world.ts";
import type { WorldOptions } from "../world/world.ts";
import type { OptionNames } from "../../core/base/warnings.ts";
import { warnOfUnknownOptions } from "../../core/base/warnings.ts";

/** Options of a {@link Simulator}. */
export interface SimulatorOptions extends WorldOptions {
  /** Receive every host's protocol events. */
  readonly listeners?: readonly (Observer | FactListener)[];
  /** Faults to arm at the start. */
  readonly faults?: readonly ScheduledFault[];
  /** The hosts that have a role such as `leader` now. Without it, faults can name only hosts. */
  readonly hostsInRole?: ResolveName;
}

/** The retry interval of a fault that names a role, such as `leader`, that no server has now. */
const ROLE_RETRY: Millis = 5;

/**
 * Runs any actors in virtual time, with a simulated network, disks and faults. The same seed and inputs give the same
 * run, and the same {@link Simulator.hash}, on every JavaScript engine.
 */
export class Simulator extends World implements FaultWorld {
  readonly #observers: Observer[] = [];
  readonly #triggers: Triggers = new Triggers(this.network);
  readonly #hostsInRole: ResolveName | undefined;
  /** Counts `disarm` calls, so that `after` can tell that its call was cancelled. */
  #generation = 0;

  constructor(options: SimulatorOptions) {
    super(options);
    warnOfUnknownOptions("Simulator", options, SIMULATOR_OPTIONS);
    this.#hostsInRole = options.hostsInRole;
    for (const listener of [this.#triggers, ...(options.listeners ?? [])]) this.hear(listener);
    for (const fault of options.faults ?? []) this.arm(fault);
  }

  /** The number of faults whose trigger, such as a protocol event, has not occurred yet. */
  get faultsWaiting(): number {
    return this.#triggers.waiting;
  }

  /** Adds an observer. Throws a TypeError if it has none of an observer's methods. */
  override hear(listener: Observer | FactListener): void {
    const observer = observerOf(listener);
    if (observer.onFault !== undefined) this.#observers.push(observer);
    super.hear(observer);
  }

  /** Schedules a fault. Throws a RangeError for a trigger that needs the testing kit. */
  arm(scheduled: ScheduledFault): void {
    const { when, fault } = scheduled;
    if ("at" in when) return this.at(when.at, () => this.strike(fault));
    if ("process" in when) throw new RangeError('the triggers "logs" and "passes" need a process of the testing kit');
    this.#triggers.arm({ when, fault });
  }

  /** Injects a fault after the current event. Use it inside a listener or a tap. */
  strikeAfterEvent(fault: Fault): void {
    this.#triggers.fire(fault);
  }

  /** Calls `end` after `delay`, unless all faults are healed first. */
  after(delay: Millis, end: () => void): void {
    if (delay === Infinity) return;
    const generation = this.#generation;
    this.schedule(this.now + delay * MICROS_PER_MILLI, () => {
      if (generation === this.#generation) end();
    });
  }
  /** Cancels the faults that wait for a protocol point, and the calls of `after`. */
  disarm(): void {
    this.#generation++;
    this.#triggers.disarm();
  }

  /** Injects a fault now. One that names a vacant role waits for it, until all faults are healed. */
  strike(fault: Fault): void {
    const names = targetsOf(fault);
    if (!names.some((name) => this.#isRole(name))) return this.#inject(fault, fault);
    const resolved = resolveRoles(fault, this.#resolve);
    if (resolved.length === 0) this.after(ROLE_RETRY, () => this.strike(fault));
    for (const one of resolved) if (!("from" in one) || one.from !== one.to) this.#inject(one, fault);
  }

  /** A host may have the name of a role. */
  #isRole(name: string): boolean {
    return this.#hostsInRole !== undefined && SERVER_ROLES.includes(name) && !this.hasHost(name);
  }
  readonly #resolve: ResolveName = (name) => (this.#isRole(name) ? this.#hostsInRole!(name) : [name]);

  #inject(fault: Fault, scheduled: Fault): void {
    const kind = kindOf(fault);
    this.trace.begin(this.now, targetsOf(fault)[0] ?? "network", 0xff, "fault", 0, 0);
    this.trace.text(fault.kind);
    if (this.trace.wordy) this.trace.detail(kind.format(fault));
    this.trace.end();
    for (const observer of this.#observers) observer.onFault!(fault, scheduled);
    kind.inject(this, fault);
  }

  protected override crashesInEvent(host: SimHost): boolean {
    return this.#triggers.crashes(host.name, this.#resolve);
  }
  protected override afterEvent(host: SimHost, event: Traced, request?: DiskRequest): void {
    for (const fault of this.#triggers.afterEvent(host.name, event, request)) this.strike(fault);
  }
}

export const SIMULATOR_OPTIONS: OptionNames<SimulatorOptions> = {
  seed: true,
  network: true,
  latencies: true,
  onExit: true,
  listeners: true,
  faults: true,
  hostsInRole: true,
};
