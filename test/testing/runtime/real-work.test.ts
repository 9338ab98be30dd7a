/** Functions that the code under test captured before the kit was loaded. */
import { expect, test, vi } from "vitest";
import { simulate } from "../../../testing/index.ts";
import { failureOf, ONCE } from "../failure.ts";

const early = vi.hoisted(() => ({ setTimeout, debounce: process.getBuiltinModule("node:util").debounce }));

test("a test that starts a real, unsimulated timer gets a warning even if it passes", async () => {
  const run = simulate({ ...ONCE, strict: true }, (world) => {
    world.process("ann", () => void early.setTimeout(() => {}, 60_000).unref());
  });
  expect((await failureOf(run)).message).toMatch(
    /^This test checks less than it says: ann uses a real timer at .*real-work\.test\.ts:\d+/,
  );
});

test("a hang on a real, unsimulated timer reports the line that started the timer", async () => {
  const run = simulate({ ...ONCE, doneWithin: 10 }, (world) => {
    world.process("ann", () => new Promise((resolve) => void early.setTimeout(resolve, 60_000).unref()));
  });
  expect((await failureOf(run)).message).toMatch(/ann uses a real timer at .*real-work\.test\.ts:\d+/);
});

test.each(early.debounce ? ["util.debounce"] : [])("the real timer of %s is reported too", async () => {
  const save = early.debounce(() => {}, 60_000).unref();
  const run = simulate({ ...ONCE, strict: true }, (world) => void world.process("ann", () => void save()));
  expect((await failureOf(run)).message).toMatch(/ann uses a real timer at .*real-work\.test\.ts:\d+/);
});
