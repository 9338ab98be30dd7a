/** Turns a scenario's optional features into server and network settings. */
import type { Actor } from "../../core/actor.ts";
import type { ServerConfig } from "../../core/config.ts";
import { DEFAULT_SERVER_CONFIG } from "../../core/config.ts";
import { DigestService } from "../../core/protocol/digest-md5.ts";
import type { Peer } from "../../core/server/peer/peer.ts";
import { AuthenticatedPeer } from "../../core/server/quorum-auth/authenticated-peer.ts";
import { probeAuth, saslAuth, seededSasl } from "./credentials.ts";
import { QUEUE_LIMITS } from "./limits.ts";
import type { Scenario } from "./scenario.ts";
import { misbehaves } from "./scenario.ts";

/** `audit` receives the servers' audit events if the scenario has probes (scripted test clients). */
export function featureSettings(scenario: Scenario, audit: string[]): Pick<Scenario, "config" | "network"> {
  const { sizes, limits, connectionTokens: tokens, probes, network, seed } = scenario;
  const config: Partial<ServerConfig> = {
    ...scenario.config,
    ...(sizes && {
      sizes: {
        batchBytes: sizes.bytes,
        queueBytes: 3 * sizes.bytes,
        snapshotNodes: sizes.nodes,
        committedTxns: sizes.txns,
      },
    }),
    limits: { ...limits },
    ...(tokens !== undefined && {
      connectionThrottle: {
        ...DEFAULT_SERVER_CONFIG.connectionThrottle,
        tokens,
        fillTime: 3,
        freezeTime: 5,
        weightEnabled: tokens > 1,
      },
    }),
    ...(scenario.clients.some(({ sasl }) => sasl === true) && { auth: saslAuth(seed) }),
    ...(misbehaves(scenario) && { auth: saslAuth(seed), fourLetterWords: ["*"] }),
    ...(probes && {
      auth: probeAuth(seed),
      fourLetterWords: ["*"],
      audit: { user: "zookeeper", write: (event: string) => void audit.push(event) },
    }),
  };
  if (sizes === undefined && limits === undefined) return { config, network };
  // A server that waits for its send queue to drain is only told so if the queue did not fit into the window.
  const queues = QUEUE_LIMITS.map((name) => limits?.[name] ?? Infinity);
  return { config, network: { ...network, window: Math.min(sizes?.bytes ?? network.window, ...queues), highWater: 0 } };
}

export function withQuorumAuth({ quorumSasl }: Scenario, peer: Peer, seed: number): Actor {
  return quorumSasl === true
    ? new AuthenticatedPeer(peer, { ...seededSasl(DigestService.quorum, seed), required: true })
    : peer;
}
