/** How a transcript shows the payloads and log lines of a user's actor. */
import type { Facts } from "../../../core/actor.ts";
import { decodeUtf8 } from "../../../core/jute/utf8.ts";

const SHOWN_BYTES_MAX = 400;
/** Control characters but for tabs and line ends, and what a malformed sequence decodes to. */
const BINARY = /(?![\t\n\r])[\p{Cc}\ufffd]/gu;
const ESCAPES: Readonly<Record<string, string>> = { "\\": "\\\\", "'": "\\'", "\n": "\\n", "\r": "\\r", "\t": "\\t" };

/** In quotes, or undefined if more than a quarter is binary. Text behind a binary length or checksum is still text. */
export function formatPayload(bytes: Uint8Array, start: number, end: number): string | undefined {
  const shownEnd = Math.min(end, start + SHOWN_BYTES_MAX);
  const text = decodeUtf8(bytes, start, shownEnd);
  const binary = text.match(BINARY)?.length ?? 0;
  if (text === "" || binary * 4 > text.length) return undefined;
  return shownEnd < end ? `${quoted(text)}…` : quoted(text);
}

export function formatLog(...[level, message, fields]: Parameters<Facts["log"]>): string {
  try {
    const values = Object.entries(fields ?? {}).map(([key, value]) => ` ${key}=${formatValue(value)}`);
    return `log ${level} ${quoted(String(message as unknown))}${values.join("")}`;
  } catch {
    // This runs inside the handler, and recording must not change the run.
    return `log ${level} (cannot be printed)`;
  }
}

function formatValue(value: unknown): string {
  if (typeof value === "string") return quoted(value);
  if (value instanceof Error) return quoted(value.message);
  if (typeof value !== "object") return String(value as number);
  try {
    return JSON.stringify(value, (_key, part: unknown) => asJson(part));
  } catch {
    return "(cannot be printed)";
  }
}

function asJson(value: unknown): unknown {
  if (value instanceof Map || value instanceof Set) return [...value];
  return typeof value === "bigint" ? String(value) : value;
}

/** The trace escapes the other control characters. */
function quoted(text: string): string {
  return `'${text.replace(/[\\'\n\r\t]/g, (character) => ESCAPES[character]!)}'`;
}
