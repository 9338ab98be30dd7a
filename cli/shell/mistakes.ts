/** Finds commands that zkCli's rules would turn into a write of something else than was meant. */
import type { Word } from "./parse.ts";
import { hasUndecoded } from "./script.ts";

/** With one dash they are refused as unknown options of the command. */
const SHELL_OPTION = /^--(json|server|timeout|r|readonly|waitforconnection|client-configuration|help)(=|$)/;
/** `{`, or the first line of a longer JSON value. */
const JSON_START = /^[{[]+(".*[,:{[])?$/;

/** Why the command must not run, if there is a reason. `words` includes the command's name. */
export function findMistake(words: readonly Word[]): string | undefined {
  const last = words.at(-1)!;
  if (last.isOpen) return `the quote ${last.quote} is never closed`;
  if (words.some(({ text }) => hasUndecoded(text)))
    return "the command has bytes that are not UTF-8; convert it to UTF-8, or give binary data in base64 to set -b";
  const end = words.findIndex(({ text }) => text === "--");
  const option = words.slice(1, end < 0 ? undefined : end).find((word) => isPlain(word, SHELL_OPTION));
  if (option !== undefined)
    return `${option.text} is an option of the shell, and comes before the command; as data, it comes after --`;
  return undefined;
}

/** As {@link findMistake}, and also for the syntax of other shells, which only a line can have. */
export function findMistakeInLine(words: readonly Word[]): string | undefined {
  const last = words.at(-1)!;
  const mistake = findMistake(words);
  if (mistake !== undefined) return mistake;
  if (isPlain(last, /^\\$/))
    return "a backslash does not continue a line; write the command on one line, or '\\' for a backslash as data";
  if (/^(create|set)$/.test(words[0]!.text) && isPlain(last, JSON_START))
    return `the data ends after ${last.text}; put single quotes around all of it, which may span lines`;
  const path = words.find(({ text }) => text.startsWith("/"));
  for (const [i, word] of words.entries()) {
    const next = words[i + 1];
    if (next === undefined) break;
    const isAttached = next.start === word.end;
    if (isAttached && word.text.includes("\n"))
      return `the quote ${word.quote} is closed on a later line, in the middle of a word`;
    if (word !== path) continue;
    if (isAttached && next.quote === "") return `${next.text} follows a closing quote; quote the whole path`;
    if (isPlain(word, /\\$/)) return "a backslash does not escape a blank; quote the whole path";
  }
  return undefined;
}

function isPlain({ text, quote }: Word, pattern: RegExp): boolean {
  return quote === "" && pattern.test(text);
}
