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

const ADVICE = "if that is your reverse proxy, add its name to admin.allowedHosts";
const LOOPBACK = new net.BlockList();
LOOPBACK.addSubnet("127.0.0.0", 8);
LOOPBACK.addAddress("::1", "ipv6");

/** `address` is the IP address that the port is bound to; undefined for every interface. */
export function crossOriginCheck({ host, allowedHosts }: AdminSettings, address: string | undefined): CrossOriginCheck {
  if (allowedHosts.length === 0 && (address === undefined || !isLoopbackAddress(address))) return () => undefined;
  const ownNames = ["localhost", "0.0.0.0", "::", os.hostname(), host ?? ""].map(canonicalHost);
  return ({ headers, socket }, privileged) => {
    const localAddress = canonicalHost(socket.localAddress?.replace(/^::ffff:/, "") ?? "");
    const isOwn = (name: string | undefined): boolean =>
      name !== undefined && (ownNames.includes(name) || name === localAddress || isLoopbackAddress(name));
    const isListed = (name: string | undefined): boolean => name !== undefined && allowedHosts.includes(name);

    if (headers.origin !== undefined) {
      const origin = URL.parse(headers.origin);
      const name = canonicalHost(origin?.hostname ?? "");
      // Another port of this machine is another origin. Through a tunnel, `Host` has the port that the browser used.
      const samePort = origin?.port === String(socket.localPort) || origin?.host === headers.host;
      if (!isListed(name) && !(isOwn(name) && samePort))
        return `The Origin "${headers.origin}" is not this server; ${ADVICE}`;
    }
    if (!privileged) return undefined;
    // HTTP/1.0 needs no Host, and browsers always send one.
    if (headers.host) {
      const name = canonicalHost(headers.host.replace(/:\d*$/, ""));
      if (!isListed(name) && !isOwn(name)) return `The Host "${headers.host}" is not this server; ${ADVICE}`;
    }
    // A browser sends no Origin for a link or an image.
    const site = headers["sec-fetch-site"];
    if (headers.origin === undefined && (site === "cross-site" || site === "same-site"))
      return `A page of another origin may not run this command (Sec-Fetch-Site: ${site})`;
    return undefined;
  };
}

function isLoopbackAddress(host: string): boolean {
  const family = net.isIP(host);
  return family !== 0 && LOOPBACK.check(host, family === 6 ? "ipv6" : "ipv4");
}
