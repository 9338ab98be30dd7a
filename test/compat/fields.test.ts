/** The comparison behind the pins of JSON fields. */
import { expect, test } from "vitest";
import { changedFields, fieldsOf, formatFields } from "./fields.ts";

const RELEASED = { ok: true, files: [{ size: 1 }], sessions: { 17: ["/a"] } };
const FILE = formatFields({ reply: fieldsOf([RELEASED]), other: fieldsOf([{ ok: true }]) });
const changesIn = (value: unknown) => changedFields(FILE, { reply: fieldsOf([value]), other: fieldsOf([RELEASED]) });

test("added fields, other values and other ids are no change", () => {
  expect(changesIn({ ok: false, added: 1, files: [{ size: 2, added: 1 }], sessions: { 18: ["/b"] } })).toEqual([]);
});

test.each([
  [{ ok: undefined }, ".ok was boolean, and is missing"],
  [{ files: [{ bytes: 1 }] }, ".files[].size was number, and is missing"],
  [{ files: [{ size: "1" }] }, ".files[].size was number, and is string"],
  [{ files: [{ size: 1 }, { size: null }] }, ".files[].size was number, and is null|number"],
  [{ sessions: { 17: [1] } }, ".sessions.*[] was string, and is number"],
])("a field that is gone or has another type is reported: %j", (change, message) => {
  expect(changesIn(JSON.parse(JSON.stringify({ ...RELEASED, ...change })))).toEqual([`reply: ${message}`]);
});
