import { expect, test, vi } from "vitest";
import { connect } from "../../../net/index.ts";
import { noOrphans, simulate } from "../../../testing/index.ts";
import { messageOf, muteConsole, ONCE } from "../failure.ts";
import { visit, warningsOf } from "./warnings.ts";

muteConsole("warn");
const withVisit = (slip) => (world) => void [slip(world), world.process("ann", visit)];
const leaveTimer = () => setTimeout(() => {}, 60_000);

test.each([
  ["still had a timer", leaveTimer],
  ["returned false", (world) => world.process("bob", () => false)],
])('the note "%s" fails a test with failOnWarning, unless it is intended', async (text, slip) => {
  const body = withVisit(slip);
  expect(await messageOf(simulate({ ...ONCE, failOnWarning: true }, body))).toMatch(
    new RegExp(`^A warning fails this test, because of failOnWarning: .*${text}`),
  );
  vi.stubEnv("VIVARIUM_FAIL_ON_WARNING", "1");
  expect(await messageOf(simulate(ONCE, body))).toContain(text);
  expect(await warningsOf(body, { intended: [text] })).toEqual([]);
  expect(console.warn).not.toHaveBeenCalled();
  expect((await simulate({ ...ONCE, failOnWarning: false }, body)).warnings).toHaveLength(1);
});

test("failOnWarning overrides strict: false", async () => {
  const body = withVisit((world) => noOrphans(world, "/lokcs"));
  expect(await messageOf(simulate({ ...ONCE, strict: false, failOnWarning: true }, body))).toContain("never exercised");
});

test("a finding fails a shard too", async () => {
  vi.stubEnv("VIVARIUM_SHARD", "1/2");
  expect(await messageOf(simulate({ ...ONCE, runs: 2, failOnWarning: true }, withVisit(leaveTimer)))).toContain(
    "a timer",
  );
});

test("an unused entry of intended fails no test, and another entry can silence its warning", async () => {
  const body = withVisit(() => {});
  expect(await warningsOf(body, { failOnWarning: true, intended: ["rare"] })).toHaveLength(1);
  expect(await warningsOf(body, { intended: ["rare", "has silenced nothing"] })).toEqual([]);
});

test("a wrong value of the variable is refused", async () => {
  vi.stubEnv("VIVARIUM_FAIL_ON_WARNING", "yes");
  await expect(simulate(ONCE, () => {})).rejects.toThrow("VIVARIUM_FAIL_ON_WARNING is yes: expected 1");
});

test("a plain connect gets no note, and a timeout that the servers do not grant does", async () => {
  const body = (options?) => (world) =>
    world.process("ann", () => visit({ connect: () => connect(world.connectString, options) }), { restartAfter: 100 });
  expect((await simulate({ runs: 12, intended: ["replies-not-lost"] }, body())).warnings).toEqual([]);
  const shortened = await warningsOf(body({ sessionTimeout: 30_000 }), { sessionTimeout: 2000 });
  expect(shortened).toEqual([expect.stringContaining("asked for a session timeout")]);
});
