/** Reads a zxid or a time as an operator types it, and prints times so that their zone is plain. */
import type { Millis } from "../../core/actor.ts";
import { parseZxidHex } from "../../core/base/zxid.ts";
import type { Target } from "../../core/storage/past/files.ts";
import { refuse } from "./arguments.ts";
import { resolveZone } from "./zones.ts";

const EXAMPLES = 'a zxid such as 0x10000002a, or a time such as "14:30", "10 minutes ago" or "2025-03-01 14:30:05 UTC"';
const TEXT_MAX = 100;

/** `option` names it in an error. A time without a zone is local. */
export async function parseTarget(option: string, given: string, now: Date = new Date()): Promise<Target> {
  const text = given.trim();
  const fail = (why: string): never => refuse(`${option} ${JSON.stringify(text.slice(0, TEXT_MAX))}: ${why}`);
  const zxid = /^0x/i.test(text) ? parseZxidHex(text.slice(2)) : undefined;
  if (zxid !== undefined) return { zxid };
  if (/^@\d{1,11}(\.\d+)?$/.test(text)) return { time: Math.round(Number(text.slice(1)) * 1000) };
  if (text.length > TEXT_MAX) fail(`expected ${EXAMPLES}`);
  const time = /^@?\d{13}$/.test(text) ? Number(text.replace("@", "")) : await parseTime(text, now, fail);
  return time > now.getTime() ? fail(`${formatTime(time)} is in the future`) : { time };
}

async function parseTime(text: string, now: Date, fail: (why: string) => never): Promise<Millis> {
  if (/^(?=.*\d)[\da-f]+$/i.test(text))
    fail("write a zxid in hexadecimal with 0x before it, or seconds since 1970 with @");
  if (/(?<![\d/.:-])\d{1,2}([/.-])\d{1,2}(\1\d{2,4}|(?<=\/\d+))(?![\d:])/.test(text))
    fail("the order of day and month is not clear. Write the date as YYYY-MM-DD");
  const { plain, millis } = normalize(text);
  const timezones: Record<string, number> = {};
  for (const word of plain.toUpperCase().match(/[A-Z]+/g) ?? []) {
    const meaning = resolveZone(word, now.getFullYear());
    if (typeof meaning === "number") timezones[word] = meaning;
    else if (meaning !== undefined)
      fail(`${word} is used in ${meaning.join(" and ")}. Write the zone's offset as +HH:MM, or set the variable TZ`);
  }
  const { casual } = await import("chrono-node/en");
  const [result, ...more] = casual.parse(plain, now, { timezones });
  // An unknown zone, say, must not be passed over.
  if (result === undefined || more.length > 0 || result.text.trim() !== plain || result.end)
    return fail(`expected ${EXAMPLES}. For a zone with a name such as Europe/Berlin, set the variable TZ`);
  const { start } = result;
  if (!start.isCertain("hour") && !/\b(ago|now)\b/i.test(plain)) fail("add the time of day, as in 14:30");
  // The parser takes the nearest such weekday, which may be the coming one.
  const isComing = start.isCertain("weekday") && !start.isCertain("day") && start.date() > now;
  if (!isComing || /\b(next|this)\b/i.test(plain)) return start.date().getTime() + millis;
  const weekAgo = new Date(now);
  weekAgo.setDate(now.getDate() - 7);
  return casual.parseDate(plain, weekAgo, { timezones })!.getTime() + millis;
}

/** Takes out or rewrites what the parser misreads. */
function normalize(text: string): { plain: string; millis: Millis } {
  // Java's logs have a comma before the milliseconds.
  const fraction = /(?<=:\d\d:\d\d)[.,](\d{1,9})(?!\d)/;
  const millis = Number((fraction.exec(text)?.[1] ?? "").padEnd(3, "0").slice(0, 3));
  const plain = text
    .replace(fraction, "")
    // The year of `date` and of Java follows the zone.
    .replace(/^([a-z]{3} [a-z]{3} +\d+) ([\d:]+ .+) (\d{4})$/i, "$1 $3 $2")
    // A negative offset would pass for the end of a range.
    .replace(/^(\d{4}-\d\d-\d\d) (\d\d:\d\d:\d\d) ?([+-](?:0\d|1[0-4])(?::?\d\d)?)$/, "$1T$2$3")
    .replace(/(?<=:\d\d) ([+-](?:0\d|1[0-4])(?::?\d\d)?)$/, " GMT$1");
  return { plain, millis };
}

/** "2025-03-01T13:30:05.000Z (14:30:05 GMT+1, Europe/Berlin)". */
export function formatTime(time: Millis): string {
  const date = new Date(time);
  if (Number.isNaN(date.getTime())) return `${time} ms after 1970`;
  const local = new Intl.DateTimeFormat("en-GB", { timeStyle: "long", hourCycle: "h23" });
  const { timeZone } = local.resolvedOptions();
  return timeZone === "UTC" ? `${date.toJSON()} (UTC)` : `${date.toJSON()} (${local.format(date)}, ${timeZone})`;
}
