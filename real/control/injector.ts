/** Schedules (`arm`) and injects (`strike`) faults on a real ensemble, and records the injected ones (`struck`). */
import { isDeepStrictEqual } from "node:util";
import { cutAtAnyServer } from "../any-server.ts";
import type { Millis } from "../../core/actor.ts";
import { MICROS_PER_MILLI } from "../../sim/base/time.ts";
import type { Partition } from "../../sim/faults/kinds/partition.ts";
import type { When } from "../../sim/faults/when.ts";
import type { RealEnsemble } from "../ensemble.ts";
import { monotonicMicros } from "../servers/messages.ts";
import type { ControlFault, Hosts, Planned, Strand } from "./records.ts";
import { ANY, COPY, FAULTS_MAX, HOLDER, isAtCopy, lagsReaders, READERS, resolveRoles } from "./records.ts";
import type { Session } from "./sessions.ts";
import { ProxiedSessions } from "./sessions.ts";

export interface Struck {
  readonly at: Millis;
  readonly when: When | undefined;
  readonly fault: ControlFault;
  /** One record for each host that its roles stood for. */
  readonly resolved: readonly ControlFault[];
}

/** The hosts of the roles that depend on the trigger. */
type TriggerRoles = Partial<Record<typeof COPY | typeof READERS, readonly string[]>>;

const RETRY_MS = 20;

export class Injector {
  readonly ensemble: RealEnsemble;
  readonly sessions: ProxiedSessions;
  /** Connect strings by client. */
  readonly clients: Map<string, string> = new Map();
  /** The latest {@link FAULTS_MAX} injected faults. `holder` is the client that last entered a critical section. */
  readonly struck: Struck[] = [];
  holder: string | undefined;
  onStruck: (struck: Struck) => void = () => {};
  /** Receives timeline lines that the servers' event log does not have. */
  onNote: (client: string, text: string) => void = () => {};
  /** The waiting faults, each with the number of output lines, or replies to copies, that have matched its trigger. */
  readonly #armed = new Map<Planned, number>();
  readonly #apache: boolean | undefined;

  /** Create it before the servers start. */
  constructor(ensemble: RealEnsemble, { apache }: Pick<Hosts, "apache"> = {}) {
    this.#apache = apache;
    this.ensemble = ensemble;
    this.sessions = new ProxiedSessions(ensemble);
    ensemble.world.decodeAllPackets();
  }

