/**
 * Prepares a run for a `strand` fault, which needs its client at a follower and a rival at another server. Clients pick
 * their servers at random, and the leader's own client wins most races for a lock. So the proxy picks for them.
 */
import type { Injector } from "../control/injector.ts";
import type { Planned } from "../control/records.ts";

/**
 * Until every `strand` among `faults` has been injected, the clients are assigned to the followers in turn. So is
 * a client that starts later, which could otherwise pick the stranded follower.
 */
export function spreadOverFollowers(injector: Injector, faults: readonly Planned[]): void {
  const { network, names, events } = injector.ensemble;
  const strands = faults.filter(({ fault }) => fault.kind === "strand");
  const assigned = new Set<string>();
  network.redirect = (host) => {
    const isWaiting = strands.some(({ fault }) => !injector.struck.some((one) => one.fault === fault));
    const position = [...injector.clients.keys()].indexOf(host);
    const followers = names.filter((name) => events.roleOf(name).role === "following");
    const isLate = strands.length > 0 && !assigned.has(host);
    if (!(isWaiting || isLate) || position < 0 || followers.length === 0) return undefined;
    assigned.add(host);
    return followers[position % followers.length];
  };
}
