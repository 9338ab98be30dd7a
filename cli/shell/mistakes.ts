/** Finds commands that zkCli's rules would turn into a write of something else than was meant. */
import type { Word } from "./parse.ts";
import { hasUndecoded, UNMARKED_UTF16 } from "../../core/base/undecoded.ts";

/** With one dash they are refused as unknown options of the command. */
const SHELL_OPTION = /^--(json|server|timeout|r|readonly|waitforconnection|client-configuration|help)(=|$)/;
/** A JSON string, which may lack its closing quote. */
const JSON_STRING = /"(\\.|[^"\\])*"?/g;

/** Why the command must not run, if there is a reason. `words` includes the command's name. */
export function findMistake(words: readonly Word[]): string | undefined {
  const last = words.at(-1)!;
  if (words[0]!.text.includes("\0")) return UNMARKED_UTF16;
  if (last.isOpen) return `the quote ${last.quote} is never closed`;
  if (words.some(({ text }) => hasUndecoded(text)))
    return "the command has U+FFFD, which stands for bytes that are not UTF-8; write it in UTF-8, or give the data in base64 to set -b";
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
  const fragment = /^(create|set)$/.test(words[0]!.text) ? words.find(isJsonFragment) : undefined;
  if (fragment !== undefined)
    return `the data ends after ${fragment.text}; put single quotes around all of it, which may span lines`;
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

/** The start of an array or object that a blank or the end of the line has cut off. `[1,5)` and `[::1]:2181` are not. */
function isJsonFragment(word: Word): boolean {
  if (!isPlain(word, /^[{[]/)) return false;
  const syntax = word.text.replace(JSON_STRING, '"');
  const expectsMore = /[,:{[]$/.test(syntax);
  const isOpen = syntax.split(/[{[]/).length > syntax.split(/[}\]]/).length;
  if (!isOpen) return expectsMore && /^[{[]+"/.test(syntax);
  return expectsMore || syntax.replace(/true|false|null|-?\d[\d.eE+-]*|[{}[\]",:]/g, "") === "";
}

function isPlain({ text, quote }: Word, pattern: RegExp): boolean {
  return quote === "" && pattern.test(text);
}
