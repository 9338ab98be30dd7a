/**
 * Faults that wait for a point of the protocol. Facts are decided within an event: what waits for one strikes when that
 * event ends, and a crash then drops its effects. What waits for an event or a disk strikes after it, and so does what
 * waits for something that is said: it is on its way by then.
 */
import type { FactListener } from "./simulator.ts";
import type { FactName } from "../world/host/facts.ts";
import type { DiskRequest } from "../world/disk/disk.ts";
import type { Network } from "../world/network/network.ts";
import type { Traced } from "../world/kernel/trace.ts";
import type { Fault, ScheduledFault } from "./table.ts";
import type { ResolveName } from "./roles.ts";
import { SaidPoints } from "./packet-triggers.ts";
import type { HostPoint, ProtocolPoint } from "./when.ts";
import { WritePoints } from "./write-triggers.ts";

interface Trigger {
  readonly when: HostPoint;
  readonly fault: Fault;
  left: number;
}

const NONE: readonly Fault[] = [];

export class Triggers implements FactListener {
  /** Per host; most runs of most hosts have none. */
  readonly #waiting: Map<string, Trigger[]> = new Map();
  /** Those whose point has come within the event that is happening. */
  #struck: Fault[] = [];
  readonly #said: SaidPoints;
  readonly #writes: WritePoints;

  constructor(network: Network) {
    const strike = (fault: Fault): void => void this.#struck.push(fault);
    this.#said = new SaidPoints(network, strike);
    this.#writes = new WritePoints(network, strike);
  }

  arm({ when, fault }: ScheduledFault & { readonly when: ProtocolPoint }): void {
    if ("says" in when) return this.#said.arm(when, fault);
    if ("client" in when) return this.#writes.arm(when, fault);
    const triggers = this.#waiting.get(when.host) ?? [];
    triggers.push({ when, fault, left: when.nth });
    this.#waiting.set(when.host, triggers);
  }
  /** As if its point had come in the event that is happening. */
  fire(fault: Fault): void {
    this.#struck.push(fault);
  }
  disarm(): void {
    this.#waiting.clear();
    this.#said.disarm();
    this.#writes.disarm();
  }

  /** Faults whose point has not come yet. */
  get waiting(): number {
    let waiting = this.#said.waiting + this.#writes.waiting;
    for (const triggers of this.#waiting.values()) waiting += triggers.length;
    return waiting;
  }
  /** The event that is happening at `host` will end with its process, its effects dropped. */
  crashes(host: string, resolve: ResolveName): boolean {
    return (
      this.#struck.length > 0 &&
      this.#struck.some((fault) => fault.kind === "crash" && resolve(fault.host).includes(host))
    );
  }

  fact(host: string, name: FactName, a: number | bigint): void {
    if (this.#writes.waiting > 0) this.#writes.fact(host, name, a);
    const triggers = this.#waiting.get(host);
    if (triggers === undefined) return;
    for (const trigger of triggers) {
      const { when } = trigger;
      if (!("fact" in when) || when.fact !== name) continue;
      if (when.value !== undefined && BigInt(when.value) !== BigInt(a)) continue;
      if (--trigger.left === 0) this.#struck.push(trigger.fault);
    }
  }

  /** An event of a host or of its disk is over. Returns what strikes now. */
  passed(host: string, event: Traced, request: DiskRequest | undefined): readonly Fault[] {
    if (request !== undefined && this.#writes.waiting > 0) this.#writes.did(request);
    const triggers = this.#waiting.get(host);
    if (triggers !== undefined) this.#count(host, triggers, event, request);
    if (this.#struck.length === 0) return NONE;
    const struck = this.#struck;
    this.#struck = [];
    return struck;
  }

  #count(host: string, triggers: readonly Trigger[], event: Traced, request: DiskRequest | undefined): void {
    let spent = false;
    for (const trigger of triggers) {
      if (!("fact" in trigger.when)) {
        if (!isPoint(trigger.when, event, request)) continue;
        if (--trigger.left === 0) this.#struck.push(trigger.fault);
      }
      spent ||= trigger.left <= 0;
    }
    if (!spent) return;
    const left = triggers.filter((trigger) => trigger.left > 0);
    if (left.length === 0) this.#waiting.delete(host);
    else this.#waiting.set(host, left);
  }
}

function isPoint(
  when: Exclude<HostPoint, { readonly fact: FactName }>,
  event: Traced,
  request: DiskRequest | undefined,
): boolean {
  if (!("disk" in when)) return when.event === undefined || when.event === event;
  return request?.verb === when.disk && (when.name === undefined || request.name.includes(when.name));
}
