/** Varies, at each start of a server, what decides about the session passwords. */
import type { Millis } from "../../core/actor.ts";
import { Prng } from "../../core/base/prng.ts";
import { packZxid } from "../../core/base/zxid.ts";
import type { ServerConfig } from "../../core/config.ts";
import { encodeUtf8 } from "../../core/jute/utf8.ts";
import { formatState, KEY_BYTES, stateAfterLoss } from "../../core/session/password-state.ts";
import { FINGERPRINT_FILE, KEY_FILE } from "../../core/storage/member/key-file.ts";
import type { Disk } from "../world/disk/disk.ts";
import type { Scenario } from "./scenario.ts";

/** `seed` is that of this start. Starts after the faults have healed are as usual. */
export function varyPasswords(
  scenario: Scenario,
  config: ServerConfig,
  seed: number,
  now: Millis,
  disk: Disk,
): ServerConfig {
  const { passwords, calmAt } = scenario;
  disk.variesKeyFile = passwords !== undefined;
  disk.variesFingerprint = passwords?.foreignKeyAt !== undefined;
  if (passwords === undefined || now >= calmAt) return config;
  const prng = new Prng(seed).fork("passwords");
  const happens = (oneIn: number | undefined): boolean => oneIn !== undefined && prng.chance(1, oneIn);
  if (happens(passwords.keyLostOneIn)) disk.put(KEY_FILE, undefined);
  // Without a fingerprint, a server cannot tell the file from one that was copied for a seeding.
  if (passwords.foreignKeyAt === config.serverId && disk.file(FINGERPRINT_FILE) !== undefined)
    disk.put(KEY_FILE, foreignKeyFile(prng.fork("foreign key")));
  return happens(passwords.publicOneIn) ? { ...config, secretSessionPasswords: false } : config;
}

/** The other ensemble may have had fewer epochs than this one, or more. */
function foreignKeyFile(prng: Prng): Uint8Array {
  const key = Uint8Array.from({ length: KEY_BYTES }, () => prng.below(256)).toHex();
  return encodeUtf8(formatState({ ...stateAfterLoss(key), version: packZxid(prng.below(8), 0) }));
}
