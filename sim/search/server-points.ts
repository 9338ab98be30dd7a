/**
 * Reports the points at which faults can be injected into servers: protocol events, disk operations and messages. It
 * stops at `calmAt`, when all faults heal.
 */
import type { Millis, RoleName, SyncMode } from "../../core/actor.ts";
import type { DiskRequest } from "../world/disk/disk.ts";
import type { DiskVerb } from "../world/disk/faults.ts";
import type { Fault } from "../faults/table.ts";
import type { FactName, ProtocolPoint } from "../faults/when.ts";
import { formatDiskOperation } from "../faults/when.ts";
import { MICROS_PER_MILLI } from "../base/time.ts";
import type { Simulator } from "../faults/simulator.ts";
import { PacketLog } from "../wire/packet-log.ts";
import type { Scenario } from "../scenario/scenario.ts";
import type { FaultPoint } from "./planner.ts";
import { messageKind } from "./message-kinds.ts";
import type { Observer } from "../faults/fact-listener.ts";
import { DefaultMap } from "../base/default-map.ts";

type Event =
  | { readonly host: string; readonly fact: FactName }
  | { readonly host: string; readonly disk: DiskVerb; readonly name: string }
  | { readonly from: string; readonly to: string; readonly says: string };

export interface ServerPoint extends FaultPoint {
  readonly at: Millis;
  /** The server that passes it. */
  readonly server: string;
  /** The other end of a message. */
  readonly peer: string | undefined;
  /** The message goes from `peer` to `server`. */
  readonly isIncoming: boolean;
  /** The server that was elected last. */
  readonly leader: string | undefined;
  /** For a disk operation, with its file as a fault names it. */
  readonly disk: { readonly verb: DiskVerb; readonly name: string } | undefined;
  /** The trigger for this point, or for the server's point before it. */
  readonly trigger: (before?: "before") => ProtocolPoint;
}

/** The faults that can be placed at disk operations, and elsewhere. */
export interface FaultNames {
  readonly atDisk: readonly string[];
  readonly elsewhere: readonly string[];
}

/** Parts of file names, by which triggers tell files apart. */
const FILES = [
  "/log.",
  "snapshot.",
  "acceptedEpoch",
  "currentEpoch",
  "rewriting",
  "joinedMembers",
  "lineage",
  "set-aside.",
  "zoo.cfg",
];
const ROLES = { following: "follower", leading: "leader", observing: "observer", readonly: "read-only server" };
const STARTING = "starting server";
// There are few kinds of point. Each is built once, because a new string would be hashed again at every point.
const PHRASES = new DefaultMap((state: string) => new DefaultMap((step: string) => `${state}, ${step}`));
const DISK_STEPS = new DefaultMap(
  (verb: DiskVerb) => new DefaultMap((file: string) => formatDiskOperation(verb, file)),
);
const SENDS = new DefaultMap((message: string) => `sends ${message}`);
const IS_SENT = new DefaultMap((message: string) => `is sent ${message}`);

export class ServerPoints implements Observer {
  /** All events since the run began, because a trigger's `nth` counts from there. */
  readonly #events: Event[] = [];
  readonly #states = new Map<string, string>();
  readonly #files = new DefaultMap((name: string) => FILES.find((part) => name.includes(part)) ?? "");
  readonly #scenario: Scenario;
  readonly #world: Simulator;
  readonly #faults: FaultNames;
  readonly #packetLog: PacketLog;
  readonly #onPoint: (point: ServerPoint) => void;
  readonly #injected = new Set<Fault>();
  #leader: string | undefined;
  #isOn = true;

