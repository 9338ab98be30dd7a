import { expect, test } from "vitest";
import * as zk from "../../core/client/operations.ts";
import { DEFAULT_ENSEMBLE_CONFIG } from "../../core/config.ts";
import type { Peer } from "../../core/server/peer/peer.ts";
import { configOnDisk } from "../../sim/ensemble/config-files.ts";
import { TestCluster } from "./test-cluster.ts";

test.each([
  ["as a follower", false],
  ["in an election", true],
])("a member that is stopped %s just after a reconfig first writes the new configuration", (_, isElecting) => {
  const cluster = TestCluster.started({ config: { reconfigEnabled: true, skipAcl: true } });
  const { ensemble, leader } = cluster;
  const name = cluster.followers[0]!;
  const host = ensemble.host(name);
  const peer = host.actor as Peer;
  const client = cluster.client(leader);
  cluster.until(() => !peer.roleHost.isWritingConfig);
  ensemble.strike({ kind: "slowDisk", host: name, by: 10, lasts: 5000 });
  const { version } = peer.view.current;
  const line = `server.${peer.myId}=${name}:2888:3888:participant;0.0.0.0:2182`;
  client.ask(zk.reconfig({ joining: [line] }));
  cluster.until(() => peer.view.current.version > version);
  if (isElecting) {
    for (const other of ensemble.names) if (other !== name) ensemble.stop(other);
    cluster.until(() => peer.role === undefined);
    cluster.pass(30);
  }
  expect([peer.roleHost.isWritingConfig, peer.role === undefined]).toEqual([true, isElecting]);
  ensemble.stop(name);
  cluster.until(() => !host.running);
  expect(configOnDisk(host.disk, peer.myId, DEFAULT_ENSEMBLE_CONFIG).members).toContain(line);
  expect(cluster.violations).toEqual([]);
});
