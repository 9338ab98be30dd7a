/**
 * Records which sessions the simulated servers have opened, closed and expired, from their log lines and the events
 * ("facts") that they report. Unlike the servers' own tables, this record survives crashes.
 */
import type { FactListener } from "../../sim/faults/simulator.ts";
import type { FactName } from "../../sim/world/host/facts.ts";

export class SessionLog implements FactListener {
  struck: NonNullable<FactListener["struck"]> = () => {};
  /** Local sessions are not here: they have no transactions. */
  readonly isOpen: Map<bigint, boolean> = new Map();
  readonly expired: Set<unknown> = new Set();

  fact(_host: string, name: FactName, id: number | bigint): void {
    if (name === "sessionClosed") this.isOpen.set(BigInt(id), false);
    else if (name === "sessionOpened" && !this.isOpen.has(BigInt(id))) this.isOpen.set(BigInt(id), true);
  }
  log(_host: string, _level: string, message: string, fields: Readonly<Record<string, unknown>> | undefined): void {
    if (message.endsWith("session expired")) this.expired.add(fields?.["session"]);
  }
}
