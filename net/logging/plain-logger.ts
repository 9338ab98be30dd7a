/** Passes log lines to an application's own logger. */
import { AsyncResource } from "node:async_hooks";
import { NO_FACTS } from "../../core/actor.ts";
import type { Facts } from "../../core/actor.ts";
import { printable } from "../../core/base/printable.ts";
import { warnOnce } from "../../core/base/warnings.ts";

const LEVELS = ["debug", "info", "warn", "error"] as const;

/** `console`, or a logger of pino or winston. Each line is one string. A level without a method is dropped. */
export type PlainLogger = { readonly [Level in (typeof LEVELS)[number]]?: ((line: string) => unknown) | undefined };

/**
 * One function for the options `logger` and `facts`, which runs them in the current async context. Undefined if there
 * is neither. An error of the logger becomes an unhandled rejection, because it would stop the actor that logs.
 */
export function logTo(logger: PlainLogger | undefined, facts: Partial<Facts> | undefined): Facts["log"] | undefined {
  if (logger && !LEVELS.some((level) => typeof logger[level] === "function"))
    warnOnce('The option "logger" is ignored: like console, it needs a method debug, info, warn or error.');
  if (!logger && facts?.log === undefined) return undefined;
  const log: Facts["log"] = (level, message, fields) => {
    facts?.log?.(level, message, fields);
    if (typeof logger?.[level] !== "function") return;
    try {
      logger[level](lineOf(message, fields));
    } catch (error) {
      void Promise.reject(error as Error);
    }
  };
  return AsyncResource.bind(log);
}

/** Complete facts for a server, from the options `logger` and `facts`. */
export function factsOf(logger: PlainLogger | undefined, facts: Partial<Facts> | undefined): Facts {
  const names = Object.keys(NO_FACTS) as (keyof Facts)[];
  if (!logger && names.every((name) => facts?.[name] !== undefined)) return facts as Facts;
  const methods = Object.fromEntries(names.map((name) => [name, facts?.[name]?.bind(facts) ?? NO_FACTS[name]]));
  return { ...(methods as unknown as Facts), log: logTo(logger, facts) ?? (() => {}) };
}

/** `ZooKeeper: message (key: value, …)`. */
function lineOf(message: string, fields: Readonly<Record<string, unknown>> = {}): string {
  const parts = Object.entries(fields).map(
    ([key, value]) => `${key}: ${value instanceof Error ? value.message : plain(value)}`,
  );
  return printable(`ZooKeeper: ${message}${parts.length === 0 ? "" : ` (${parts.join(", ")})`}`);
}

export function plain(value: unknown): string {
  const text = toJsonValue("", value);
  return typeof text === "string" ? text : (JSON.stringify(text, toJsonValue) ?? "");
}

/** JSON has no bigints; those here are session ids. It would print an error as `{}`. */
export function toJsonValue(_key: string, value: unknown): unknown {
  if (typeof value === "bigint") return `0x${BigInt.asUintN(64, value).toString(16)}`;
  if (value instanceof Error) return { type: value.name, message: value.message, stack: value.stack };
  return value;
}
