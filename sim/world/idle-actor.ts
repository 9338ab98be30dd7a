import type { Actor } from "../../core/actor.ts";

/** An actor that does nothing. Spread it, and override the handlers that you need. */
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
