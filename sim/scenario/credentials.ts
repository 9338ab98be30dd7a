/** The logins that simulated servers accept. */
import { md5 } from "@noble/hashes/legacy.js";
import { Prng } from "../../core/base/prng.ts";
import type { AuthConfig } from "../../core/config.ts";
import { DEFAULT_SERVER_CONFIG } from "../../core/config.ts";
import { acceptDigest, DigestService, initiateDigest } from "../../core/protocol/digest-md5.ts";
import type { SaslAcceptor, SaslExchange } from "../../core/protocol/sasl.ts";
import { EMPTY_TOKEN, STEP_PENDING } from "../../core/protocol/sasl.ts";
import { digestIdOf, SASL_USER } from "../workload/encode.ts";

export { SASL_USER };
export const SUPER_USER = "admin";
export const ENSEMBLE_NAME = "simulated";

export function seededSasl(
  uri: string,
  seed: number,
  password = "secret",
): { accept: SaslAcceptor; initiate: () => SaslExchange } {
  const prng = new Prng(seed).fork("sasl");
  const tools = { md5, nonce: (): string => String(prng.next()) };
  return {
    accept: () => acceptDigest(uri, new Map([[SASL_USER, password]]), tools),
    initiate: () => initiateDigest(uri, { username: SASL_USER, password }, tools),
  };
}

/** A client's login. Some of its steps take a few milliseconds, as those of Kerberos do. */
export function* clientLogin(prng: Prng): SaslExchange {
  const exchange = seededSasl(DigestService.client, prng.next()).initiate();
  for (let token = EMPTY_TOKEN; ;) {
    const step = exchange.next(token);
    while (prng.chance(1, 3)) yield STEP_PENDING;
    if (step.done === true) return step.value;
    token = yield step.value;
  }
}

export function saslAuth(seed: number): AuthConfig {
  return { ...DEFAULT_SERVER_CONFIG.auth, extraSchemes: ["sasl"], sasl: seededSasl(DigestService.client, seed).accept };
}

export function probeAuth(seed: number): AuthConfig {
  return {
    ...saslAuth(seed),
    extraSchemes: ["x509", "ensemble", "sasl"],
    superDigest: digestIdOf(SUPER_USER),
    ensembleNames: [ENSEMBLE_NAME],
  };
}
