/** Text helpers for timelines and reports. */
import type { Millis } from "../../core/actor.ts";
import type { Micros } from "./time.ts";

export function seconds(at: Micros): string {
  const millis = Math.floor(at / 1000);
  return `${Math.floor(millis / 1000)}.${String(millis % 1000).padStart(3, "0")}`;
}

/** With the microseconds, as in a transcript. */
export function exactSeconds(at: Micros): string {
  return (at / 1_000_000).toFixed(6);
}

/** "477 ms", "12.5 s", "2 min 1 s". */
export function formatLength(length: Millis): string {
  if (length < 1000) return `${Math.max(1, Math.round(length))} ms`;
  if (length < 60_000) return `${Number((length / 1000).toFixed(1))} s`;
  const seconds = Math.round(length / 1000);
  return `${Math.floor(seconds / 60)} min${seconds % 60 === 0 ? "" : ` ${seconds % 60} s`}`;
}

/** "server1", "server1 and server2", "server1, server2 and server3". */
export function list(names: readonly string[]): string {
  if (names.length < 2) return names[0] ?? "none";
  return `${names.slice(0, -1).join(", ")} and ${names.at(-1)}`;
}

export function byName(a: string, b: string): number {
  return a < b ? -1 : a > b ? 1 : 0;
}

/** 4711 as "4,711". */
export function grouped(value: number): string {
  return String(Math.round(value)).replace(/\B(?=(\d{3})+$)/g, ",");
}

/** "1 write", "3 writes". */
export function plural(count: number, noun: string): string {
  return `${grouped(count)} ${noun}${count === 1 ? "" : noun.endsWith("ch") ? "es" : "s"}`;
}

/** A clause as a sentence. Hosts and `names` keep their letter case, and errors their own full stop. */
export function sentence(clause: string, names: readonly string[] = []): string {
  const isName =
    /^(server|client)\d/.test(clause) ||
    names.some((name) => clause.startsWith(name) && !/\w/.test(clause.charAt(name.length)));
  const end = /[.!?]$/.test(clause) ? "" : ".";
  return `${isName ? clause : clause.charAt(0).toUpperCase() + clause.slice(1)}${end}`;
}

/** Breaks text between words into lines of at most `width` characters, where the words allow it. */
export function wrap(text: string, width: number): string[] {
  const lines: string[] = [];
  let line = "";
  for (const word of text.split(" ")) {
    if (line !== "" && line.length + 1 + word.length > width) {
      lines.push(line);
      line = word;
    } else line += line === "" ? word : ` ${word}`;
  }
  return [...lines, line];
}
