/** An HTTP port with limits on connections, sizes and time. It shares the event loop with the server's clients. */
import { once } from "node:events";
import http from "node:http";
import net from "node:net";
import type { Facts, Millis } from "../../core/actor.ts";
import { bindAddress, hostToListenOn } from "../host/bind-address.ts";
import { DescriptorReserve } from "../host/file-descriptors.ts";
import { detectTls } from "../host/tcp.ts";
import type { TlsListener } from "../host/tcp.ts";

export type Handler = (request: http.IncomingMessage, response: http.ServerResponse, url: URL) => Promise<void>;

export interface HttpOptions {
  readonly host?: string | undefined;
  readonly tcpPort: number;
  readonly preferIPv6: boolean;
  readonly preferIPv4Stack?: boolean | undefined;
  readonly idleTimeout?: Millis;
  readonly tls?: Omit<TlsListener, "identify"> | undefined;
}
export interface HttpListener {
  readonly port: number;
  close(): void;
}

const CONNECTIONS_MAX = 256;
const HEADER_BYTES_MAX = 8192;
const HEADERS_MS = 10_000;
/** For a whole request, the upload of a snapshot included. */
const REQUEST_MS = 600_000;

/** Rejects with the system's error if the port cannot be bound. */
export async function listenHttp(options: HttpOptions, handle: Handler, facts: Facts): Promise<HttpListener> {
  const { tls, idleTimeout = 30_000 } = options;
  const headersTimeout = Math.min(HEADERS_MS, idleTimeout);
  /** The open connections, oldest first, keyed by address, which a TLS socket shares with its underlying socket. */
  const connections = new Map<string, { readonly socket: net.Socket; busy: boolean }>();
  const keyOf = (socket: net.Socket): string => `${socket.remoteAddress} ${socket.remotePort} ${socket.localAddress}`;
  const onRequest: http.RequestListener = (request, response) => {
    const connection = connections.get(keyOf(request.socket));
    // One request per connection: a pipeline of expensive commands could otherwise hold up the event loop.
    if (connection === undefined || connection.busy) return void request.socket.destroy();
    connection.busy = true;
    response
      .setHeader("Connection", "close")
      .setHeader("X-Content-Type-Options", "nosniff")
      .setHeader("Cache-Control", "no-store");
    const url = URL.parse(request.url!, "http://server");
    if (url === null) return reply(response, 400, "Bad request\n");
    handle(request, response, url).catch((error: Error) => {
      facts.log("warn", "HTTP request failed", { error: error.message });
      if (response.headersSent) response.destroy();
      else reply(response, 500, "Internal error\n");
    });
  };
  const parser = http.createServer(
    {
      maxHeaderSize: HEADER_BYTES_MAX,
      headersTimeout,
      requestTimeout: REQUEST_MS,
      connectionsCheckingInterval: 1000,
    },
    onRequest,
  );
  // The handler sends 100 Continue itself, after authentication.
  parser.on("checkContinue", onRequest).setTimeout(idleTimeout);
  const serve = (socket: net.Socket): void => {
    parser.emit("connection", socket);
    socket.resume();
  };
  const startTls = tls?.acceptor((server) =>
    server.on("secureConnection", serve).on("tlsClientError", (_, socket) => socket.destroy()),
  );
  const descriptors = new DescriptorReserve((message, fields) => facts.log("warn", message, fields));
  /** Idle connections must not lock out a probe. False if all are busy. */
  const closeOneIdle = (): boolean => {
    const idle = [...connections].find(([, { busy }]) => !busy);
    if (idle === undefined) return false;
    connections.delete(idle[0]);
    idle[1].socket.destroy();
    return true;
  };
  const server = net.createServer({ noDelay: true }, (socket) => {
    if (!descriptors.admits(socket, "http")) {
      // This socket uses a reserved descriptor, so close it. Free another for the caller's next attempt.
      closeOneIdle();
      return void socket.destroy();
    }
    if (connections.size >= CONNECTIONS_MAX && !closeOneIdle()) return void socket.destroy();
    const key = keyOf(socket);
    connections.set(key, { socket, busy: false });
    socket.once("close", () => connections.delete(key));
    if (startTls === undefined) serve(socket);
    else if (tls!.plainToo) detectTls(socket, headersTimeout, startTls, () => serve(socket));
    else startTls(socket);
  });
  const host = hostToListenOn(await bindAddress(options.host, options.preferIPv6), options.preferIPv4Stack);
  await once(server.listen({ host, port: options.tcpPort }), "listening");
  server.on("error", (error) => facts.log("warn", "accepting failed", { error: error.message }));
  // Node enforces the header and request timeouts only after this event.
  parser.emit("listening");
  return {
    port: (server.address() as net.AddressInfo).port,
    close() {
      server.close();
      parser.close();
      for (const { socket } of connections.values()) socket.destroy();
    },
  };
}

export function reply(
  response: http.ServerResponse,
  status: number,
  body: string,
  type = "text/plain; charset=utf-8",
): void {
  response.writeHead(status, { "Content-Type": type, "Content-Length": Buffer.byteLength(body) }).end(body);
}
