/** Lets each process of a run note who has made each of its calls. */
import { subscribe, unsubscribe } from "node:diagnostics_channel";
import type { RequestMessage } from "../../net/client/hooks.ts";
import type { RunObserver } from "../run/run.ts";
import { CallOrigins } from "../runtime/call-origins.ts";
import { running } from "../runtime/process-actor.ts";

const START = "vivarium:request:start";
const END = "vivarium:request:end";

const originsOf = (): CallOrigins | undefined => running()?.calls.origins;
const started = (call: unknown): void => originsOf()?.started(call as RequestMessage);
const ended = (call: unknown): void => originsOf()?.ended(call as RequestMessage);
/** The runs of concurrent tests share the subscribers. */
let tracing = 0;

export const traceOrigins: RunObserver = {
  attach(runner) {
    runner.onBoot = ({ calls }) => (calls.origins = new CallOrigins());
    if (tracing++ > 0) return;
    subscribe(START, started);
    subscribe(END, ended);
  },
  detach() {
    if (--tracing > 0) return;
    unsubscribe(START, started);
    unsubscribe(END, ended);
  },
};
