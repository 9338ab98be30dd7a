import type { Millis } from "../../core/actor.ts";
import type { DiskRequest } from "../world/disk/disk.ts";
import { MICROS_PER_MILLI } from "../base/time.ts";
import type { FaultWorld } from "./fault-kind.ts";
import type { Fault, ScheduledFault } from "./table.ts";
import { formatEffect, kindOf, targetsOf } from "./table.ts";
import type { ResolveName } from "./roles.ts";
import { resolveRoles, SERVER_ROLES } from "./roles.ts";
import { Triggers } from "./triggers.ts";
import type { SimHost } from "../world/host/host.ts";
import type { Traced } from "../world/kernel/trace.ts";
import type { FactListener, Observer } from "./fact-listener.ts";
import { observerOf } from "./fact-listener.ts";
import { World } from "../world/world.ts";
import type { HostOptionsInput, RunLimits, WorldOptions } from "../world/world.ts";
import type { OptionNames } from "../../core/base/options.ts";
import { requireKnownOptions } from "../../core/base/options.ts";
import { warnOnce } from "../../core/base/warnings.ts";
import type { Strike } from "./fault-log.ts";
import { FaultLog } from "./fault-log.ts";
import { FaultCheck } from "./fault-check.ts";
import type { Exit } from "../world/host/types.ts";
import { warnOfUnknownTrigger } from "./when.ts";
import type { FaultInput, ScheduledFaultInput, WithFaultInputs } from "./input.ts";
import { faultOf, scheduledOf } from "./input.ts";
import { escapeControls, escapeLine } from "../../core/base/printable.ts";
import { formatLog } from "../world/kernel/payload.ts";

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
 *
 * `world.trace.record()` keeps a transcript of the actors' events, with their log lines and the payloads that are
 * text. `findDivergence` finds where two runs of one seed first differ.
 *
 * The network, each host, each disk and each client draw from their own random stream, so a change in one does not
 * reshuffle the others. Inside a handler, the platform's clocks, timers and randomness throw.
 *
 * An error in a handler ends that process, and is passed to `onExit`. Without `onExit`, it is printed as a warning,
 * and so is a `halt` with a code other than 0.
 *
 * ```js
 * import { idle } from "vivarium/core";
 * import { Simulator } from "vivarium/sim";
 *
 * function boot() {
 *   let renewAt = Infinity;
 *   const renew = ({ now }) => {
 *     if (now > renewAt + 200) throw new Error("the lease has expired");
 *     renewAt = now + 100;
 *   };
 *   return { ...idle, onStarted: renew, onDeadline: renew, deadline: () => renewAt };
 * }
 *
 * const world = new Simulator({
 *   seed: 1,
 *   faults: [{ when: { at: 250 }, fault: { kind: "pause", host: "holder", lasts: 500 } }],
 *   onExit: (host, exit) => console.log(`${host.name}: ${exit.kind === "threw" ? exit.error.message : exit.kind}`),
 * });
 * world.addHost({ name: "holder", boot }).start();
 * world.run({ until: 1000 }); // holder: the lease has expired
 * ```
 */
export class Simulator extends World implements FaultWorld {
  /** @internal */
  readonly faultLog: FaultLog = new FaultLog(() => this.now);
  /** @internal An ensemble has none: scenarios and the testing kit validate their faults before the run. */
  faultCheck: FaultCheck | undefined = new FaultCheck();
  readonly #observers: Observer[] = [];
  readonly #triggers: Triggers = new Triggers(this.network);
  readonly #hostsInRole: ResolveName | undefined;
  /** Counts `disarm` calls, so that `after` can tell that its call was cancelled. */
  #generation = 0;
  /** The strike whose `inject` is running. What that schedules with `after` is its end. */
  #injecting: Strike | undefined;
  /** The faults that wait for a protocol event or a role. */
  readonly #waiting = new Set<Fault>();

  constructor(options: WithFaultInputs<SimulatorOptions>) {
    super(options);
    requireKnownOptions("Simulator", options, { ...SIMULATOR_OPTIONS, disk: true });
    this.#hostsInRole = options.hostsInRole;
    super.hear({ onExit: (host) => this.faultLog.exited(host) });
    if ((options.onExit?.length ?? 0) < 2) super.hear({ onExit: (host, _power, exit) => warnOfError(host, exit) });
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

  override addHost(options: HostOptionsInput): SimHost {
    if (this.faultCheck !== undefined) this.#prepareForOwnActors();
    return super.addHost(options);
  }

  #prepareForOwnActors(): void {
    const { trace } = this;
    if (trace.showsText) return;
    trace.showsText = true;
    super.hear({ onLog: (_host, ...line) => void (trace.wordy && trace.effect(formatLog(...line))) });
  }

  override run(limits: RunLimits = {}): ReturnType<World["run"]> {
    const end = super.run(limits);
    this.faultCheck?.afterRun(() => this.#namesForFaults());
    return end;
  }

  #namesForFaults(): string[] {
    const roles = this.#hostsInRole === undefined ? [] : SERVER_ROLES;
    return [...Array.from(this.hosts(), ({ name }) => name), ...roles];
  }

