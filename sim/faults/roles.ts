/** Roles such as `leader`, which a fault may name instead of a host. They are resolved when it is injected. */
import type { Fault } from "./table.ts";
import { targetsOf } from "./table.ts";

export const SERVER_ROLES: readonly string[] = ["leader", "follower", "followers", "servers"];

/** The hosts that a name stands for now: none for a vacant role, and itself for a host. */
export type ResolveName = (name: string) => readonly string[];

export function namesRole(fault: Fault): boolean {
  return targetsOf(fault).some((name) => SERVER_ROLES.includes(name));
}

/** The servers that have a role. `following`: whether a server follows the leader as a voter. */
export function serversInRole(
  role: string,
  servers: readonly string[],
  leader: string | undefined,
  following: (server: string) => boolean,
): readonly string[] {
  if (role === "servers") return servers;
  if (role === "follower") return servers.filter(following).slice(0, 1);
  if (leader === undefined) return [];
  return role === "leader" ? [leader] : servers.filter((server) => server !== leader);
}

/** One record for each host that a role stands for; none if a role is vacant. */
export function resolveRoles(fault: Fault, resolve: ResolveName): Fault[] {
  const names = targetsOf(fault);
  if (names.some((name) => resolve(name).length === 0)) return [];
  if ("host" in fault) return resolve(fault.host).map((host) => ({ ...fault, host }));
  if ("groups" in fault)
    return [{ ...fault, groups: fault.groups.map((group) => [...new Set(group.flatMap(resolve))]) }];
  if ("from" in fault)
    return resolve(fault.from).flatMap((from) => resolve(fault.to).map((to) => ({ ...fault, from, to })));
  return [fault];
}
