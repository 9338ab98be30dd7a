/** Records the points that a scenario's servers pass while faults may strike: protocol steps, disk operations and messages. */
import type { Millis } from "../../core/actor.ts";
import type { DiskRequest, DiskVerb } from "../disk/disk.ts";
import type { Fault } from "../faults/table.ts";
import type { ProtocolPoint } from "../faults/when.ts";
import { tellWork } from "../faults/when.ts";
import { MICROS_PER_MILLI } from "../kernel/events.ts";
import type { FactListener, FactName } from "../kernel/facts.ts";
import { ROLE_CODES, SYNC_CODES } from "../kernel/facts.ts";
import type { Simulator } from "../kernel/simulator.ts";
import { Conversation } from "../network/packet-log.ts";
import type { Scenario } from "../scenario/scenario.ts";
import type { FaultPoint } from "./planner.ts";
import { messageKind } from "./message-kinds.ts";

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
const FILES = ["/log.", "snapshot.", "acceptedEpoch", "currentEpoch", "rewriting", "joinedMembers", "zoo.cfg"];
const ROLES = new Map<number, string>([
  [ROLE_CODES.following, "follower"],
  [ROLE_CODES.leading, "leader"],
  [ROLE_CODES.observing, "observer"],
  [ROLE_CODES.readonly, "read-only server"],
]);
const SYNCS = new Map<number, string>(Object.entries(SYNC_CODES).map(([name, code]) => [code, name.toUpperCase()]));
const STARTING = "starting server";

export class ServerPoints implements FactListener {
  readonly points: ServerPoint[] = [];
  /** Everything since the run began: a trigger counts from there. */
  readonly #events: Event[] = [];
  readonly #states = new Map<string, string>();
  readonly #scenario: Scenario;
  readonly #world: Simulator;
  readonly #faults: FaultNames;
  readonly #conversation: Conversation;
  #from: Millis;
  #after: Fault | undefined;
  #leader: string | undefined;
  #isOn = true;

  /** Keeps the points from a time on, or after a fault has struck. */
  constructor(world: Simulator, scenario: Scenario, faults: FaultNames, from: Millis | Fault) {
    this.#world = world;
    this.#scenario = scenario;
    this.#faults = faults;
    [this.#from, this.#after] = typeof from === "number" ? [from, undefined] : [Infinity, from];
    const ports = ["election", "quorum", "client"] as const;
    this.#conversation = new Conversation(ports, (...said) => this.#heard(...said)).listen(world.network);
    world.hear(this);
  }

  fact(host: string, name: FactName, a: number | bigint, b: number): void {
    if (!this.#isOn) return;
    if (name === "recovered") this.#states.set(host, this.#scenario.standalone === true ? "server" : "looking server");
    else if (name === "synced") this.#states.set(host, `learner after ${SYNCS.get(Number(a))}`);
    else if (name === "role" && b > 0) this.#states.set(host, ROLES.get(Number(a))!);
    else if (name === "role" && a === ROLE_CODES.looking) this.#states.set(host, "looking server");
    else if (name === "elected") {
      this.#leader = `server${a}`;
      this.#states.set(host, host === this.#leader ? "prospective leader" : "connecting learner");
    }
    this.#pass({ host, fact: name }, host, name);
  }

  did(host: string, { verb, name }: DiskRequest): void {
    if (!this.#isOn) return;
    const file = FILES.find((part) => name.includes(part)) ?? "";
    this.#pass({ host, disk: verb, name }, host, tellWork(verb, file), undefined, { verb, name: file });
  }

  struck(fault: Fault, scheduled: Fault = fault): void {
    if (scheduled === this.#after) this.#from = 0;
  }

  ended(host: string): void {
    this.#states.delete(host);
  }

  #heard(from: string, to: string, says: string): void {
    if (!this.#isOn) return;
    const isSent = from.startsWith("server");
    const step = messageKind(says, isSent && to.startsWith("server"));
    if (step === undefined) this.#events.push({ from, to, says });
    else if (isSent) this.#pass({ from, to, says }, from, `sends ${step}`, to);
    else this.#pass({ from, to, says }, to, `is sent ${step}`, from);
  }

  #pass(event: Event, server: string, step: string, peer?: string, disk?: ServerPoint["disk"]): void {
    const at = Math.floor(this.#world.now / MICROS_PER_MILLI);
    if (at >= this.#scenario.calmAt) {
      this.#isOn = false;
      return this.#conversation.stop();
    }
    const index = this.#events.push(event) - 1;
    if (at < this.#from || !server.startsWith("server")) return;
    const kind = `${this.#states.get(server) ?? STARTING}, ${step}`;
    const faults = disk === undefined ? this.#faults.elsewhere : this.#faults.atDisk;
    const trigger = (before?: "before"): ProtocolPoint =>
      this.#triggerOf(before ? this.#previous(index, server) : index);
    this.points.push({ kind, faults, at, server, peer, leader: this.#leader, disk, trigger });
  }

  #previous(index: number, server: string): number {
    const previous = this.#events.findLastIndex((event, i) => i < index && "host" in event && event.host === server);
    return previous === -1 ? index : previous;
  }

  /** Counts the events that the trigger will count. */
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
