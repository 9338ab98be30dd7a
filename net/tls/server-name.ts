/** The server name (SNI) that a TLS client sends, by which proxies route. */
import net from "node:net";

const LABEL = /^[a-z\d]([a-z\d-]{0,61}[a-z\d])?$/i;

/**
 * Undefined for an IP address, which RFC 6066 forbids. Also for a name such as `zoo_1`, which resolves but is no host
 * name: a Java server would end the handshake.
 */
export function serverName(host: string): string | undefined {
  const name = host.replace(/\.$/, "");
  return net.isIP(name) === 0 && name.split(".").every((label) => LABEL.test(label)) ? name : undefined;
}
