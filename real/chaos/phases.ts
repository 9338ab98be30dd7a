/**
 * The phases of a chaos run after its commands have started: work under faults, heal, check, stop. Each can end in a
 * failure. "Copies" are the concurrent instances of the command under test.
 */
import type { Millis } from "../../core/actor.ts";
import { list } from "../../sim/base/text.ts";
import type { Injector } from "../control/injector.ts";
import type { RunClock } from "./clock.ts";
import type { Commands } from "./commands.ts";
import { CHECK } from "./commands.ts";
import { Refusal } from "./refusal.ts";
import type { Schedule } from "./schedule.ts";
import { numbered } from "./schedule.ts";
import type { Sections } from "./sections.ts";
import { tickOf } from "./servers.ts";
import { tailOf } from "./trace.ts";
import { electionLimitOf, waitFor } from "./wait.ts";
import type { Workload } from "./workload.ts";
import { HOSTS_PLACEHOLDER, inShell } from "./workload.ts";

export interface Failure {
  readonly invariant: "command failed" | "check failed" | "command hangs" | "mutual exclusion is violated";
  readonly what: string;
  /** Equal for failures that count as the same one. */
  readonly signature: string;
  /** The clients whose output explains it. */
  readonly clients: readonly string[];
  readonly section?: string;
}

/** Limits below the timeout, beyond which a run is taken to hang. Neither counts time under faults. */
export interface HangLimits {
  readonly silence: Millis;
  readonly total: Millis;
}

export interface Parts {
  readonly workload: Workload;
  readonly schedule: Schedule;
  readonly injector: Injector;
  readonly commands: Commands;
  readonly sections: Sections;
  readonly clock: RunClock;
  readonly hangLimits: HangLimits | undefined;
  readonly hasStalled: () => boolean;
  readonly signal: AbortSignal;
}

/** In session timeouts. A library's delay between reconnects grows during an outage. */
const RECONNECT_WITHIN = 5;
/** The ticks by which an expiry can follow the session timeout. */
const EXPIRY_TICKS = 2.5;

const ENDED_EARLY =
  "in some run every copy exited before --duration was over. A service must stay in the foreground: what it leaves behind is killed.";

export class Phases {
  readonly #parts: Parts;
  readonly #copies: readonly string[];
  readonly warnings: string[] = [];

  constructor(parts: Parts) {
    this.#parts = parts;
    this.#copies = numbered("client", parts.schedule.clients);
  }

  /** Until the commands have finished, or services have run for their time. Throws a {@link Refusal} if nothing was tested. */
  async work(): Promise<Failure | undefined> {
    const { schedule, commands, injector, clock } = this.#parts;
    const { duration } = schedule;
    const starting = (): string[] =>
      commands.unfinished.filter((name) => this.#copies.includes(name) && !injector.sessions.connected.has(name));
    let failure = await (duration === undefined
      ? this.#expect("finish", () => commands.unfinished)
      : this.#expect("connect", starting));
    if (duration !== undefined && failure === undefined) {
      const end = clock.elapsed + duration * 1000;
      failure = await this.#until(() => clock.elapsed >= end || commands.unfinished.length === 0);
      if (!this.#copies.some((name) => commands.unfinished.includes(name))) this.warnings.push(ENDED_EARLY);
    }
    this.#requireConnection(failure);
    return failure;
  }

  /** Heals the faults, runs the check command and stops the commands. Call it after {@link work} has passed. */
  async conclude(): Promise<Failure | undefined> {
    const { workload, commands } = this.#parts;
    if (workload.check === undefined && commands.unfinished.length === 0) return undefined;
    return (await this.#heal()) ?? (await this.#check()) ?? (await this.#stop());
  }

  async #heal(): Promise<Failure | undefined> {
    const { injector, commands, schedule, signal, workload } = this.#parts;
    const { ensemble, sessions } = injector;
    injector.disarm();
    const after = (timeouts: number): (() => boolean) => {
      const end = performance.now() + timeouts * schedule.sessionTimeout;
      return () => performance.now() >= end;
    };
    const expiredAfter = 1 + (EXPIRY_TICKS * tickOf(schedule)) / schedule.sessionTimeout;
    if (injector.struck.length === 0) {
      // A command may have exited without closing its session.
      const { open, attached } = sessions;
      const isAbandoned =
        open.length > attached.length || open.some(({ client }) => commands.hosts.get(client)?.finished);
      return isAbandoned && workload.check !== undefined ? this.#until(after(expiredAfter)) : undefined;
    }
    injector.heal();
    const isUp = (): boolean => ensemble.world.servers.every(({ running, stopping }) => running && !stopping);
    const limit = electionLimitOf(ensemble);
    if (!(await waitFor(() => isUp() && ensemble.events.allFollowLeader, limit, signal)))
      throw new Refusal(`not all servers follow one leader ${limit} ms after the faults were healed`);
    const isLate = after(RECONNECT_WITHIN);
    const isBack = (name: string): boolean =>
      !sessions.connected.has(name) || sessions.attached.some(({ client }) => client === name);
    const failure = await this.#until(() => commands.unfinished.every(isBack) || isLate());
    // Not a failure: a service may connect only when it has work.
    for (const name of commands.unfinished.filter((one) => !isBack(one)))
      this.warnings.push(
        `${name} did not reconnect within ${RECONNECT_WITHIN} session timeouts after the faults had healed.`,
      );
    // The check must not see the nodes of abandoned sessions.
    return failure ?? this.#until(after(expiredAfter));
  }

  async #check(): Promise<Failure | undefined> {
    const { workload, commands } = this.#parts;
    if (workload.check === undefined) return undefined;
    const host = await commands.startCheck(inShell(workload.check));
    return this.#expect("finish", () => (host.finished ? [] : [CHECK]));
  }

  #stop(): Promise<Failure | undefined> {
    const { commands } = this.#parts;
    commands.terminate();
    return this.#expect("exit on SIGTERM", () => commands.unfinished);
  }

  /** It is a hang if some commands are still `waiting` at the timeout. */
  async #expect(verb: string, waiting: () => readonly string[]): Promise<Failure | undefined> {
    const { clock, schedule, hangLimits } = this.#parts;
    const began = clock.elapsed;
    clock.active();
    const isLate = (): boolean =>
      clock.elapsed - began > schedule.timeout * 1000 ||
      (hangLimits !== undefined && (clock.silence > hangLimits.silence || clock.elapsed > hangLimits.total));
    const failure = await this.#until(() => waiting().length === 0 || isLate());
    const clients = waiting();
    if (failure !== undefined || clients.length === 0) return failure;
    const underFaults =
      clock.underFaults > 0 ? `, not counting ${(clock.underFaults / 1000).toFixed(1)} s under faults` : "";
    const what = `${list(clients)} did not ${verb} within ${schedule.timeout} s${underFaults}`;
    return {
      invariant: "command hangs",
      what,
      signature: `${clients[0] === CHECK ? CHECK : "command"} did not ${verb}`,
      clients,
    };
  }

