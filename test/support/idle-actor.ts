import type { Actor } from "../../core/actor.ts";

/** An actor that does nothing. A test spreads it and overrides the handlers that it needs. */
export const idle: Actor = {
  onStarted() {},
  onAccepted() {},
  onConnected() {},
  onReceived() {},
  onDrained() {},
  onClosed() {},
  onDiskDone() {},
  onDeadline() {},
  onStopRequested(cx) {
    cx.halt(0, "asked to");
  },
  deadline: () => Infinity,
};
