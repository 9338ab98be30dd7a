import type { Actor, Millis } from "../../core/actor.ts";

/** Passes every error of `actor` to `crash`, which must end the host. That includes a deadline that is no number. */
export function guarded(actor: Actor, crash: (error: unknown) => void): Actor {
  function attempt<T>(call: () => T): T | undefined {
    try {
      return call();
    } catch (error) {
      crash(error);
      return undefined;
    }
  }
  return {
    onStarted: (cx) => attempt(() => actor.onStarted(cx)),
    onAccepted: (...event) => attempt(() => actor.onAccepted(...event)),
    onConnected: (...event) => attempt(() => actor.onConnected(...event)),
    onReceived: (...event) => attempt(() => actor.onReceived(...event)),
    onDrained: (...event) => attempt(() => actor.onDrained(...event)),
    onClosed: (...event) => attempt(() => actor.onClosed(...event)),
    onDiskDone: (...event) => attempt(() => actor.onDiskDone(...event)),
    onDeadline: (cx) => attempt(() => actor.onDeadline(cx)),
    onStopRequested: (cx) => attempt(() => actor.onStopRequested(cx)),
    deadline: () => attempt(() => deadlineOf(actor)) ?? Infinity,
  };
}

function deadlineOf(actor: Actor): Millis {
  const deadline = actor.deadline();
  if (typeof deadline === "number" && !Number.isNaN(deadline)) return deadline;
  throw new TypeError(`deadline() must return a time or Infinity, not ${String(deadline)}.`);
}