  /** Schedules a fault. Throws a RangeError for a trigger that needs the testing kit. */
  arm(given: ScheduledFaultInput): void {
    const scheduled: ScheduledFault = scheduledOf(given);
    const { when, fault } = scheduled;
    this.faultCheck?.onScheduled(scheduled);
    if ("at" in when) return this.at(when.at, () => this.strike(fault));
    if ("process" in when) throw new RangeError('the triggers "logs" and "passes" need a process of the testing kit');
    warnOfUnknownTrigger(when);
    this.#waiting.add(fault);
    this.#triggers.arm({ when, fault });
  }

  /** Injects a fault after the current event. Use it inside a listener or a tap. */
  strikeAfterEvent(fault: FaultInput): void {
    this.#triggers.fire(faultOf(fault));
  }

  /** Calls `end` after `delay`, unless all faults are healed first. */
  after(delay: Millis, end: () => void): void {
    if (delay === Infinity) return;
    const [generation, strike] = [this.#generation, this.#injecting];
    this.schedule(this.now + delay * MICROS_PER_MILLI, () => {
      if (generation !== this.#generation) return;
      end();
      if (strike !== undefined) this.faultLog.settle(strike);
    });
  }
  /** Cancels the faults that wait for a protocol point, and the calls of `after`. */
  disarm(): void {
    this.#generation++;
    this.#waiting.clear();
    this.#triggers.disarm();
  }
  /** The hosts of the faults that a heal would end or cancel now. */
  healable(): readonly string[] {
    return [...this.faultLog.healable.map(({ fault }) => fault), ...this.#waiting].flatMap(targetsOf);
  }

  /** Injects a fault now. One that names a vacant role waits for it, until all faults are healed. */
  strike(given: FaultInput): void {
    const fault = faultOf(given);
    this.#waiting.delete(fault);
    const names = targetsOf(fault);
    if (!names.some((name) => this.#isRole(name))) return this.#inject(fault, fault);
    const resolved = resolveRoles(fault, this.#resolve);
    if (resolved.length === 0) {
      this.#waiting.add(fault);
      this.after(ROLE_RETRY, () => this.strike(fault));
    }
    for (const one of resolved) if (!("from" in one) || one.from !== one.to) this.#inject(one, fault);
  }

  /** A host may have the name of a role. */
  #isRole(name: string): boolean {
    return this.#hostsInRole !== undefined && SERVER_ROLES.includes(name) && !this.hasHost(name);
  }
  readonly #resolve: ResolveName = (name) => (this.#isRole(name) ? this.#hostsInRole!(name) : [name]);

  #inject(fault: Fault, scheduled: Fault): void {
    this.faultCheck?.beforeInjection(fault);
    const kind = kindOf(fault);
    this.trace.begin(this.now, targetsOf(fault)[0] ?? "network", 0xff, "fault", 0, 0);
    this.trace.text(fault.kind);
    if (this.trace.wordy) this.trace.detail(formatEffect(fault));
    this.trace.end();
    const strike = this.faultLog.struck(fault, scheduled, kind.effect(this, fault));
    for (const observer of this.#observers) observer.onFault!(fault, scheduled);
    const outer = this.#injecting;
    this.#injecting = strike;
    kind.inject(this, fault);
    this.#injecting = outer;
    if (!("lasts" in fault || "down" in fault || kind.traits.isDeferred)) this.faultLog.settle(strike);
  }

  protected override crashesInEvent(host: SimHost): boolean {
    return this.#triggers.crashes(host.name, this.#resolve);
  }
  protected override afterEvent(host: SimHost, event: Traced, request?: DiskRequest): void {
    if (event === "started") this.faultLog.started(host.name);
    if (request?.isInstant !== true && !host.disk.isReportingInstant) this.#triggers.count(host.name, event, request);
    for (const fault of this.#triggers.takeTriggered()) this.strike(fault);
  }
}

function warnOfError(host: string, exit: Exit): void {
  const actor = `The actor of host "${escapeLine(host)}"`;
  if (exit.kind === "threw") {
    const error = escapeControls(String(exit.error));
    warnOnce(`${actor} has ended with an error. To get the error itself, pass onExit(host, exit).\n${error}`);
  } else if (exit.kind === "halted" && exit.code !== 0) {
    const problem = `${actor} has halted with code ${exit.code}, which is a crash.`;
    warnOnce(
      `${problem} To handle that, pass onExit(host, exit).\n${escapeLine(String(exit.reason as unknown))}`,
      problem,
    );
  }
}

/** Those that an ensemble passes on. Its own `disk` is that of the servers alone. */
export const SIMULATOR_OPTIONS: OptionNames<Omit<SimulatorOptions, "disk">> = {
  seed: true,
  clockSeed: true,
  network: true,
  latencies: true,
  onExit: true,
  listeners: true,
  faults: true,
  hostsInRole: true,
};
