/** The names of all settings that a program can give to simulated servers. */
import { namesOf } from "../../core/base/options.ts";
import type { OptionNames } from "../../core/base/options.ts";
import { DEFAULT_ENSEMBLE_CONFIG, DEFAULT_SERVER_CONFIG } from "../../core/config.ts";
import type { EnsembleConfig, ServerConfig } from "../../core/config.ts";

export const SERVER_NAMES: OptionNames<ServerConfig> = namesOf(DEFAULT_SERVER_CONFIG, {
  maxWatchBytesPerConnection: true,
  maxTreeBytes: true,
  multiReadMaxOps: true,
  multiReadMaxResponseBytes: true,
  forceSync: true,
  secretSessionPasswords: true,
  keptSizeLimit: true,
  audit: true,
  sizes: true,
  limits: true,
});

export const ENSEMBLE_NAMES: OptionNames<EnsembleConfig> = namesOf(DEFAULT_ENSEMBLE_CONFIG, {
  recoverFromBestCopy: true,
  leaderServes: true,
  multiAddress: true,
  commitRecordInterval: true,
  logsMoves: true,
});
