/** Varies, at each start of a server, what decides about the session passwords. */
import type { Millis } from "../../core/actor.ts";
import { Prng } from "../../core/base/prng.ts";
import type { ServerConfig } from "../../core/config.ts";
import { KEY_FILE } from "../../core/storage/member/key-file.ts";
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
  if (passwords === undefined || now >= calmAt) return config;
  const prng = new Prng(seed).fork("passwords");
  const happens = (oneIn: number | undefined): boolean => oneIn !== undefined && prng.chance(1, oneIn);
  if (happens(passwords.keyLostOneIn)) disk.put(KEY_FILE, undefined);
  return happens(passwords.publicOneIn) ? { ...config, secretSessionPasswords: false } : config;
}
