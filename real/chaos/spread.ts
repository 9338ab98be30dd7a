/**
 * Prepares a run for a `strand` fault, which needs its client at a follower and a rival at another server. Clients pick
 * their servers at random, and the leader's own client wins most races for a lock. So the proxy picks for them.
 */
import type { Injector } from "../control/injector.ts";
import type { Planned } from "../control/records.ts";

/** Until every `strand` among `faults` has been injected, the clients are assigned to the followers in turn. */
export function spreadOverFollowers(injector: Injector, faults: readonly Planned[]): void {
  const { network, names, events } = injector.ensemble;
  const strands = faults.filter(({ fault }) => fault.kind === "strand");
  network.redirect = (host) => {
    const isWaiting = strands.some(({ fault }) => !injector.struck.some((one) => one.fault === fault));
    const position = [...injector.clients.keys()].indexOf(host);
    const followers = names.filter((name) => events.roleOf(name).role === "following");
    if (!isWaiting || position < 0 || followers.length === 0) return undefined;
    return followers[position % followers.length];
  };
}
