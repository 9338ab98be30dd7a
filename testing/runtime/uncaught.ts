/** Routes uncaught exceptions and unhandled rejections to the simulated process that caused them. */
import type { EventEmitter } from "node:events";
import { realProcess } from "../platform/platform.ts";
import { leaveSimulation } from "./runtime.ts";
import { running } from "./process-actor.ts";

type Listener = (error: unknown, ...rest: unknown[]) => void;

export const UNCAUGHT: readonly string[] = ["unhandledRejection", "uncaughtException"];
let activeRuns = 0;
let release: () => void = () => {};

/** Active until the returned function is called. Other errors go to the previous listeners. Concurrent runs share this. */
export function catchUncaught(): () => void {
  if (activeRuns++ === 0) {
    const releases = UNCAUGHT.map(listenFirst);
    release = () => releases.forEach((one) => one());
  }
  return () => {
    if (--activeRuns === 0) release();
  };
}

function listenFirst(event: string): () => void {
  const node: EventEmitter = realProcess;
  const others = node.listeners(event) as Listener[];
  const listener: Listener = (error, ...rest) => {
    const actor = running();
    if (actor !== undefined) {
      leaveSimulation();
      return actor.threw(error, event, rest[0]);
    }
    // Node's default without a listener.
    if (others.length === 0) throw error;
    for (const other of others) other(error, ...rest);
  };
  node.removeAllListeners(event);
  node.on(event, listener);
  return () => {
    node.off(event, listener);
    for (const other of others) node.on(event, other);
  };
}
