/** A program that reads a release's JSON keeps working: fields may be added, and the others keep their types. */
import fs from "node:fs";
import { expect, test } from "vitest";
import { COMMAND } from "../support/project.ts";
import { changedFields } from "./fields.ts";
import { jsonFieldsOf } from "./json-output.ts";
import { Release, RELEASES } from "./release.ts";
import type { Surface } from "./surface.ts";

const FILE = "json-fields.json";
const releases = RELEASES.map((name) => new Release(name)).filter((release) => fs.existsSync(release.path(FILE)));

test("every released field of an AdminServer reply or of --json output still exists, with its type", async () => {
  expect(releases).not.toEqual([]);
  const current = await jsonFieldsOf(COMMAND);
  expect(releases.flatMap((release) => changedFields(release.read(FILE), current))).toEqual([]);
});

test("a release's JSON fields cover each of its commands that has --json", () => {
  for (const release of releases) {
    const surface: Surface = JSON.parse(release.read("surface.json"));
    const groups: { places: string[] }[] = JSON.parse(release.read(FILE));
    const pinned = groups.flatMap(({ places }) => places.map((place) => place.split(",")[0]));
    expect(pinned).toEqual(
      expect.arrayContaining(Object.keys(surface).filter((at) => surface[at]!.includes("--json"))),
    );
  }
});
