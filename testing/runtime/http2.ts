/**
 * Node's own HTTP/2 runs on simulated sockets. This removes its real clock and timers, and tells the runtime to wait for
 * the writes that it defers.
 */
import type { EventEmitter } from "node:events";
import http2 from "node:http2";
import type { Socket } from "node:net";
import { refuse } from "./escapes.ts";
import type { Callback } from "./patch.ts";
import { put, wrap } from "./patch.ts";
import type { ProcessActor } from "./process-actor.ts";
import { bound } from "./runtime.ts";
import { SimulatedSocket } from "./socket.ts";

type Session = http2.Http2Session;
type Stream = http2.Http2Stream;

const PING_BYTES = 8;

export function installHttp2(): void {
  wrap(http2, "connect", (process, real, args) => {
    const [authority, given] = args;
    const options = (typeof given === "object" ? given : {}) as http2.ClientSessionOptions;
    const url = new URL(
      typeof authority === "string" ? authority : `${Object(authority).protocol}//${Object(authority).host}`,
    );
    if (url.protocol !== "http:" && options.createConnection === undefined)
      refuse(process, "HTTP/2 over TLS", "use an http: URL or insecure credentials in the test");
    const socket =
      options.createConnection?.(url, options) ??
      new SimulatedSocket().connect({ host: url.hostname, port: Number(url.port || 80) });
    const listener = args.find((arg) => typeof arg === "function");
    const session = real(
      authority,
      { ...options, createConnection: () => socket },
      listener,
    ) as http2.ClientHttp2Session;
    const adoptStream = adopt(process, session, socket as Socket);
    wrap(session, "request", (_process, request, headers) => adoptStream(request(...headers) as Stream));
    return session;
  });
  wrap(http2, "createServer", (process, real, args) => {
    const server = real(...args) as http2.Http2Server;
    let socket: Socket;
    server.prependListener("connection", (accepted: Socket) => void (socket = accepted));
    return server.prependListener("session", (session) => void adopt(process, session, socket));
  });
}

/** Returns a function that adopts a stream of the session. */
function adopt(process: ProcessActor, session: Session, socket: Socket): (stream: Stream) => Stream {
  const streams = new Set<Stream>();
  const release = process.holdNativeSession();
  const destroy = bound(() => {
    for (const emitter of [session, ...streams]) emitter.removeAllListeners().on("error", () => {});
    release();
    session.destroy();
  });
  process.cleanups.set(session, destroy);
  session.once("close", () => {
    process.cleanups.delete(session);
    release();
  });
  simulateIdleTimeout(session, socket);
  wrap(session, "ping", (_process, real, args) => {
    // Node's payload and round-trip time come from the real clock.
    const began = process.now;
    const callback = args.at(-1) as Callback;
    const payload = args.length > 1 && args[0] !== undefined ? args[0] : Buffer.from(process.prng.bytes(PING_BYTES));
    return real(payload, (error: unknown, _real: number, echo: Buffer) => callback(error, process.now - began, echo));
  });
  for (const name of ["ref", "unref"] as const) put(session, name, () => void socket[name]());
  const adoptStream = (stream: Stream): Stream => {
    streams.add(stream);
    stream.once("close", () => streams.delete(stream));
    simulateIdleTimeout(stream, socket);
    return stream;
  };
  session.prependListener("stream", (stream: Stream, headers: http2.IncomingHttpHeaders) => {
    adoptStream(stream);
    if (!("respond" in stream)) return;
    wrap(stream, "respond", (_process, real, [given, options]) => {
      const fields = (given ?? {}) as http2.OutgoingHttpHeaders;
      const caller = process.names.hostOf(socket.remoteAddress ?? "") ?? process.name;
      process.logResponse(
        `${headers[":method"]} ${headers[":path"]} from ${caller}: ${String(fields[":status"] ?? 200)}`,
      );
      const hasDate = Array.isArray(fields) || Object(options).sendDate === false || "date" in fields;
      return real(hasDate ? fields : { ...fields, date: new Date(process.wall).toUTCString() }, options);
    });
  });
  return adoptStream;
}

/** Emits `timeout` once the connection has carried no data for so long. Unlike in Node, other streams' data counts too. */
function simulateIdleTimeout(emitter: EventEmitter, socket: Socket): void {
  let timer: NodeJS.Timeout | undefined;
  emitter.once("close", () => clearTimeout(timer));
  put(emitter, "setTimeout", (delay: number, listener?: () => void) => {
    clearTimeout(timer);
    if (listener !== undefined) emitter[delay === 0 ? "off" : "once"]("timeout", listener);
    const wait = (bytes: number): void => {
      const check = (now = socket.bytesRead + socket.bytesWritten): void =>
        now === bytes ? void emitter.emit("timeout") : wait(now);
      timer = setTimeout(check, delay).unref();
    };
    if (delay > 0) wait(socket.bytesRead + socket.bytesWritten);
    return emitter;
  });
}
