/** Reads a zxid or a time as an operator types it, and prints times so that their zone is plain. */
import type { Millis } from "../../core/actor.ts";
import type { Zxid } from "../../core/base/zxid.ts";
import type { Target } from "../../core/storage/past/files.ts";
import { refuse } from "./arguments.ts";

const EXAMPLES = 'a zxid such as 0x10000002a, or a time such as "14:30", "10 minutes ago" or "2025-03-01 14:30:05 UTC"';
const TEXT_MAX = 100;

/** `option` names it in an error. A time without a zone is local. */
export async function parseTarget(option: string, given: string, now: Date = new Date()): Promise<Target> {
  const text = given.trim();
  const fail = (why: string): never => refuse(`${option} ${JSON.stringify(text.slice(0, TEXT_MAX))}: ${why}`);
  if (/^0x[\da-f]{1,13}$/i.test(text)) return { zxid: Number(text) as Zxid };
  if (/^@\d{1,11}(\.\d+)?$/.test(text)) return { time: Math.round(Number(text.slice(1)) * 1000) };
  if (/^(?=.*\d)[\da-f]+$/i.test(text))
    fail("write a zxid in hexadecimal with 0x before it, or seconds since 1970 with @");
  if (/(?<![\d/.-])\d{1,2}([/.-])\d{1,2}(\1\d{2,4}|(?<=\/\d+))(?![\d:])/.test(text))
    fail("the order of day and month is not clear. Write the date as YYYY-MM-DD");
  if (text.length > TEXT_MAX) fail(`expected ${EXAMPLES}`);
  const { casual } = await import("chrono-node/en");
  // Java's logs have a comma before the milliseconds.
  const plain = text.replace(/(?<=:\d\d),(?=\d{3}\b)/, ".");
  const [result, ...more] = casual.parse(plain, now);
  // An unknown zone, say, must not be passed over.
  if (result === undefined || more.length > 0 || result.text.trim() !== plain || result.end)
    return fail(`expected ${EXAMPLES}. For a zone with a name such as Europe/Berlin, set the variable TZ`);
  if (!result.start.isCertain("hour") && !/\b(ago|now)\b/i.test(plain)) fail("add the time of day, as in 14:30");
  const time = result.start.date().getTime();
  return time > now.getTime() ? fail(`${formatTime(time)} is in the future`) : { time };
}

/** "2025-03-01T13:30:05.000Z (14:30:05 GMT+1, Europe/Berlin)". */
export function formatTime(time: Millis): string {
  const date = new Date(time);
  if (Number.isNaN(date.getTime())) return `${time} ms after 1970`;
  const local = new Intl.DateTimeFormat("en-GB", { timeStyle: "long", hourCycle: "h23" });
  const { timeZone } = local.resolvedOptions();
  return timeZone === "UTC" ? `${date.toJSON()} (UTC)` : `${date.toJSON()} (${local.format(date)}, ${timeZone})`;
}
