/** Fits the text of an error into the first line of a warning, which is the line that the option `intended` matches. */
import { stripVTControlCharacters } from "node:util";

const EXCERPT_MAX = 200;

export function inOneLine(text: string): string {
  return stripVTControlCharacters(text).replace(/\s+/g, " ").trim();
}

export function excerptOf(text: string): string {
  const line = inOneLine(text);
  return line.length > EXCERPT_MAX ? `${line.slice(0, EXCERPT_MAX)}…` : line;
}
