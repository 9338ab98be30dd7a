import { expect, test } from "vitest";
import { encodeUtf8 } from "../../../core/jute/utf8.ts";
import { Reader } from "../../../core/jute/reader.ts";
import { FOUR_LETTER_WORDS, wordOf } from "../../../core/protocol/words.ts";

test("every four-letter word is recognized", () => {
  for (const word of FOUR_LETTER_WORDS) {
    if (word !== "telnet close") expect(wordOf(new Reader(encodeUtf8(word)).int())).toBe(word);
  }
  expect(FOUR_LETTER_WORDS).toHaveLength(19);
});

test("telnet's interrupt sequence is recognized as the four-letter command that closes the connection", () => {
  expect(wordOf(new Reader(Uint8Array.of(0xff, 0xf4, 0xff, 0xfd)).int())).toBe("telnet close");
});

test("frame lengths and unknown words are not recognized as four-letter words", () => {
  for (const length of [0, 8, 45, 0xfffff, -1]) expect(wordOf(length)).toBeUndefined();
  for (const other of ["xxxx", "GET ", "RUOK"]) expect(wordOf(new Reader(encodeUtf8(other)).int())).toBeUndefined();
});
