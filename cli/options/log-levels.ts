import type { LogLevel } from "../../net/logging/logger.ts";

export const LOG_LEVELS: readonly LogLevel[] = ["debug", "info", "warn", "error"];
