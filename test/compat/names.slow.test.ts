/** A program that follows the last release's manual keeps working, so every name that the manual showed still exists. */
import { expect, test } from "vitest";
import { allNames, type Names } from "./names.ts";
import { LAST_RELEASE, Release } from "./release.ts";

test("every documented export, member, command, flag, key and variable of the last release still exists", async () => {
  const current = await allNames();
  const released: Names = JSON.parse(new Release(LAST_RELEASE.version).read("names.json"));
  const missing = Object.entries(released).flatMap(([place, names]) =>
    current[place] === undefined
      ? [place]
      : names.filter((name) => !current[place].includes(name)).map((name) => `${place}: ${name}`),
  );
  expect(missing).toEqual([]);
});
