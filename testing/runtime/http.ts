/** Node's own HTTP code runs on simulated sockets. This removes its real clock, and the state that processes would share. */
import http from "node:http";
import { LOOPBACK } from "./addresses.ts";
import { unsupportedNode, wrap } from "./patch.ts";

export function installHttp(): void {
  // An agent, such as the global one, keeps a separate pool for each process.
  wrap<http.Agent & { totalSocketCount: number }>(http.Agent.prototype, "getName", (process, real, args, agent) => {
    const prefix = `process ${process.id}:`;
    process.cleanups.set(agent, () => {
      for (const pools of [agent.sockets, agent.freeSockets, agent.requests]) {
        for (const name of Object.keys(pools).filter((key) => key.startsWith(prefix))) {
          if (pools !== agent.requests) agent.totalSocketCount -= pools[name]!.length;
          Reflect.deleteProperty(pools, name);
        }
      }
    });
    return prefix + (real(...args) as string);
  });
  // Adds the response to the timeline, and a Date header that Node would take from the real clock.
  wrap<http.ServerResponse & { _header: string }>(
    http.ServerResponse.prototype,
    "_storeHeader",
    (process, real, args, response) => {
      const { sendDate, req, statusCode } = response;
      const caller = req.socket?.remoteAddress ?? LOOPBACK;
      process.logResponse(
        `${req.method} ${req.url} from ${caller === LOOPBACK ? process.name : process.names.hostOf(caller)}: ${statusCode}`,
      );
      response.sendDate = false;
      real(...args);
      response.sendDate = sendDate;
      if (!sendDate || /\r\ndate:/i.test(response._header)) return;
      response._header = `${response._header.slice(0, -2)}Date: ${new Date(process.wall).toUTCString()}\r\n\r\n`;
    },
  );
}

/** An HTTP server checks `requestTimeout` on a real interval, which would also keep the whole run in memory. */
export function stopConnectionChecks(server: object): void {
  const key = Object.getOwnPropertySymbols(server).find(({ description = "" }) =>
    /connectionsCheckingInterval/i.test(description),
  );
  if (key !== undefined) clearInterval(Reflect.get(server, key) as NodeJS.Timeout);
  else if (server instanceof http.Server && server.listening)
    throw unsupportedNode("connectionsCheckingInterval in an HTTP server");
}

/** A killed process never closes its sockets, and the garbage collector does not free a native HTTP parser. */
export function releaseParser(socket: object): void {
  const owner = socket as { parser?: { remove?(): void; close?(): void } | null };
  const { parser } = owner;
  // The process may be exiting from inside a callback of this parser.
  if (parser)
    setImmediate(() => {
      if (owner.parser !== parser) return;
      owner.parser = null;
      parser.remove?.();
      parser.close?.();
    });
}
