/** With `target: "apache"`, the default search finds the bugs that only Apache's servers expose. */
import fs from "node:fs";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { forAll } from "../../../testing/fast-check.ts";
import { simulate } from "../../../testing/index.ts";
import { sample, sized } from "../../support/size.ts";
import { stopsOnDisconnect, syncsAndChecks } from "./apache-programs.ts";

const PROGRAMS = [
  ["one at a time: the lock", stopsOnDisconnect],
  ["each job is created once", syncsAndChecks],
];
const APACHE = { target: "apache", shrinkFor: 0 };

test.each(PROGRAMS)("the search violates %s within 100 runs, and only with the option", async (property, body) => {
  for (const seed of sample([1, 101, 1001, 2001, 3001]))
    await expect(simulate({ ...APACHE, seed }, body)).rejects.toMatchObject({ violation: { property } });
  await simulate({ runs: sized(20, 100) }, body);
});

test("a saved run records the target, and replays with it", async () => {
  const { file, violation } = await simulate(APACHE, stopsOnDisconnect).catch((error) => error);
  expect(JSON.parse(fs.readFileSync(file, "utf8"))).toMatchObject({ version: 7, target: "apache" });
  const again = simulate({ runs: 1, faults: [], regressions: [file] }, stopsOnDisconnect);
  await expect(again).rejects.toMatchObject({ violation: { at: violation.at } });
});

test.each([500, 1500])("the search finds a late write behind a backoff of %i ms", async (backoff) => {
  await expect(simulate(APACHE, (world) => syncsAndChecks(world, undefined, backoff))).rejects.toThrow(
    "each job is created once",
  );
});

test("forAll takes the option", async () => {
  await expect(forAll(APACHE, fc.nat(), syncsAndChecks)).rejects.toThrow("each job is created once");
});

test("another target is refused, and so is a fault of Apache without the option", async () => {
  await expect(simulate({ target: "Apache" }, syncsAndChecks)).rejects.toThrow(/target.*apache/);
  await expect(simulate({ faults: ["late-write"] }, syncsAndChecks)).rejects.toThrow('needs target: "apache"');
  await expect(simulate({ ...APACHE, servers: 2, faults: ["late-write"] }, syncsAndChecks)).rejects.toThrow(
    "3 servers",
  );
});
