/**
 * Marks the characters that were lost when bytes became text. A decoder puts U+FFFD in place of invalid bytes. A lone
 * surrogate then replaces it, so that a parser can tell it from an escape, and from a U+FFFD in a program's own string.
 */
const MARK = "\udc80";

/** Why a value with a mark is refused, in a syntax that has JSON's escapes. */
export const UNDECODED: string =
  "a value has U+FFFD, which stands for bytes that are not UTF-8. Type the character again, and save the file as UTF-8. " +
  String.raw`Or write its escape, such as \u00e9 for é, or \ufffd for U+FFFD itself`;

/** Why text with NUL characters in place of its syntax is refused. */
export const UNMARKED_UTF16: string =
  "it has NUL characters, as UTF-16 without a byte order mark has. Save it as UTF-8";

/** The cause of a mark in `text`. */
export function whyUndecoded(text: string): string {
  return text.includes("\0") ? UNMARKED_UTF16 : UNDECODED;
}

export function markUndecoded(text: string): string {
  return text.replaceAll("\ufffd", MARK);
}

/** Also true for any other lone surrogate. */
export function hasUndecoded(text: string): boolean {
  return /[\ud800-\udfff]/.test(text) && /\p{Surrogate}/u.test(text);
}
