/**
 * Holds the faults that wait for a trigger. A `fact` is a protocol event that a server reports from inside a handler:
 * its fault is injected when the handler ends, and a crash then drops the handler's effects. A fault that waits for a
 * host's event, a disk operation or a packet is injected after that has taken effect.
 */
import type { DiskRequest } from "../world/disk/disk.ts";
import type { Network } from "../world/network/network.ts";
import type { Traced } from "../world/kernel/trace.ts";
import type { Fault, ScheduledFault } from "./table.ts";
import type { ResolveName } from "./roles.ts";
import { PacketTriggers } from "./packet-triggers.ts";
import type { FactName, HostPoint, ProtocolPoint } from "./when.ts";
import { WriteTriggers } from "./write-triggers.ts";
import type { FactListener } from "./fact-listener.ts";
import { DefaultMap } from "../base/default-map.ts";

interface Trigger {
  readonly when: HostPoint;
  readonly fault: Fault;
  left: number;
}

const NONE: readonly Fault[] = [];

export class Triggers implements FactListener {
  readonly #waiting = new DefaultMap<string, Trigger[]>(() => []);
  /** The faults that were triggered during the current event. */
  #triggered: Fault[] = [];
  readonly #packets: PacketTriggers;
  readonly #writes: WriteTriggers;

  constructor(network: Network) {
    this.#packets = new PacketTriggers(network, this.fire);
    this.#writes = new WriteTriggers(network, this.fire);
  }

  arm({ when, fault }: ScheduledFault & { readonly when: ProtocolPoint }): void {
    if ("says" in when) return this.#packets.arm(when, fault);
    if ("client" in when) return this.#writes.arm(when, fault);
    this.#waiting.of(when.host).push({ when, fault, left: when.nth });
  }
  /** Injects a fault after the current event. */
  readonly fire = (fault: Fault): void => void this.#triggered.push(fault);
  disarm(): void {
    this.#waiting.clear();
    this.#packets.disarm();
    this.#writes.disarm();
  }

  get waiting(): number {
    let waiting = this.#packets.waiting + this.#writes.waiting;
    for (const triggers of this.#waiting.values()) waiting += triggers.length;
    return waiting;
  }
  /** Whether a crash of `host` was triggered during the current event. */
  crashes(host: string, resolve: ResolveName): boolean {
    return (
      this.#triggered.length > 0 &&
      this.#triggered.some((fault) => fault.kind === "crash" && resolve(fault.host).includes(host))
    );
  }

  fact(host: string, name: FactName, a: number | bigint): void {
    if (this.#writes.waiting > 0 && name === "committed") this.#writes.onCommitted(host, Number(a));
    if (this.#writes.waiting > 0 && name === "applied") this.#writes.onApplied(host, Number(a));
    const triggers = this.#waiting.get(host);
    if (triggers === undefined) return;
    for (const trigger of triggers) {
      const { when } = trigger;
      if (!("fact" in when) || when.fact !== name) continue;
      if (when.value !== undefined && BigInt(when.value) !== BigInt(a)) continue;
      if (--trigger.left === 0) this.#triggered.push(trigger.fault);
    }
  }

  /** Call it after each event or disk operation of a host. */
  count(host: string, event: Traced, request: DiskRequest | undefined): void {
    if (request !== undefined && this.#writes.waiting > 0) this.#writes.onDiskOp(host, request);
    const triggers = this.#waiting.get(host);
    if (triggers !== undefined) this.#count(host, triggers, event, request);
  }

  /** The faults to inject at the end of this event. */
  takeTriggered(): readonly Fault[] {
    if (this.#triggered.length === 0) return NONE;
    const triggered = this.#triggered;
    this.#triggered = [];
    return triggered;
  }

  #count(host: string, triggers: readonly Trigger[], event: Traced, request: DiskRequest | undefined): void {
    let spent = false;
    for (const trigger of triggers) {
      if (!("fact" in trigger.when)) {
        if (!isPoint(trigger.when, event, request)) continue;
        if (--trigger.left === 0) this.#triggered.push(trigger.fault);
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
