/** A leader that can send but not receive loses its quorum. All timeouts are the defaults of zoo.cfg. */
import { expect, test } from "vitest";
import { DEFAULT_ENSEMBLE_CONFIG } from "../../core/config.ts";
import type { Peer } from "../../core/server/peer/peer.ts";
import { QUORUM_LOST } from "../../core/zab/role.ts";
import { settledEnsemble } from "../support/simulated.ts";

test.each([3, 5])(
  "%i servers do not elect a leader again that cannot receive, and has just stepped down",
  (servers) => {
    const ensemble = settledEnsemble(
      { servers, config: { tickTime: 2000 }, ensemble: DEFAULT_ENSEMBLE_CONFIG },
      20_000,
    );
    const leader = ensemble.leader()!;
    const followers = ensemble.names.filter((name) => name !== leader);
    for (const name of followers) ensemble.world.network.block(name, leader);
    // Real TCP stops sending without acknowledgements, so the leader and its followers can time out at the same moment.
    const host = ensemble.host(leader);
    host.run((cx) => (host.actor as Peer).roleHost.leave(cx, QUORUM_LOST));
    ensemble.until(() => false, 50);
    expect(ensemble.settle(1000, followers)).toBe(true);
    expect(followers).toContain(ensemble.leader());
  },
);
