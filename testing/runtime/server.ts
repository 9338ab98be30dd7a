/** `net.Server.listen` in a simulated process, and so `http.Server` and the frameworks on it. */
import net from "node:net";
import tls from "node:tls";
import { isLoopback, LOOPBACK } from "./addresses.ts";
import { refuse } from "./escapes.ts";
import { stopConnectionChecks } from "./http.ts";
import type { Acceptor } from "./link.ts";
import { serviceAddress } from "./link.ts";
import { wrap } from "./patch.ts";
import type { Handle, ProcessActor } from "./process-actor.ts";
import { bound } from "./runtime.ts";
import { portOf, refuseUnixSocket, SimulatedSocket } from "./socket.ts";
import { systemError } from "./system-error.ts";

/** With these fields maintained, Node's own `close`, `address`, `listening` and `getConnections` work. */
interface Server extends net.Server {
  _handle: object | null;
  _connections: number;
  _unref: boolean;
  _emitCloseIfDrained(): void;
  readonly allowHalfOpen: boolean;
  readonly pauseOnConnect: boolean;
  readonly keepAlive: boolean;
  /** In seconds. */
  readonly keepAliveInitialDelay: number;
}

const ANY = "0.0.0.0";

export function installServer(): void {
  wrap<Server>(net.Server.prototype, "listen", (actor, _real, args, server) => {
    listen(actor, server, args);
    return server;
  });
}

function listen(actor: ProcessActor, server: Server, args: readonly unknown[]): void {
  if (server instanceof tls.Server) refuse(actor, "a TLS server", "serve plain TCP or HTTP in the test");
  if (server.listening) {
    const error = new Error("Listen method has been called more than once without closing.");
    throw Object.assign(error, { code: "ERR_SERVER_ALREADY_LISTEN" });
  }
  const [first, second] = args.filter((arg) => typeof arg !== "function");
  refuseUnixSocket(first);
  const options = (
    typeof first === "object" && first !== null ? first : { port: first, host: second }
  ) as net.ListenOptions;
  const port = portOf(options.port ?? 0) || actor.ephemeralPort();
  const host = typeof options.host === "string" && !["", "::"].includes(options.host) ? options.host : ANY;
  const address = actor.names.ipOf(host) ?? host;
  const callback = args.at(-1);
  if (typeof callback === "function") server.once("listening", callback as () => void);

  const reachable = { loopback: isLoopback(address), network: address === actor.ip };
  const routes = (["loopback", "network"] as const).filter((via) => address === ANY || reachable[via]);
  const addresses = routes.map((via) => serviceAddress(actor.name, port, via));
  if (routes.length === 0 || addresses.some((one) => actor.acceptors.has(one))) {
    const error = systemError(routes.length === 0 ? "EADDRNOTAVAIL" : "EADDRINUSE", "listen", { address, port });
    return process.nextTick(() => server.emit("error", error));
  }
  if (!actor.alive) return;

  const unlisten = routes.map((via, i) =>
    actor.listen(addresses[i]!, acceptorOf(actor, server, port, via === "loopback")),
  );
  const close = (): void => {
    for (const stop of unlisten) stop();
    actor.handles.delete(handle);
    server._handle = null;
  };
  const handle: Handle = {
    description: `connections on port ${port}`,
    ref: !server._unref,
    dispose() {
      close();
      server._connections = 0;
    },
  };
  actor.handles.add(handle);
  server._handle = {
    close,
    getsockname: (out: object) => void Object.assign(out, { address, family: "IPv4", port }),
    ref: () => (handle.ref = true),
    unref: () => (handle.ref = false),
  };
  options.signal?.addEventListener("abort", () => server.close(), { once: true });
  process.nextTick(() => {
    try {
      if (server.listening) server.emit("listening");
    } finally {
      stopConnectionChecks(server);
    }
  });
}

function acceptorOf(actor: ProcessActor, server: Server, port: number, isLocal: boolean): Acceptor {
  const announce = bound((socket: SimulatedSocket) => {
    if (!server.listening) return void socket.destroy();
    if (server._connections >= (server.maxConnections ?? Infinity)) {
      const { localAddress, localPort, localFamily, remoteAddress, remotePort, remoteFamily } = socket;
      server.emit("drop", { localAddress, localPort, localFamily, remoteAddress, remotePort, remoteFamily });
      return void socket.destroy();
    }
    if (server.keepAlive) socket.setKeepAlive(true, server.keepAliveInitialDelay * 1000);
    server._connections++;
    socket.once("close", () => {
      server._connections--;
      server._emitCloseIfDrained();
    });
    if (server.pauseOnConnect) socket.pause();
    server.emit("connection", Object.assign(socket, { server }));
  });
  return bound((from, attach) => {
    const socket = new SimulatedSocket({ allowHalfOpen: server.allowHalfOpen });
    socket.accept(from, isLocal ? LOOPBACK : actor.names.ipOf(from)!, port, attach);
    actor.later(() => announce(socket));
  });
}
