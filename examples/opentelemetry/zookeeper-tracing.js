// A span for each call of every ZooKeeper client in this process, and for each session state.
// Needs @opentelemetry/api, and an SDK that the application has set up.
import { subscribe, unsubscribe } from "node:diagnostics_channel";
import { SpanKind, SpanStatusCode, trace } from "@opentelemetry/api";

/** Returns a function that stops tracing. */
export function traceZooKeeper(tracer = trace.getTracer("vivarium")) {
  const spans = new WeakMap();
  const listeners = Object.entries({
    // Published in the caller's async context, so the caller's span becomes the parent.
    "vivarium:request:start"(request) {
      const attributes = {
        "db.system.name": "zookeeper",
        "db.operation.name": request.method,
        "zookeeper.path": request.path,
        "zookeeper.server": request.client.server,
      };
      spans.set(request, tracer.startSpan(request.method, { kind: SpanKind.CLIENT, attributes }));
    },
    "vivarium:request:end"(request) {
      const span = spans.get(request);
      if ("error" in request) {
        span?.setAttribute("error.type", String(request.error?.code ?? request.error?.name ?? "_OTHER"));
        span?.setStatus({ code: SpanStatusCode.ERROR, message: request.error?.message });
      }
      span?.end();
    },
    // A state belongs to no request, so it gets a trace of its own.
    "vivarium:session:state"({ state, error }) {
      const span = tracer.startSpan(`session ${state}`, { root: true });
      if (error !== undefined) span.setStatus({ code: SpanStatusCode.ERROR, message: error.message });
      span.end();
    },
  });
  for (const [name, listener] of listeners) subscribe(name, listener);
  return () => {
    for (const [name, listener] of listeners) unsubscribe(name, listener);
  };
}
