/**
 * Records the events of a run in order of time, for timelines and run pages. Facts are the protocol events that servers
 * report; `a` and `b` are their arguments. `asked`, `answered` and `told` are a request, its reply and a watch event.
 * `visits` are read-only connections, and `struck` receives each injected fault.
 */
import { REPAIR_FINISHED, REPAIR_STARTED } from "../../core/server/repair.ts";
import { HISTORY_SET_ASIDE } from "../../core/storage/set-aside.ts";
import type { DiskTruth } from "../checkers/disk-truth.ts";
import type { Micros } from "../base/time.ts";
import type { FactListener, Simulator } from "../faults/simulator.ts";
import type { FactName } from "../world/host/facts.ts";
import type { Fault } from "../faults/table.ts";
import { kindOf } from "../faults/table.ts";
import type { Exit } from "../world/host/types.ts";
import type { Call, ClientHistory, Connection, ReceivedEvent } from "../workload/history.ts";
import { listenForReportedZxids } from "./reported-zxids.ts";
import { OPERATOR } from "../base/names.ts";

export type RunEvent = { readonly at: Micros } & (
  | {
      readonly kind: "fact";
      readonly host: string;
      readonly name: FactName;
      readonly a: number;
      readonly b: number;
      /** With `synced` in a simulation: the last zxid that the learner reported, formatted. */
      readonly reported?: string | undefined;
    }
  /** `scheduled`: the same fault before its roles were resolved. */
  | { readonly kind: "fault"; readonly fault: Fault; readonly scheduled: Fault }
  | { readonly kind: "ended"; readonly host: string; readonly exit: Exit }
  /** A server stops leading or following. */
  | { readonly kind: "left"; readonly host: string; readonly role: string; readonly reason: string }
  | { readonly kind: "said"; readonly host: string; readonly text: string }
  | { readonly kind: "repair"; readonly host: string; readonly text: string }
  | { readonly kind: "connected"; readonly connection: Connection }
  | { readonly kind: "asked"; readonly call: Call }
  | { readonly kind: "answered"; readonly call: Call }
  | { readonly kind: "told"; readonly connection: Connection; readonly event: ReceivedEvent }
);

export type FaultEvent = RunEvent & { readonly kind: "fault" };

/** The crashes that are no injected faults: each ends a process that has just logged an uncaught error. */
export const ERROR_EXITS: WeakSet<Fault> = new WeakSet();

export function formatFaultEvent({ fault, scheduled }: FaultEvent): string {
  if (fault.kind !== "crash" || !ERROR_EXITS.has(scheduled)) return kindOf(fault).format(fault);
  return `${fault.host} exits with that error${fault.down === Infinity ? "" : ` and restarts after ${fault.down} ms`}`;
}

export type ClientEvents = Pick<ClientHistory, "calls" | "connections" | "visits">;
/** The txns that are, or were, on the servers' disks. */
export type Disks = Pick<DiskTruth, "payloads" | "holds"> & Partial<Pick<DiskTruth, "conflicts">>;

/** A zxid that was proposed again after data was lost: on `host` it stands for `payload` from `since` on. */
export interface ReusedZxid {
  readonly host: string;
  readonly zxid: number;
  readonly payload: Uint8Array;
  readonly since: Micros;
}

/** Every server reports these for every txn, so they are left out. A timeline shows the commit instead. */
const LEFT_OUT: ReadonlySet<FactName> = new Set<FactName>(["applied", "sessionOpened", "sessionClosed"]);

export class EventLog implements FactListener {
  readonly #servers: RunEvent[] = [];
  readonly #reported = new Map<string, string>();
  #world: Pick<Simulator, "now"> | undefined;
  #history: ClientEvents | undefined;
  #disks: Disks | undefined;

  /** Pass it to the run as its `attach` option, with this log among the listeners. */
  readonly attach = (
    world: Pick<Simulator, "now"> & Partial<Pick<Simulator, "network">>,
    history: ClientEvents,
    truth: Disks,
  ): void => {
    this.#world = world;
    this.#history = history;
    this.#disks = truth;
    if (world.network) listenForReportedZxids(world.network, (learner, zxid) => this.#reported.set(learner, zxid));
  };

  get history(): ClientEvents {
    return this.#history!;
  }
  get truth(): Disks {
    return this.#disks!;
  }

  /** The events of servers, faults and clients, in order of time. */
  events(): RunEvent[] {
    const { calls, connections, visits } = this.history;
    const all: RunEvent[] = visits.map(({ client, server, at }) => {
      return { at, kind: "said", host: client, text: `connects read-only to ${server}` };
    });
    for (const connection of connections) {
      all.push({ at: connection.began, kind: "connected", connection });
      for (const heard of connection.heard) {
        if (heard.kind === "event") all.push({ at: heard.at, kind: "told", connection, event: heard });
      }
    }
    for (const call of calls) {
      all.push({ at: call.asked, kind: "asked", call });
      if (call.answered !== Infinity) all.push({ at: call.answered, kind: "answered", call });
    }
    // At equal times the clients' events come first: a run waits for a client's reply before it injects a fault.
    return [...all, ...this.#servers].sort((one, other) => one.at - other.at);
  }

  reusedZxids(): ReusedZxid[] {
    const { conflicts = [] } = this.truth;
    if (conflicts.length === 0) return [];
    const proposed = new Set<number>();
    const again = new Map<number, Micros>();
    for (const event of this.#servers) {
      if (event.kind !== "fact" || event.name !== "proposed") continue;
      if (proposed.has(event.a) && !again.has(event.a)) again.set(event.a, event.at);
      proposed.add(event.a);
    }
    return conflicts.map((conflict) => ({ ...conflict, since: again.get(conflict.zxid) ?? 0 }));
  }

  fact(host: string, name: FactName, a: number | bigint, b: number): void {
    if (LEFT_OUT.has(name)) return;
    const reported = name === "synced" && { reported: this.#reported.get(host) };
    this.#servers.push({ at: this.#now, kind: "fact", host, name, a: Number(a), b, ...reported });
  }
  said(host: string, text: string): void {
    this.#servers.push({ at: this.#now, kind: "said", host, text });
  }
  struck(fault: Fault, scheduled: Fault = fault): void {
    this.#servers.push({ at: this.#now, kind: "fault", fault, scheduled });
  }
  ended(host: string, _power: boolean, exit: Exit): void {
    this.#servers.push({ at: this.#now, kind: "ended", host, exit });
  }
  log(host: string, _level: string, message: string, fields: Readonly<Record<string, unknown>> | undefined): void {
    if (host === OPERATOR) return this.said(host, message);
    if (message === HISTORY_SET_ASIDE)
      this.#servers.push({ at: this.#now, kind: "repair", host, text: "sets its history aside" });
    if (message === REPAIR_STARTED || message === REPAIR_FINISHED) {
      const text =
        message === REPAIR_FINISHED ? "is repaired" : `is damaged and needs repair: ${String(fields?.["damage"])}`;
      this.#servers.push({ at: this.#now, kind: "repair", host, text });
    }
    if (message !== "leaving the role") return;
    const { role, reason } = fields as { readonly role: string; readonly reason: string };
    this.#servers.push({ at: this.#now, kind: "left", host, role, reason });
  }

  get #now(): Micros {
    return this.#world!.now;
  }
}
