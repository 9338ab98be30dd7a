import { expect, test, vi } from "vitest";
import { simulate } from "../../../testing/index.ts";
import { TestWarnings } from "../../../testing/warnings/collect.ts";
import { Intended } from "../../../testing/warnings/intended.ts";
import { warning, WARNINGS } from "../../../testing/warnings/warning.ts";
import { messageOf, ONCE } from "../failure.ts";

const ROWS = [...WARNINGS].map(([id, { templates }]) => [id, templates]);
const ALL = ROWS.map(([id]) => warning(id, new Proxy({}, { get: () => "x" })));

test("each warning has a message, a remedy, and an id that silences no other warning", () => {
  for (const [id, texts] of ROWS) {
    expect(texts.map(Boolean), id).toEqual([true, true]);
    expect(ALL.filter((one) => new Intended([id]).silences(one)).map((one) => one.id)).toEqual([id]);
  }
});

test("a user's text is not read as a template", () => {
  const name = "<place> [<error>] $& $1";
  const { message } = warning("hidden-error", { name, when: "now", error: "E", place: undefined });
  expect(message).toBe(`${name} died now: E.`);
});

test.each([
  ["no-return", true],
  ["Return true or false. [no-return]", true],
  [/has no return\.$/, true],
  ["no-ret", false],
  [/no-return/, false],
])("the entry %s of intended silences no-return: %s", (entry, silences) => {
  expect(new Intended([entry]).silences(warning("no-return", { name: "p" }))).toBe(silences);
});

test("the console and the error of failOnWarning show the id that intended takes", async () => {
  const warn = vi.spyOn(console, "warn").mockImplementation(() => {});
  const run = (options) =>
    simulate({ ...ONCE, servers: 1, ...options }, (world) => {
      world.process("ann", async ({ connect }) => (await (await connect()).close(), false));
    });
  const { warnings } = await run({});
  expect(warn.mock.calls).toEqual([[expect.stringContaining(`${warnings[0]} [returned-false]`)]]);
  warn.mockRestore();
  expect(await messageOf(run({ failOnWarning: true }))).toMatch(/\[returned-false]$/m);
  expect((await run({ failOnWarning: true, intended: ["returned-false"] })).warnings).toEqual([]);
});

test("a note does not hide a later failure with the same cause", () => {
  const warnings = new TestWarnings(new Intended());
  for (const id of ["unfinished-work", "unfinished-main", "unfinished-work"]) warnings.add(warning(id, {}, "ann"));
  expect(warnings.all.map(({ id }) => id)).toEqual(["unfinished-main"]);
});