  /** Ends early with the first failure. */
  async #until(isDone: () => boolean): Promise<Failure | undefined> {
    const { clock, injector, sections, commands, signal } = this.#parts;
    const { sessions, ensemble } = injector;
    const isOver = (): boolean => {
      // Without a leader no session expires. The fault that took the leader away has its own duration.
      const isExpiring =
        ensemble.events.leader !== undefined && sessions.open.some(({ id }) => sessions.isExpiring(id));
      clock.advance(performance.now(), isExpiring);
      sections.checkAll();
      return (sections.violation ?? commands.failed) !== undefined || isDone();
    };
    await waitFor(isOver, Infinity, signal);
    const overlap = sections.violation;
    if (overlap !== undefined)
      return {
        invariant: "mutual exclusion is violated",
        ...overlap,
        signature: `overlap in ${overlap.section}`,
        clients: [],
      };
    if (commands.failed === undefined) return undefined;
    const { client, how } = commands.failed;
    const what = `${client} ${how}`;
    return client === CHECK
      ? { invariant: "check failed", what, signature: what, clients: [CHECK, ...commands.hosts.keys()].slice(0, -1) }
      : { invariant: "command failed", what, signature: how, clients: [client] };
  }

  /** Only the copies need a session: another command may drive them over HTTP. */
  #requireConnection(failure: Failure | undefined): void {
    const { injector, commands, workload, hasStalled } = this.#parts;
    // A fault or a stall may be the reason why it could not connect.
    if (failure !== undefined && (injector.struck.length > 0 || hasStalled())) return;
    const client = (failure?.clients ?? this.#copies).find(
      (name) => this.#copies.includes(name) && !injector.sessions.connected.has(name),
    );
    if (client === undefined) return;
    const atStart = injector.struck.filter(
      ({ when }) => when !== undefined && "says" in when && when.says === "connect",
    );
    if (atStart.some(({ fault }) => fault.kind === "crash" && fault.host === "servers"))
      return void this.warnings.push(`while the servers were down, ${client} exited with 0 and had never connected.`);
    const hosts = workload.port === undefined ? "" : ` (${injector.clients.get(client)})`;
    const complaint = `${client} never connected${failure ? ` (${failure.what})` : ""}. The command must open a session with its own connect string${hosts}, from ZOOKEEPER_HOSTS or from ${HOSTS_PLACEHOLDER} in an argument.`;
    throw new Refusal([complaint, ...tailOf(commands.hosts.get(client)!.output)].join("\n"));
  }
}