  constructor(world: Simulator, scenario: Scenario, faults: FaultNames, onPoint: (point: ServerPoint) => void) {
    this.#world = world;
    this.#scenario = scenario;
    this.#faults = faults;
    this.#onPoint = onPoint;
    const ports = ["election", "quorum", "client"] as const;
    this.#packetLog = new PacketLog(ports, (...said) => this.#onPacket(...said)).listen(world.network);
    world.hear(this);
    world.hear({ fact: (host, fact) => void (this.#isOn && this.#pass({ host, fact }, host, fact)) });
  }

  hasStruck(fault: Fault): boolean {
    return this.#injected.has(fault);
  }

  stop(): void {
    this.#isOn = false;
    this.#packetLog.stop();
  }

  onRecovered(host: string): void {
    this.#states.set(host, this.#scenario.standalone === true ? "server" : "looking server");
  }

  onSynced(host: string, how: SyncMode): void {
    this.#states.set(host, `learner after ${how.toUpperCase()}`);
  }

  onRole(host: string, role: RoleName, epoch: number): void {
    if (role === "looking") this.#states.set(host, "looking server");
    else if (epoch > 0) this.#states.set(host, ROLES[role]);
  }

  onElected(host: string, leader: number): void {
    this.#leader = `server${leader}`;
    this.#states.set(host, host === this.#leader ? "prospective leader" : "connecting learner");
  }

  onDiskOp(host: string, { verb, name, isInstant }: DiskRequest): void {
    if (!this.#isOn || isInstant) return;
    const file = this.#files.of(name);
    this.#pass({ host, disk: verb, name }, host, DISK_STEPS.of(verb).of(file), undefined, { verb, name: file });
  }

  onFault(_fault: Fault, scheduled: Fault): void {
    this.#injected.add(scheduled);
  }

  onExit(host: string): void {
    this.#states.delete(host);
  }

  #onPacket(from: string, to: string, says: string): void {
    if (!this.#isOn) return;
    const isSent = from.startsWith("server");
    const step = messageKind(says, isSent && to.startsWith("server"));
    if (step === undefined) this.#events.push({ from, to, says });
    else if (isSent) this.#pass({ from, to, says }, from, SENDS.of(step), to);
    else this.#pass({ from, to, says }, to, IS_SENT.of(step), from);
  }

  #pass(event: Event, server: string, step: string, peer?: string, disk?: ServerPoint["disk"]): void {
    const at = Math.floor(this.#world.now / MICROS_PER_MILLI);
    if (at >= this.#scenario.calmAt) return this.stop();
    const index = this.#events.push(event) - 1;
    if (!server.startsWith("server")) return;
    this.#onPoint({
      kind: PHRASES.of(this.#states.get(server) ?? STARTING).of(step),
      faults: disk === undefined || !mayFail(disk) ? this.#faults.elsewhere : this.#faults.atDisk,
      at,
      server,
      peer,
      isIncoming: "to" in event && event.to === server,
      leader: this.#leader,
      disk,
      trigger: (before) => this.#triggerOf(before ? this.#previous(index, server) : index),
    });
  }

  #previous(index: number, server: string): number {
    const previous = this.#events.findLastIndex((event, i) => i < index && "host" in event && event.host === server);
    return previous === -1 ? index : previous;
  }

  /** The trigger that fires at this event when the scenario is replayed. */
  #triggerOf(index: number): ProtocolPoint {
    const event = this.#events[index]!;
    const count = (isMatch: (other: Event) => boolean): number =>
      this.#events.slice(0, index + 1).filter(isMatch).length;
    if ("fact" in event) {
      return { ...event, nth: count((one) => "fact" in one && one.host === event.host && one.fact === event.fact) };
    }
    if ("disk" in event) {
      const { host, disk } = event;
      const name = FILES.find((part) => event.name.includes(part));
      const nth = count(
        (one) => "disk" in one && one.host === host && one.disk === disk && one.name.includes(name ?? ""),
      );
      return { host, disk, ...(name !== undefined && { name }), nth };
    }
    const { from, to } = event;
    const says = /^\w+/.exec(event.says)![0];
    const nth = count((one) => "says" in one && one.from === from && one.to === to && one.says.startsWith(says));
    return { says, from, to, nth };
  }
}

/** A failed sync of the log may lose data, which would suspend invariants, so it is never injected. */
function mayFail({ verb, name }: NonNullable<ServerPoint["disk"]>): boolean {
  return verb !== "sync" || (name !== "" && name !== "/log.");
}
