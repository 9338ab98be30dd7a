/** Client and quorum SASL in the simulator, through crashes and partitions. */
import { expect, test } from "vitest";
import { Prng } from "../../../core/base/prng.ts";
import { Client } from "../../../core/client/client.ts";
import { DEFAULT_CLIENT_CONFIG } from "../../../core/client/config.ts";
import { create } from "../../../core/client/operations.ts";
import { DEFAULT_SERVER_CONFIG } from "../../../core/config.ts";
import { CREATOR_ALL_ACL } from "../../../core/protocol/data.ts";
import { acceptDigest, DigestService, initiateDigest } from "../../../core/protocol/digest-md5.ts";
import { STEP_PENDING } from "../../../core/protocol/sasl.ts";
import type { SaslExchange } from "../../../core/protocol/sasl.ts";
import { Peer } from "../../../core/server/peer/peer.ts";
import { AuthenticatedPeer } from "../../../core/server/quorum-auth/authenticated-peer.ts";
import { DIGEST_TOOLS } from "../../../net/sasl/digest-tools.ts";
import { Ensemble } from "../../../sim/ensemble/ensemble.ts";
import { sample } from "../../support/size.ts";

/** The steps of a rolling upgrade, and a server with the wrong password. */
type Stage = "off" | "accepts" | "sends" | "requires" | "wrong";

/** Each step is pending for some polls first, as with Kerberos. */
function* delayed(exchange: SaslExchange, prng: Prng): SaslExchange {
  for (let step = exchange.next(); ; step = exchange.next(yield step.value)) {
    for (let polls = prng.below(5); polls > 0; polls--) yield STEP_PENDING;
    if (step.done) return step.value;
  }
}

/** Even seeds have pending steps. */
function digest(uri: string, seed: number, password = "secret") {
  const prng = new Prng(seed);
  const tools = { ...DIGEST_TOOLS, nonce: () => String(prng.next()) };
  const paced = (exchange: SaslExchange) => (seed % 2 === 0 ? delayed(exchange, prng) : exchange);
  return {
    accept: () => paced(acceptDigest(uri, new Map([["u", password]]), tools)),
    initiate: () => paced(initiateDigest(uri, { username: "u", password }, tools)),
  };
}

function start(seed: number, stages: Stage[]) {
  const auth = {
    ...DEFAULT_SERVER_CONFIG.auth,
    extraSchemes: ["sasl" as const],
    enforcedSchemes: ["sasl"],
    sasl: digest(DigestService.client, seed).accept,
  };
  const ensemble = new Ensemble({
    seed,
    servers: 3,
    config: { auth, maxSessionTimeout: 60_000 },
    boot(config, bootSeed) {
      const [peer, stage] = [new Peer(config, bootSeed), stages[(config.serverId + seed) % 3]];
      const { accept, initiate } = digest(DigestService.quorum, bootSeed, stage === "wrong" ? "guess" : "secret");
      return stage === "off"
        ? peer
        : new AuthenticatedPeer(peer, {
            accept,
            initiate: stage === "accepts" ? undefined : initiate,
            required: stage === "requires",
          });
    },
  });
  ensemble.start();
  return ensemble;
}

function run(seed: number, stages: Stage[]) {
  const ensemble = start(seed, stages);
  const prng = new Prng(seed);
  const config = {
    ...DEFAULT_CLIENT_CONFIG,
    servers: ensemble.clientAddresses,
    sessionTimeout: 60_000,
    saslMechanism: digest(DigestService.client, seed + 1).initiate,
  };
  const client = new Client(config, seed, { stateChanged() {}, watchFired() {} });
  const host = ensemble.world.addHost({ name: "app", boot: () => client });
  host.start();
  const outcomes: string[] = [];
  // CREATOR_ALL_ACL is invalid without a login.
  const write = () =>
    host.run((cx) =>
      client.submit(cx, create("/n", "", { mode: "persistent_sequential", acl: CREATOR_ALL_ACL }), {
        resolve: () => void outcomes.push("OK"),
        reject: ({ code }) => void outcomes.push(code),
      }),
    );
  for (let round = 0; round < 12; round++) {
    write();
    // Short waits hit the handshakes that the previous fault caused.
    ensemble.until(() => false, 1 + prng.below(prng.chance(1, 2) ? 10 : 600));
    const victim = ensemble.leader() ?? ensemble.names[prng.below(3)]!;
    if (prng.chance(1, 3)) ensemble.isolate(victim, 1 + prng.below(800));
    else ensemble.crash(victim);
    ensemble.until(() => false, 1 + prng.below(50));
    ensemble.start();
  }
  ensemble.until(() => false, 5000);
  expect(ensemble.settle(10_000) && ensemble.until(() => client.state === "connected", 30_000), `seed ${seed}`).toBe(
    true,
  );
  write();
  ensemble.until(() => outcomes.length === 13, 10_000);
  expect([outcomes[12], outcomes.filter((code) => code !== "OK" && code !== "CONNECTIONLOSS")], `seed ${seed}`).toEqual(
    ["OK", []],
  );
  return ensemble.world.hash;
}

test.each<Stage[]>(
  sample([
    ["requires", "requires", "requires"],
    ["off", "accepts", "accepts"],
    ["accepts", "sends", "sends"],
    ["sends", "sends", "requires"],
  ]),
)("SASL: servers (%s, %s, %s) recover; the client logs in again on each connection", (...stages) => {
  expect(run(1, stages)).toBe(run(1, stages));
  for (let seed = 2; seed <= 12; seed++) run(seed, stages);
});

test.each<Stage>(["off", "accepts", "wrong"])(
  "SASL: a server without the password (%s) cannot join, and does not disrupt the ensemble",
  (stage) => {
    for (let seed = 1; seed <= 3; seed++) {
      const ensemble = start(seed, [stage, "requires", "requires"]);
      const members = ensemble.names.filter((_, i) => (i + 1 + seed) % 3 !== 0);
      expect(ensemble.settle(5000, members)).toBe(true);
      expect(ensemble.until(() => ensemble.serving().join() !== members.join(), 10_000)).toBe(false);
    }
  },
);