  get now(): Millis {
    return Math.floor((monotonicMicros() - this.ensemble.began) / MICROS_PER_MILLI);
  }
  get armed(): Planned[] {
    return [...this.#armed.keys()];
  }
  get hosts(): Hosts {
    const { names, world } = this.ensemble;
    const processes = [...world.hosts()].map(({ name }) => name).filter((name) => this.clients.has(name));
    return { servers: names, clients: [...this.clients.keys()], processes, apache: this.#apache };
  }

  /** Opens proxy ports for the next client, and returns its name. */
  async addClient(fixed?: readonly number[]): Promise<string> {
    const name = `client${this.clients.size + 1}`;
    // Reserves the name against concurrent calls.
    this.clients.set(name, "");
    const ports = await this.ensemble.portsFor(name, fixed);
    this.clients.set(name, [...ports.values()].map((port) => `127.0.0.1:${port}`).join(","));
    return name;
  }

  /** Schedules a fault. Its trigger's times and counts start now. */
  arm(planned: Planned): void {
    const { when } = planned;
    this.#armed.set(planned, 0);
    // The proxy cannot see a commit. The reply is the closest point, and implies the earlier ones.
    const visible: When = "client" in when ? { ...when, write: "answered", fromNow: true } : when;
    if (!isAtCopy(when) && !lagsReaders(planned.fault)) this.ensemble.world.on(visible, () => this.#trigger(planned));
  }

  /** A client printed a line, or reported a critical section. */
  logged(client: string, line: string): void {
    this.#count(client, (when) => "logs" in when && [client, ANY].includes(when.process) && line.startsWith(when.logs));
  }
  /** A reply to a copy of the command has reached the proxy, and has not been forwarded yet. */
  replied(server: string, copy: string, line: string): void {
    this.#count(copy, (when) => isAtCopy(when) && (when.from ?? server) === server && line.startsWith(when.says));
  }
  /**
   * A request has reached the proxy, and has not been forwarded yet. `senders` are its client, and `copy` if that is one.
   * While no other follower has a client, a lag waits for the next such request.
   */
  requested(senders: readonly string[], server: string, line: string): void {
    for (const [planned, seen] of this.#armed) {
      const { when, fault } = planned;
      if (!lagsReaders(fault) || !("says" in when) || !senders.includes(when.from!) || !line.startsWith(when.says))
        continue;
      this.#armed.set(planned, seen + 1);
      if (seen + 1 < when.nth) continue;
      const inUse = new Set(this.sessions.attached.map((session) => session.server));
      const readers = this.ensemble.hostsOf("followers").filter((one) => one !== server && inUse.has(one));
      if (readers.length > 0) this.#trigger(planned, { [COPY]: [senders[0]!], [READERS]: readers });
    }
  }

  /** Returns the injected faults, with roles resolved. Empty if the fault has no target at the moment. */
  strike(fault: ControlFault, when?: When, roles: TriggerRoles = {}): ControlFault[] {
    const resolved = resolveRoles(fault, (name) =>
      name === COPY || name === READERS ? roles[name]! : this.#resolve(name),
    )
      .flatMap((one) => (one.kind === "strand" ? this.#partitionFor(one) : one))
      .filter((one) => this.#hasTarget(one));
    if (resolved.length > 0) this.#record(fault, when, resolved);
    for (const one of resolved) {
      if (one.kind === "expire") for (const session of this.sessionsOf(one.host)) this.#expire(session);
      else this.ensemble.world.strike(one);
    }
    if (fault.kind === "heal") {
      this.sessions.heal();
      for (const planned of this.armed) if (!("at" in planned.when)) this.#armed.delete(planned);
    }
    return resolved;
  }

  sessionsOf(client: string): Session[] {
    return this.sessions.open.filter((session) => session.client === client);
  }
  /** Expires one session, and leaves the client's other sessions alone. */
  expire(session: Session): void {
    this.#record({ kind: "expire", host: session.client }, undefined);
    this.#expire(session);
  }

  /** Unlike the `heal` record, this also cancels timed faults and starts servers that are down. */
  heal(): void {
    this.disarm();
    this.strike({ kind: "heal" });
    for (const server of this.ensemble.world.servers) server.start();
  }
  disarm(): void {
    this.#armed.clear();
  }

  #count(client: string, matches: (when: When) => boolean): void {
    for (const [planned, seen] of this.#armed) {
      if (!("nth" in planned.when) || !matches(planned.when)) continue;
      this.#armed.set(planned, seen + 1);
      if (seen + 1 === planned.when.nth) this.#trigger(planned, { [COPY]: [client] });
    }
  }

  #trigger(planned: Planned, roles: TriggerRoles = {}): void {
    if (planned.delay === undefined) this.#strikeArmed(planned, roles);
    else this.ensemble.world.on({ at: planned.delay }, () => this.#strikeArmed(planned, roles));
  }

  #strikeArmed(planned: Planned, roles: TriggerRoles): void {
    if (!this.#armed.has(planned)) return;
    const { when, fault } = planned;
    const hasStruck = (one: ControlFault | undefined): boolean =>
      one !== undefined && this.strike(one, when, roles).length > 0;
    if (hasStruck(fault) || hasStruck(this.#atAnyServer(planned))) this.#armed.delete(planned);
    // An election may be under way, or the client may be reconnecting.
    else this.ensemble.world.on({ at: RETRY_MS }, () => this.#strikeArmed(planned, roles));
  }

  /** A cut at a client's reply, for a client that has picked another server than the schedule names. */
  #atAnyServer({ when, fault }: Planned): ControlFault | undefined {
    const client = "client" in when ? when.client : "says" in when ? when.to : undefined;
    if (fault.kind !== "cut" || client === undefined || !(client === COPY || this.clients.has(client)))
      return undefined;
    const { names } = this.ensemble;
    // A schedule with one cut for each server already covers them all.
    const twins = [...this.armed, ...this.struck].filter(
      (one) => one.fault.kind === "cut" && isDeepStrictEqual(one.when, when),
    );
    return twins.length > 1 ? undefined : cutAtAnyServer(fault, client, names);
  }

  /** Empty while the client has no connection to a follower. */
  #partitionFor({ host, lasts }: Strand): Partition[] {
    const { names, events } = this.ensemble;
    const follower = this.sessions.attached.findLast(
      ({ client, server }) => client === host && events.roleOf(server).role === "following",
    )?.server;
    if (follower === undefined) return [];
    return [{ kind: "partition", groups: [[follower], names.filter((name) => name !== follower)], lasts }];
  }

  #expire({ id, client }: Session): void {
    this.onNote(client, "is disconnected until its session expires");
    this.sessions.expire(id);
  }

  #record(fault: ControlFault, when: When | undefined, resolved: readonly ControlFault[] = [fault]): void {
    const struck = { at: this.now, when, fault, resolved };
    if (this.struck.push(struck) > FAULTS_MAX) this.struck.shift();
    this.onStruck(struck);
  }

  #hasTarget(fault: ControlFault): boolean {
    const { network, world } = this.ensemble;
    switch (fault.kind) {
      case "expire":
        return this.sessionsOf(fault.host).length > 0;
      case "cut":
        return [...network.standing()].some(
          ({ host, peer }) => host.name === fault.from && peer?.host.name === fault.to,
        );
      case "crash":
      case "stop":
      case "pause":
        return [...world.hosts()].some(({ name, running }) => name === fault.host && running);
      default:
        return true;
    }
  }

  #resolve(name: string): readonly string[] {
    if (name !== HOLDER) return this.ensemble.hostsOf(name);
    return this.holder === undefined ? [] : [this.holder];
  }
}
