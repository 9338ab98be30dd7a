/**
 * Tells Node's own `dns.promises.resolveSrv` from a function that the application has put in its place. A saved copy
 * cannot tell, because `dns.setServers` binds a new one. Nor can the name alone, which a stub of node:test or a bound
 * method of another `Resolver` has too. If Node's internals change, the function counts as replaced, and is called.
 */
import dns from "node:dns";
import { types } from "node:util";

type Channel = Record<"querySrv" | "getServers", unknown>;

export function hasNodesResolveSrv(): boolean {
  const { resolveSrv, getServers } = dns.promises;
  if (resolveSrv.name !== "bound querySrv" || types.isProxy(resolveSrv)) return false;
  if (!String(resolveSrv).includes("[native code]")) return false;
  const channel = channelOf("querySrv", () => void resolveSrv("invalid."));
  return channel !== undefined && channel === channelOf("getServers", getServers);
}

/** The c-ares channel on which `action` calls `method`. That call is left out, so no query is sent. */
function channelOf(method: keyof Channel, action: () => void): unknown {
  const handle = Reflect.get(new dns.promises.Resolver(), "_handle") as Channel | undefined;
  if (handle?.[method] === undefined) return undefined;
  const prototype = Object.getPrototypeOf(handle) as Channel;
  const original = prototype[method];
  const channels: unknown[] = [];
  prototype[method] = function (this: unknown): unknown {
    channels.push(this);
    return method === "getServers" ? [] : 0;
  };
  try {
    action();
  } finally {
    prototype[method] = original;
  }
  return channels[0];
}
