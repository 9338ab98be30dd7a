/**
 * Keeps web pages away from a loopback AdminServer. A browser on the same machine reaches the port for any page, by a
 * cross-origin request or by a name that resolves to 127.0.0.1 (DNS rebinding). Not in Apache.
 */
import type { IncomingMessage } from "node:http";
import net from "node:net";
import os from "node:os";
import { canonicalHost } from "../config/monitoring-keys.ts";
import type { AdminSettings } from "../config/monitoring-keys.ts";

/** Returns why the request is refused, if it is. Only a `privileged` request must name this server as its `Host`. */
export type CrossOriginCheck = (request: IncomingMessage, privileged: boolean) => string | undefined;

const ADVICE = "if that is your reverse proxy, make it send X-Forwarded-For, and add its name to admin.allowedHosts";
const LOOPBACK = new net.BlockList();
LOOPBACK.addSubnet("127.0.0.0", 8);
LOOPBACK.addAddress("::1", "ipv6");

/** `address` is the IP address that the port is bound to; undefined for every interface. */
export function crossOriginCheck(settings: AdminSettings, address: string | undefined): CrossOriginCheck {
  const { allowedHosts } = settings;
  if (allowedHosts.length === 0 && (address === undefined || !isLoopbackAddress(address))) return () => undefined;
  return (request, privileged) => {
    const { headers, socket } = request;
    if (headers.origin !== undefined) {
      const origin = URL.parse(headers.origin);
      const name = canonicalHost(origin?.hostname ?? "");
      // Another port of this machine is another origin. Through a tunnel, `Host` has the port that the browser used.
      const samePort = origin?.port === String(socket.localPort) || origin?.host === headers.host;
      if (name === undefined || !(allowedHosts.includes(name) || (isOwn(name, settings, request) && samePort)))
        return `The Origin "${headers.origin}" is not this server; ${ADVICE}`;
    }
    if (!privileged) return undefined;
    if (!hasAllowedHost(request, settings)) return `The Host "${headers.host}" is not this server; ${ADVICE}`;
    // A browser sends no Origin for a link or an image.
    const site = headers["sec-fetch-site"];
    if (headers.origin === undefined && (site === "cross-site" || site === "same-site"))
      return `A page of another origin may not run this command (Sec-Fetch-Site: ${site})`;
    return undefined;
  };
}

export function hasAllowedHost(request: IncomingMessage, settings: AdminSettings): boolean {
  // HTTP/1.0 needs no Host, and browsers always send one.
  if (!request.headers.host) return true;
  const name = canonicalHost(request.headers.host.replace(/:\d*$/, ""));
  return name !== undefined && (settings.allowedHosts.includes(name) || isOwn(name, settings, request));
}

function isOwn(name: string, { host = "" }: AdminSettings, { socket }: IncomingMessage): boolean {
  const localAddress = socket.localAddress?.replace(/^::ffff:/, "") ?? "";
  const ownNames = ["localhost", "0.0.0.0", "::", os.hostname(), host, localAddress].map(canonicalHost);
  return ownNames.includes(name) || isLoopbackAddress(name);
}

function isLoopbackAddress(host: string): boolean {
  const family = net.isIP(host);
  return family !== 0 && LOOPBACK.check(host, family === 6 ? "ipv6" : "ipv4");
}
