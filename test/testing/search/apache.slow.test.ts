/** The default search finds the bugs that only Apache's servers expose. */
import fs from "node:fs";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { forAll } from "../../../testing/fast-check.ts";
import { simulate } from "../../../testing/index.ts";
import { sample, sized } from "../../support/size.ts";
import { failAndReplay, failureOf, messageOf, muteConsole, savedFailureOf } from "../failure.ts";
import { checksWithNodeClient, stopsOnDisconnect, syncsAndChecks } from "./apache-programs.ts";

const PROGRAMS = [
  ["one at a time: the lock", stopsOnDisconnect],
  ["each job is created once", syncsAndChecks],
];
const APACHE = { shrinkFor: 0 };

test.each(PROGRAMS)(
  "the search violates %s within 100 runs, but not with Vivarium's guarantees",
  async (property, body) => {
    for (const seed of sample([1, 101, 1001, 2001, 3001]))
      await expect(simulate({ ...APACHE, seed }, body)).rejects.toMatchObject({ violation: { property } });
    await simulate({ target: "vivarium", runs: sized(20, 100) }, body);
  },
);

muteConsole("log");

/** A follower that stops serving before the session ends does no harm, as with 30 s and the default of 10 s. */
const LONG_SYNC_LIMIT = { config: { tickTime: 500 }, ensemble: { syncLimit: 100 } };
const WITH_SESSIONS = [...PROGRAMS, ["each job is created once", checksWithNodeClient]].flatMap(([property, body]) =>
  [2000, 10_000, 30_000].map((sessionTimeout) => ({ property, body, sessionTimeout })),
);

test.each(WITH_SESSIONS)("$body.name fails with a session of $sessionTimeout ms", async (row) => {
  const { property, body, sessionTimeout } = row;
  for (const seed of sample([1, 101, 1001, 2001, 3001])) {
    const run = simulate(
      { ...APACHE, seed, sessionTimeout, ...(body === stopsOnDisconnect && LONG_SYNC_LIMIT) },
      (world) => body(world, undefined, { sessionTimeout }),
    );
    expect((await failureOf(run)).violation).toMatchObject({ property });
  }
});

test("the run of a late write replays exactly, and its report names that behaviour alone", async () => {
  const { message } = await failAndReplay(() => simulate(APACHE, syncsAndChecks));
  expect(message).toMatch(
    /needs a behaviour of Apache's servers.*\n {2}late write: .*\nIf your code runs only against/,
  );
  expect(await messageOf(simulate({ runs: 1, faults: [] }, () => false))).not.toContain("Apache");
});

test("a report does not blame Apache if a stranded follower has only caused an expiry that the code mishandles", async () => {
  const body = (world) => {
    const main = async ({ connect, sleep }) => {
      const zk = await connect({ hosts: "server1:2181,server2:2181" });
      await zk.exists("/");
      await sleep(4000);
      if (zk.over) world.reportViolation("the session lives", "it has expired");
    };
    world.process("ann", main);
  };
  const { file } = await savedFailureOf(simulate({ runs: 1, faults: [] }, () => false));
  const saved = JSON.parse(fs.readFileSync(file, "utf8"));
  const messages = [];
  for (const [follower, other] of [
    ["server1", "server2"],
    ["server2", "server1"],
  ]) {
    const fault = { kind: "partition", groups: [[follower], [other, "server3"]], oneWay: false, lasts: 3200 };
    const faults = [{ when: { process: "ann", nth: 1, passes: "reply to exists /" }, fault }];
    for (const target of ["apache", undefined]) {
      fs.writeFileSync(file, JSON.stringify({ ...saved, target, drawn: true, learnedPeriod: 5000, faults }));
      await simulate({ runs: 1, faults: [], regressions: [file] }, body).catch(({ message }) => messages.push(message));
    }
  }
  // The saved faults fail only at the client's own follower, and only with Apache's guarantees.
  expect(messages).toEqual([expect.stringMatching(/^the session lives/)]);
  expect(messages[0]).not.toContain("needs a behaviour");
});

test("a saved run without a target has Vivarium's guarantees", async () => {
  const { file } = await savedFailureOf(simulate(APACHE, stopsOnDisconnect));
  const regression = () => simulate({ runs: 1, faults: [], regressions: [file] }, stopsOnDisconnect);
  await expect(regression()).rejects.toThrow(/\n {2}no lease: /);
  const { target: _, ...saved } = JSON.parse(fs.readFileSync(file, "utf8"));
  fs.writeFileSync(file, JSON.stringify(saved));
  expect((await regression()).faults).toBe(saved.faults.length);
});

test("an exhaustive search finds a late write", async () => {
  const options = { ...APACHE, exhaustive: true, faults: ["late-write"] };
  const runs = [1, 2, 3].map((seed) => () => simulate({ ...options, seed }, syncsAndChecks));
  const outcomes = [];
  for (const run of runs)
    outcomes.push(
      await run().then(
        ({ warnings }) => warnings.join(),
        ({ violation }) => violation.property,
      ),
    );
  expect(outcomes).toContain("each job is created once");
  expect(outcomes.join()).not.toContain("missed");
});

test("a saved run records the target, and replays with it", async () => {
  const { file, violation } = await simulate(APACHE, stopsOnDisconnect).catch((error) => error);
  expect(JSON.parse(fs.readFileSync(file, "utf8"))).toMatchObject({ version: 10, target: "apache" });
  const again = simulate({ runs: 1, faults: [], regressions: [file] }, stopsOnDisconnect);
  await expect(again).rejects.toMatchObject({ violation: { at: violation.at } });
});

test("with a long session, the search finds a late write behind a backoff of 5 s", async () => {
  const options = { sessionTimeout: 30_000, backoff: 5000 };
  const run = simulate({ ...APACHE, sessionTimeout: 30_000 }, (world) => syncsAndChecks(world, undefined, options));
  expect(await messageOf(run)).toContain("each job is created once");
});

test.each([500, 1500])("the search finds a late write behind a backoff of %i ms", async (backoff) => {
  await expect(simulate(APACHE, (world) => syncsAndChecks(world, undefined, { backoff }))).rejects.toThrow(
    "each job is created once",
  );
});

test("forAll has the same default", async () => {
  await expect(forAll(APACHE, fc.nat(), syncsAndChecks)).rejects.toThrow("each job is created once");
});

test("another target is refused, and so is a fault of Apache with Vivarium's guarantees", async () => {
  await expect(simulate({ target: "Apache" }, syncsAndChecks)).rejects.toThrow(/target.*apache/);
  await expect(simulate({ target: "vivarium", faults: ["late-write"] }, syncsAndChecks)).rejects.toThrow(
    'needs target: "apache"',
  );
  await expect(simulate({ ...APACHE, servers: 2, faults: ["late-write"] }, syncsAndChecks)).rejects.toThrow(
    "3 servers",
  );
});
