/** Followers that choose a leader just as it stops leading elect another soon. All timeouts are the defaults of zoo.cfg. */
import { expect, test } from "vitest";
import { DEFAULT_ENSEMBLE_CONFIG } from "../../core/config.ts";
import type { Peer } from "../../core/server/peer/peer.ts";
import { FAST_NETWORK } from "../../sim/world/network/network.ts";
import { settledEnsemble } from "../support/simulated.ts";

/** Crashes and restarts all followers, and ends the leader's role when the first of them has chosen it again. Virtual time. */
function millisWithoutLeader(servers: number, seed: number): number {
  const network = { ...FAST_NETWORK, latency: [2000, 10_000] } as const;
  const ensemble = settledEnsemble(
    { seed, servers, network, config: { tickTime: 2000 }, ensemble: DEFAULT_ENSEMBLE_CONFIG },
    20_000,
  );
  const leader = ensemble.leader()!;
  const followers = ensemble.names.filter((name) => name !== leader);
  for (const name of followers) ensemble.crash(name);
  ensemble.start(...followers);
  const follows = (name: string): boolean => (ensemble.host(name).actor as Peer).role?.kind === "following";
  expect(ensemble.until(() => followers.some(follows), 1000)).toBe(true);
  expect(ensemble.leader()).toBe(leader);
  const began = ensemble.world.now;
  const host = ensemble.host(leader);
  host.run((cx) => (host.actor as Peer).roleHost.leave(cx, "it has no quorum"));
  expect(ensemble.settle(60_000)).toBe(true);
  return (ensemble.world.now - began) / 1000;
}

test.each([3, 5])("%i servers elect again within 500 ms if the winner steps down", (servers) => {
  for (let seed = 1; seed <= 8; seed++) expect(millisWithoutLeader(servers, seed), `seed ${seed}`).toBeLessThan(500);
});
