/** The options of `vivarium ensemble`. */
import type { LogLevel } from "../net/logging/logger.ts";

export interface EnsembleOptions {
  readonly servers: number;
  readonly observers: number;
  readonly basePort?: number;
  readonly dataDir: string;
  readonly restart?: true;
  readonly control?: true | number;
  readonly set: readonly string[];
  readonly logLevel: LogLevel;
}
