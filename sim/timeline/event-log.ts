/**
 * Records the events of a run in order of time, for timelines and run pages. `asked`, `answered` and `told` are a
 * request, its reply and a watch event. `visited` is a read-only connection or a misbehaviour.
 */
import { plural } from "../base/text.ts";
import { MISBEHAVIOURS } from "../workload/misbehaviours.ts";
import { formatAct } from "../workload/steps.ts";
import type { DiskTruth } from "../checkers/disk-truth.ts";
import type { Micros } from "../base/time.ts";
import { MICROS_PER_MILLI } from "../base/time.ts";
import type { Simulator } from "../faults/simulator.ts";
import type { Fault } from "../faults/table.ts";
import { formatBriefly } from "./brief-fault.ts";
import type { Exit } from "../world/host/types.ts";
import type { Call, ClientHistory, Connection, ReceivedEvent } from "../workload/history.ts";
import { listenForReportedZxids } from "./reported-zxids.ts";
import { nameOf, OPERATOR } from "../base/names.ts";
import type { Observer } from "../faults/fact-listener.ts";
import type { RoleName, SyncMode, ServerMark } from "../../core/actor.ts";

export type TxnStep = "proposed" | "logged" | "durable" | "acknowledged" | "committed";

/** What has written a line in the testing kit: `exclusive`, an uncaught error, the console, a recipe, or any other call of `log`. */
export type LineSource = "section" | "error" | "console" | "recipe" | "log";

/** The fields are the arguments of the observer's method of that name. */
type ServerEvent =
  | { readonly kind: "txn"; readonly step: TxnStep; readonly zxid: number }
  | { readonly kind: "recovered" | "activated"; readonly zxid: number }
  | { readonly kind: "role"; readonly role: RoleName; readonly epoch: number }
  | { readonly kind: "elected"; readonly leader: string }
  | { readonly kind: "promised" | "adopted"; readonly epoch: number }
  | { readonly kind: "established"; readonly epoch: number; readonly zxid: number }
  /** `reported`: in a simulation, the last zxid that the learner reported, formatted. */
  | { readonly kind: "synced"; readonly how: SyncMode; readonly zxid: number; readonly reported: string | undefined }
  | { readonly kind: "ended"; readonly exit: Exit }
  | { readonly kind: "left"; readonly role: RoleName; readonly reason: string }
  | { readonly kind: "said"; readonly text: string; readonly source?: LineSource | undefined }
  /** The host closes a connection: that of `learner`, or else one between `client` and a server. */
  | { readonly kind: "closed"; readonly text: string; readonly learner?: string; readonly client?: string }
  | { readonly kind: "repair"; readonly text: string; readonly mark: ServerMark }
  | { readonly kind: "visited" | "unsent"; readonly text: string; readonly topic?: "readOnly" };

export type RunEvent = { readonly at: Micros } & (
  | (ServerEvent & { readonly host: string })
  /** `scheduled`: the same fault before its roles were resolved. */
  | { readonly kind: "fault"; readonly fault: Fault; readonly scheduled: Fault }
  | { readonly kind: "connected"; readonly connection: Connection }
  | { readonly kind: "asked"; readonly call: Call }
  | { readonly kind: "answered"; readonly call: Call }
  | { readonly kind: "told"; readonly connection: Connection; readonly event: ReceivedEvent }
);

export type FaultEvent = RunEvent & { readonly kind: "fault" };

/** The crashes that are no injected faults: each ends a process that has just logged an uncaught error. */
export const ERROR_EXITS: WeakSet<Fault> = new WeakSet();

export function formatFaultEvent({ fault, scheduled }: FaultEvent): string {
  if (fault.kind !== "crash" || !ERROR_EXITS.has(scheduled)) return formatBriefly(fault);
  return `${fault.host} exits with that error${fault.down === Infinity ? "" : ` and restarts after ${fault.down} ms`}`;
}

export type ClientEvents = Pick<ClientHistory, "calls" | "connections" | "visits"> &
  Partial<Pick<ClientHistory, "unsent" | "misbehaviours" | "timeouts" | "disconnects">>;
/** The txns that are, or were, on the servers' disks. */
export type Disks = Pick<DiskTruth, "payloads" | "holds"> & Partial<Pick<DiskTruth, "conflicts">>;

/** A zxid that was proposed again after data was lost: on `host` it stands for `payload` from `since` on. */
export interface ReusedZxid {
  readonly host: string;
  readonly zxid: number;
  readonly payload: Uint8Array;
  readonly since: Micros;
}

export class EventLog implements Observer {
  /** When a server decided each expiry that took effect, by the unsigned id of the session. */
  readonly expiredAt: Map<bigint, Micros> = new Map();
  /** The sessions that a leader has found expired, and when. It may fail to commit that. */
  readonly #expiring = new Map<bigint, Micros>();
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

  /** The events of servers and faults, in order of time. */
  get serverEvents(): readonly RunEvent[] {
    return this.#servers;
  }

