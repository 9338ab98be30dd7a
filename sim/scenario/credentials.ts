/** The logins that simulated servers accept. */
import { md5 } from "@noble/hashes/legacy.js";
import { Prng } from "../../core/base/prng.ts";
import type { AuthConfig } from "../../core/config.ts";
import { DEFAULT_SERVER_CONFIG } from "../../core/config.ts";
import { acceptDigest, DigestService, initiateDigest } from "../../core/protocol/digest-md5.ts";
import type { SaslAcceptor, SaslExchange } from "../../core/protocol/sasl.ts";
import { digestIdOf } from "../workload/encode.ts";

export const SASL_USER = "carol";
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

export function probeAuth(seed: number): AuthConfig {
  return {
    ...DEFAULT_SERVER_CONFIG.auth,
    extraSchemes: ["x509", "ensemble", "sasl"],
    superDigest: digestIdOf(SUPER_USER),
    ensembleNames: [ENSEMBLE_NAME],
    sasl: seededSasl(DigestService.client, seed).accept,
  };
}
