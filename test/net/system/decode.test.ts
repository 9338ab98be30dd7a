/** Every kind of file that users save, through its own parser. */
import { expect, test } from "vitest";
import { readHistory } from "../../../check/index.ts";
import { parseProperties } from "../../../net/config/properties.ts";
import { parseJaas } from "../../../net/sasl/jaas.ts";
import { decodeStoredText, decodeText } from "../../../net/system/decode.ts";
import { readValueFile } from "../../../net/system/read-file.ts";
import { readScenario } from "../../../sim/index.ts";
import { Site } from "../site.ts";

const ENCODINGS = [
  (text) => Buffer.from(`\ufeff${text}`),
  (text) => Buffer.from(`\ufeff${text}`, "utf16le"),
  (text) => Buffer.from(`\ufeff${text}`, "utf16le").swap16(),
];
const properties = (bytes) => {
  const read = parseProperties(decodeText(bytes));
  if (read.kind === "malformed") throw new Error(`line ${read.line}: ${read.reason}`);
  return read;
};
const jaas = (bytes) => parseJaas(decodeText(bytes), "line ");
const scenario = (bytes) => readScenario(decodeStoredText(bytes));
const history = (bytes) => readHistory(decodeStoredText(bytes));
const EDN = '{:process 1 :type :invoke :f :write :value "VALUE"}';

test.each([
  ["properties", properties, "# COMMENT\nkey=VALUE"],
  ["JAAS", jaas, '// COMMENT\nServer { a.Module required user_ann="VALUE"; };'],
  ["a scenario", scenario, '/* COMMENT */\n{ "name": "VALUE" }'],
  ["a JSON history", history, '// COMMENT\n{"process": 1, "called": 0, "input": {"f": "write", "value": "VALUE"}}'],
  ["an EDN history", history, `; COMMENT\n${EDN}`],
  ["a table of Jepsen", history, 'COMMENT\n1\t:invoke\t:write\t"VALUE"'],
])("%s: every encoding gives the same result, and only a value must be decodable", (_, read, form) => {
  const textWith = (comment, value) => form.replace("COMMENT", comment).replace("VALUE", value);
  const clean = read(Buffer.from(textWith("é", "é")));
  expect(clean).not.toEqual(read(Buffer.from(textWith("é", "e"))));
  for (const encode of ENCODINGS) expect(read(encode(textWith("é", "é")))).toEqual(clean);
  const utf8 = Buffer.from("é").toString("latin1");
  expect(read(Buffer.from(textWith("é", utf8), "latin1"))).toEqual(clean);

  let message = "accepted";
  try {
    read(Buffer.from(textWith("é", "é"), "latin1"));
  } catch (error) {
    message = error.message;
  }
  expect(message).toMatch(/line :?2: a value has U\+FFFD/);
  const [, escape] = /such as (\S+) for é/.exec(message);
  expect(read(Buffer.from(textWith("é", escape), "latin1"))).toEqual(clean);
});

test("U+FFFD in valid UTF-8 is data in a file that Vivarium may have written, and is refused in a configuration", () => {
  expect(scenario(Buffer.from('{ "name": "\ufffd" }')).name).toBe("\ufffd");
  expect(() => properties(Buffer.from("key=\ufffd"))).toThrow("line 1: a value has U+FFFD");
  expect(properties(Buffer.from(String.raw`key=\ufffd`)).properties[0].value).toBe("\ufffd");
});

test("a charset that the text names is ignored", () => {
  for (const text of ['<meta charset="latin1">é', '<?xml version="1.0" encoding="latin1"?>é', "", "a"])
    expect(decodeText(Buffer.from(text))).toBe(text);
});

test("a password file may have any of the encodings, and a refusal does not quote it", () => {
  const site = new Site();
  for (const encode of ENCODINGS) expect(readValueFile(site.write("password", encode("sécret")))).toBe("sécret");
  const read = () => readValueFile(site.write("password", Buffer.from("sécret", "latin1")), "key");
  expect(read).toThrow(/^key: .*password: has U\+FFFD(?!.*cret)/);
});
