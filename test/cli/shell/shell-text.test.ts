import { Readable } from "node:stream";
import { expect, onTestFinished, test, vi } from "vitest";
import { say } from "../../../cli/data/records.ts";
import { clientConfig, membersOf } from "../../../cli/shell/ensemble.ts";
import { formatDate, formatPerms, hexDump, parseAcl } from "../../../cli/shell/format.ts";
import { parseArguments, scanWords, UsageError } from "../../../cli/shell/parse.ts";
import { readScript } from "../../../cli/shell/script.ts";
import { hasUndecoded } from "../../../core/base/undecoded.ts";
import type { Entry } from "../../../cli/shell/script.ts";
import { escapeControls } from "../../../core/base/printable.ts";

test.each([
  ["", []],
  ["  ls   /a ", ["ls", "/a"]],
  [`create /a "two words"`, ["create", "/a", "two words"]],
  [`create /a 'it is "so"'`, ["create", "/a", 'it is "so"']],
  [`set /a ""`, ["set", "/a", ""]],
  [`set /a {"colour":"blue"}`, ["set", "/a", '{"colour":"blue"}']],
  [`set /a it's`, ["set", "/a", "it's"]],
  [`set /a 'two\nlines'`, ["set", "/a", "two\nlines"]],
  [`set /a "C:\\dir\\"`, ["set", "/a", "C:\\dir\\"]],
])("the shell splits the line %s into the words %j", (line, words) => {
  expect(scanWords(line).map(({ text }) => text)).toEqual(words);
});

test("shell options may be anywhere, flags may be combined, and -- ends them", () => {
  const kinds = { s: "flag", w: "flag", v: "value", file: "value" } as const;
  const call = parseArguments(["/a", "-sw", "-v", "-1", "--", "-s"], kinds);
  expect([call.words, [...call.flags], [...call.values]]).toEqual([["/a", "-s"], ["s", "w"], [["v", "-1"]]]);
  expect([...parseArguments(["-file", "a", "-file", "b"], kinds).values]).toEqual([["file", "a,b"]]);
  expect(parseArguments(["-5", "-"], kinds).words).toEqual(["-5", "-"]);
  expect(() => parseArguments(["-x"], kinds)).toThrow(UsageError);
  expect(() => parseArguments(["-v"], kinds)).toThrow(UsageError);
  expect(() => parseArguments(["-constructor"], kinds)).toThrow(UsageError);
});

test("an ACL is split at its first and last colon, and an id may contain commas", () => {
  const warned: string[] = [];
  const acl = parseAcl("world:anyone:cdrwa,x509:CN=a,O=b:r,digest:u:h=:wz,oops", (message) => warned.push(message));
  expect(acl).toEqual([
    { scheme: "world", id: "anyone", perms: 31 },
    { scheme: "x509", id: "CN=a,O=b", perms: 1 },
    { scheme: "digest", id: "u:h=", perms: 2 },
  ]);
  expect(warned).toEqual(["Unknown perm type: z", "oops does not have the form scheme:id:perm"]);
  expect(formatPerms(31)).toBe("cdrwa");
});

test("a hex dump shows the bytes and their printable characters", () => {
  expect(hexDump(Buffer.from("0123456789abcdef\n~")).split("\n").slice(3, 5)).toEqual([
    "|00000000| 30 31 32 33 34 35 36 37 38 39 61 62 63 64 65 66 |0123456789abcdef|",
    "|00000010| 0a 7e                                           |.~              |",
  ]);
});

test("the shell formats dates as Java does", () => {
  expect(formatDate(0)).toMatch(/^(Thu Jan 01|Wed Dec 31) \d\d:\d\d:00 \S+ (1970|1969)$/);
});

test("the shell's config -c output has the configuration's version and connect string", () => {
  const text =
    "server.1=h1:1:2:participant;0.0.0.0:2181\nserver.2=h2:1:2:observer;h2:2182\nserver.3=h3:1:2;2183\nversion=100000000";
  expect(clientConfig(text)).toBe("100000000 0.0.0.0:2181,h2:2182,0.0.0.0:2183");
  expect(membersOf(`# c\n${text}\n`)).toEqual(text.split("\n").slice(0, 3));
});

async function entriesOf(bytes: Buffer, chunkSize = bytes.length): Promise<Entry[]> {
  const chunks: Buffer[] = [];
  for (let at = 0; at < bytes.length; at += chunkSize) chunks.push(bytes.subarray(at, at + chunkSize));
  const entries: Entry[] = [];
  for await (const entry of readScript(Readable.from(chunks))) entries.push({ ...entry, text: entry.text.trim() });
  return entries;
}

test.each([
  ["UTF-8", (text) => Buffer.from(text)],
  ["UTF-8 with a mark", (text) => Buffer.from(`\ufeff${text}`)],
  ["UTF-16LE", (text) => Buffer.from(`\ufeff${text}`, "utf16le")],
  ["UTF-16BE", (text) => Buffer.from(`\ufeff${text}`, "utf16le").swap16()],
])("shell script: %s gives the same commands with any line end and chunk size", async (_, encode) => {
  const script = ["# 'tis a comment", "set /a '{", "", "# Zürich \u010a\ufeff😀", "}'", "set /b it's"];
  for (const end of ["\n", "\r\n", "\r"])
    for (const size of [1, 3, 1000])
      expect(await entriesOf(encode(script.join(end)), size)).toEqual([
        { text: script[0], line: 1 },
        { text: script.slice(1, 5).join("\n"), line: 2 },
        { text: script[5], line: 6 },
      ]);
});

test("shell script: only a line with invalid bytes, half a UTF-16 unit or U+FFFD is marked", async () => {
  const marked = async (bytes: Buffer) => (await entriesOf(bytes)).map(({ text }) => hasUndecoded(text));
  const mixed = Buffer.concat([Buffer.from("set /a ü\n", "latin1"), Buffer.from("set /a ü😀\nset /a \ufffd\n")]);
  expect(await marked(mixed)).toEqual([true, false, true]);
  expect(await marked(Buffer.from("\ufeffls /\nset /a bc", "utf16le").subarray(0, -1))).toEqual([false, true]);
});

test("shell output: C0, C1 and bidirectional controls are escaped, but not tabs, line ends or letters", () => {
  expect(escapeControls("\0\x07\b\r\x1b\x7f\x9b\u202e\u2066\u2028")).toBe(
    String.raw`\u0000\u0007\u0008\u000d\u001b\u007f\u009b\u202e\u2066\u2028`,
  );
  const text = "a\tb\nc\r\nשלום 👩‍💻 C:\\u";
  expect(escapeControls(text)).toBe(text);
  expect(JSON.parse(escapeControls(JSON.stringify("\\\x9b\u202e")))).toBe("\\\x9b\u202e");
});

test("data output: the same controls are escaped, and so are tabs and line ends", async () => {
  const write = vi.spyOn(process.stdout, "write").mockReturnValue(true);
  onTestFinished(() => write.mockRestore());
  await say("ü\x1b\x9b\u202e\u2028\t\r\n");
  expect(write.mock.calls.map(([text]) => text)).toEqual(["ü\\u001b\\u009b\\u202e\\u2028\\u0009\\u000d\\u000a\n"]);
});
