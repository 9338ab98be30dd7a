/** Chooses the address that a listener binds for a host name. Java: InetAddress.getByName. */
import dns from "node:dns/promises";
import net from "node:net";

/**
 * The `host` to pass to `listen` for a resolved address. Java binds `0.0.0.0` for both address families. Node does that
 * if it gets no host, and uses IPv4 alone on a machine without IPv6.
 */
export function hostToListenOn(address: string | undefined, preferIPv4Stack = false): string | undefined {
  return address === "0.0.0.0" && !preferIPv4Stack ? undefined : address;
}

/** Java takes the first IPv4 address. Node would take the resolver's first, which for `localhost` is often `::1`. */
export async function bindAddress(host: string | undefined, preferIPv6 = false): Promise<string | undefined> {
  if (host === undefined || net.isIP(host) !== 0) return host;
  return (await addressesToBind(host, preferIPv6))[0];
}

/** All addresses of `name`, the one to bind first. */
export async function addressesToBind(name: string, preferIPv6 = false): Promise<string[]> {
  const found = await dns.lookup(name, { all: true });
  const rank = (family: number): number => Number(family !== (preferIPv6 ? 6 : 4));
  return found.toSorted((a, b) => rank(a.family) - rank(b.family)).map(({ address }) => address);
}
