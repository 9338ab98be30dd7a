/** The addresses of another server's election port: from the configurations, and from its greeting (InitialMessage). */
import type { Address } from "../actor.ts";
import type { QuorumView } from "../quorum/view.ts";

const ADDRESSES_MAX = 8;
const WILDCARDS: readonly string[] = ["", "0.0.0.0", "[::]", "[0:0:0:0:0:0:0:0]"];

/** Drops wildcards, and whatever is not a `host:port` (ZOOKEEPER-2164). */
export function usableAddresses(addresses: readonly Address[]): Address[] {
  return addresses.slice(0, ADDRESSES_MAX).filter(isUsable);
}

/** Best first. Java prefers the greeting; here the configuration comes first, because any host can send a greeting. */
export function addressesOf(view: QuorumView, id: number, advertised: readonly Address[]): Address[] {
  const { current, lastSeen } = view;
  const addresses = new Set<Address>(current.members.get(id)?.electionAddresses);
  for (const address of lastSeen.members.get(id)?.electionAddresses ?? []) addresses.add(address);
  for (const address of advertised) addresses.add(address);
  return [...addresses].filter(isUsable);
}

/** Whether one of `addresses` has the host of `address`. A member whose port changes stays the same process. */
export function hasHostOf(addresses: readonly Address[], address: Address | undefined): boolean {
  const hostOf = (one: Address): string => one.slice(0, one.lastIndexOf(":"));
  return address !== undefined && addresses.some((one) => hostOf(one) === hostOf(address));
}

function isUsable(address: Address): boolean {
  const colon = address.lastIndexOf(":");
  const host = address.slice(0, Math.max(colon, 0));
  const port = address.slice(colon + 1);
  if (WILDCARDS.includes(host) || !/^([\w.-]+|\[[0-9A-Fa-f:.%\w]+\])$/.test(host)) return false;
  return /^\d{1,5}$/.test(port) && Number(port) > 0 && Number(port) < 65_536;
}
