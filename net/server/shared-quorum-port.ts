/**
 * Members on one machine may have the same quorum port, because Apache binds it only while it leads. Such a member does
 * the same here. Any other binds it from the start, so that a learner that is early does not have to try again.
 */
import os from "node:os";
import type { Address } from "../../core/actor.ts";
import { portOf, QuorumConfig, rivalAddresses } from "../../core/quorum/config.ts";
import type { Member } from "../../core/quorum/config-text.ts";
import type { ServeConfig } from "../config/file.ts";
import { bindAddress } from "../host/bind-address.ts";
import { splitAddress } from "../host/tcp.ts";

export const SHARED_PORT = "another member has the same quorum port, so this server binds it only while it leads";
const WILDCARD = /^(0\.0\.0\.0|[0:]+)$/;
const LOOPBACK = /^(127\.|[0:]+:1$)/;

/** By the members in the configuration files. */
export async function startsWithSharedPort(config: ServeConfig): Promise<boolean> {
  if (config.ensemble === undefined) return false;
  const { members } = QuorumConfig.parse(config.server.ensemble!.members) as QuorumConfig;
  return sharesQuorumPort(config, config.ensemble.own, [...members.values()]);
}

export async function sharesQuorumPort(config: ServeConfig, own: Member, members: readonly Member[]): Promise<boolean> {
  const others = rivalAddresses(own, members);
  for (const mine of own.quorumAddresses) {
    for (const other of others) if (portOf(other) === portOf(mine) && (await collide(config, mine, other))) return true;
  }
  return false;
}

async function collide({ ensemble, preferIPv6 }: ServeConfig, own: Address, other: Address): Promise<boolean> {
  if (own.toLowerCase() === other.toLowerCase()) return true;
  const resolve = (address: Address): Promise<string | undefined> =>
    bindAddress(splitAddress(address).host, preferIPv6).catch(() => undefined);
  const [mine, theirs] = [await resolve(own), await resolve(other)];
  if (theirs === undefined) return false;
  if (theirs === mine || WILDCARD.test(theirs)) return true;
  return (ensemble!.listenOnAllIPs || WILDCARD.test(mine ?? "")) && isOfThisMachine(theirs);
}

function isOfThisMachine(address: string): boolean {
  if (LOOPBACK.test(address)) return true;
  try {
    return Object.values(os.networkInterfaces()).some((all) => all?.some((each) => each.address === address));
  } catch {
    // A sandbox may forbid listing the interfaces.
    return true;
  }
}
