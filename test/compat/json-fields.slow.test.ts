/** A program that reads the last release's JSON keeps working: fields may be added, and the others keep their types. */
import { expect, test } from "vitest";
import { COMMAND } from "../support/project.ts";
import { changedFields } from "./fields.ts";
import { jsonFieldsOf } from "./json-output.ts";
import type { Names } from "./names.ts";
import { LAST_RELEASE, Release } from "./release.ts";

const release = new Release(LAST_RELEASE.version);
const FIELDS = release.read("json-fields.json");

test("every field of the last release's AdminServer replies and --json output still exists, with its type", async () => {
  expect(changedFields(FIELDS, await jsonFieldsOf(COMMAND))).toEqual([]);
});

test("the last release's JSON fields cover each of its commands that has --json", () => {
  const names: Names = JSON.parse(release.read("names.json"));
  const groups: { places: string[] }[] = JSON.parse(FIELDS);
  const pinned = groups.flatMap(({ places }) => places.map((place) => place.split(",")[0]));
  const commands = Object.keys(names).filter((place) => names[place]!.includes("--json"));
  expect(commands).toContain("$ vivarium doctor");
  expect(pinned).toEqual(expect.arrayContaining(commands));
});
