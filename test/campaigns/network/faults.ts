/** Faults of the network between three servers. Clients reach every server throughout. */

export type Role = "leader" | "follower" | "other";
type Link = readonly [from: Role, to: Role];

export interface Fault {
  readonly links: readonly Link[];
  /** An nftables expression for the packets that are dropped. Default: all. */
  readonly match?: string;
  /** Writes may fail for as long as the fault lasts, on Apache's servers too. docs/internals/benchmarks.md says why. */
  readonly mayBlockWrites?: boolean;
}

const ROLES: readonly Role[] = ["leader", "follower", "other"];
const LINKS = ROLES.flatMap((from) => ROLES.filter((to) => to !== from).map((to): Link => [from, to]));
const from = (role: Role): Link[] => LINKS.filter((link) => link[0] === role);
const to = (role: Role): Link[] => LINKS.filter((link) => link[1] === role);
const around = (role: Role): Link[] => [...from(role), ...to(role)];
/** Votes and pings pass, and large proposals do not, as on a path with a wrong MTU. */
const LARGE = "meta length > 1000";

export const FAULTS: Readonly<Record<string, Fault>> = {
  "leader-isolated": { links: around("leader") },
  "follower-isolated": { links: around("follower") },
  "leader-cannot-send": { links: from("leader") },
  "leader-cannot-receive": { links: to("leader") },
  "follower-cannot-receive": { links: to("follower") },
  "leader-follower-link-cut": { links: around("leader").filter((link) => link.includes("follower")) },
  "large-packets-at-follower": { links: around("follower"), match: LARGE },
  "large-packets-at-leader": { links: around("leader"), match: LARGE, mayBlockWrites: true },
  "ten-percent-loss": { links: LINKS, match: "numgen random mod 10 0" },
};
