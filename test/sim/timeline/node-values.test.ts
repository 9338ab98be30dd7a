import { expect, test } from "vitest";
import { NodeValues } from "../../../sim/timeline/node-values.ts";

function formatted(...values: (string | number[] | null)[]): string[] {
  const all = new NodeValues();
  return values
    .map((value) => all.add("/a", value === null ? null : Buffer.from(value as string)))
    .map((one) => one.format());
}

test.each([
  [null, "null"],
  ["", '""'],
  ["größe 日本 🙂", '"größe 日本 🙂"'],
  ['{"a":1}', `'{"a":1}'`],
  [`"it's"\\`, String.raw`"\"it's\"\\"`],
  ["a\n\u001b[2J\u009b\u202e", String.raw`"a\n\u{1b}[2J\u{9b}\u{202e}"`],
  [[0xff, 0xfe, 1], "0xfffe01"],
  [[0, 0, 0, 7], "0x00000007"],
  [Array<number>(100).fill(0xff), `0x${"ff".repeat(16)}… (100 bytes)`],
  ["x".repeat(1_000_000), `"${"x".repeat(48)}…" (1,000,000 bytes)`],
  [`a${"日".repeat(50)}`, `"a${"日".repeat(16)}…" (151 bytes)`],
])("node values: value %# is formatted on one short line", (value, text) => {
  expect(formatted(value)).toEqual([text]);
});

test("node values: long values show where they differ, and equal values look alike", () => {
  const value = (state: string, rate: number): string => `${"x".repeat(500)}${state}${"é".repeat(500)}${rate};`;
  const [first, second, stale, third] = formatted(value("old", 1), value("old", 2), value("old", 1), value("new", 1));
  expect(first).toMatch(/…é+1;" \(1,505 bytes\)$/);
  expect(second).toMatch(/xold.*…é+2;"/);
  expect(stale).toBe(first);
  expect(third).toMatch(/xnew.*…é+1;"/);
  expect(third!.length).toBeLessThan(120);
});

test("node values: the long values of two nodes show where they differ", () => {
  const all = new NodeValues();
  const values = ["a", "b"].map((name) => all.add(`/${name}`, Buffer.from("x".repeat(200) + name)));
  expect(values.map((one) => one.format())).toEqual([expect.stringContaining('xa"'), expect.stringContaining('xb"')]);
});