  /** The events of servers, faults and clients, in order of time. */
  events(): RunEvent[] {
    const { calls, connections, visits, unsent = [], misbehaviours = [], timeouts = [] } = this.history;
    const all: RunEvent[] = visits.map(({ client, server, at }) => {
      return { at, kind: "visited", host: client, topic: "readOnly", text: `connects read-only to ${server}` };
    });
    for (const { client, how, server, at, cutShort } of misbehaviours) {
      const early = cutShort === 0 ? "" : `; ${plural(cutShort, "connection")} ended early or got no answer`;
      all.push({ at, kind: "visited", host: client, text: `${MISBEHAVIOURS[how].does}, at ${server}${early}` });
    }
    for (const { client, request, at, isExpired } of unsent) {
      const how = isExpired === true ? "fails with SESSIONEXPIRED" : "fails";
      all.push({ at, kind: "unsent", host: client, text: `${formatAct(request)}: the call ${how} before it is sent` });
    }
    for (const { client, server, from, to } of timeouts) {
      const text = `closes its connection to ${server}: no reply for ${Math.round((to - from) / MICROS_PER_MILLI)} ms`;
      all.push({ at: to, kind: "closed", host: client, client, text });
    }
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
      if (event.kind !== "txn" || event.step !== "proposed") continue;
      if (proposed.has(event.zxid) && !again.has(event.zxid)) again.set(event.zxid, event.at);
      proposed.add(event.zxid);
    }
    return conflicts.map((conflict) => ({ ...conflict, since: again.get(conflict.zxid) ?? 0 }));
  }

  onProposed(host: string, zxid: number): void {
    this.#add(host, { kind: "txn", step: "proposed", zxid });
  }
  onLogged(host: string, zxid: number): void {
    this.#add(host, { kind: "txn", step: "logged", zxid });
  }
  onDurable(host: string, zxid: number): void {
    this.#add(host, { kind: "txn", step: "durable", zxid });
  }
  onAcknowledged(host: string, zxid: number): void {
    this.#add(host, { kind: "txn", step: "acknowledged", zxid });
  }
  onCommitted(host: string, zxid: number): void {
    this.#add(host, { kind: "txn", step: "committed", zxid });
  }
  onRecovered(host: string, zxid: number): void {
    this.#add(host, { kind: "recovered", zxid });
  }
  onActivated(host: string, zxid: number): void {
    this.#add(host, { kind: "activated", zxid });
  }
  onRole(host: string, role: RoleName, epoch: number): void {
    this.#add(host, { kind: "role", role, epoch });
  }
  onElected(host: string, leader: number): void {
    this.#add(host, { kind: "elected", leader: nameOf(leader) });
  }
  onPromised(host: string, epoch: number): void {
    this.#add(host, { kind: "promised", epoch });
  }
  onAdopted(host: string, epoch: number): void {
    this.#add(host, { kind: "adopted", epoch });
  }
  onEstablished(host: string, epoch: number, zxid: number): void {
    this.#add(host, { kind: "established", epoch, zxid });
  }
  onSynced(host: string, how: SyncMode, zxid: number): void {
    this.#add(host, { kind: "synced", how, zxid, reported: this.#reported.get(host) });
  }
  onLeftRole(host: string, role: RoleName, reason: string): void {
    this.#add(host, { kind: "left", role, reason });
  }
  onDroppedClient(host: string, session: string, reason: string): void {
    const id = BigInt(session);
    const client = this.history.connections.findLast((one) => BigInt.asUintN(64, one.session) === id)?.client;
    // The sessions of probes and of misbehaviours are not in the history.
    if (client !== undefined)
      this.#add(host, { kind: "closed", client, text: `closes ${client}'s connection: ${reason}` });
  }
  onDroppedLearner(host: string, id: number, reason: string): void {
    const learner = nameOf(id);
    this.#add(host, { kind: "closed", learner, text: `closes ${learner}'s connection: ${reason}` });
  }
  onExit(host: string, _power: boolean, exit: Exit): void {
    this.#add(host, { kind: "ended", exit });
  }
  onFault(fault: Fault, scheduled: Fault): void {
    this.#servers.push({ at: this.#world!.now, kind: "fault", fault, scheduled });
  }
  onSessionClosed(_host: string, session: bigint): void {
    const id = BigInt.asUintN(64, session);
    const at = this.#expiring.get(id);
    if (at !== undefined && !this.expiredAt.has(id)) this.expiredAt.set(id, at);
  }
  onMark(host: string, mark: ServerMark, detail?: string): void {
    if (mark === "sessionExpired" && detail !== undefined) this.#expiring.set(BigInt(detail), this.#world!.now);
    if (mark === "localSessionExpired" && detail !== undefined) this.expiredAt.set(BigInt(detail), this.#world!.now);
    if (mark === "historySetAside") this.#add(host, { kind: "repair", mark, text: "sets its history aside" });
    if (mark === "repairStarted")
      this.#add(host, { kind: "repair", mark, text: `is damaged and needs repair: ${detail}` });
    if (mark === "filesLost") this.#add(host, { kind: "repair", mark, text: "notices that files are gone" });
    if (mark === "filesRewritten") this.#add(host, { kind: "repair", mark, text: "has written its files again" });
    if (mark === "repairFinished") this.#add(host, { kind: "repair", mark, text: "is repaired" });
  }
  onLog(host: string, _level: string, message: string): void {
    if (host === OPERATOR) this.said(host, message);
  }
  said(host: string, text: string, source?: LineSource): RunEvent {
    this.#add(host, { kind: "said", text, source });
    return this.#servers.at(-1)!;
  }

  #add(host: string, event: ServerEvent): void {
    this.#servers.push({ at: this.#world!.now, host, ...event });
  }
}
