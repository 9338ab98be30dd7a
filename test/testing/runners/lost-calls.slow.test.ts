/** An assertion about a call that has lost its connection is judged alike in every spelling. */
import assert, { doesNotReject, rejects } from "node:assert/strict";
import { expect, test } from "vitest";
import { simulate } from "../../../testing/index.ts";
import { messageOf, ONCE } from "../failure.ts";

/** The reply to the first call is lost. `call("/missing")` is refused afterwards, and `call("/")` succeeds. */
const run = (check) =>
  simulate({ ...ONCE, servers: 1, failOnWarning: true }, (world) => {
    world.loseReply("ann");
    const main = async ({ connect, run }) => {
      const zk = await connect();
      await check((path = "/missing") => zk.setData(run === 1 ? "/" : path, "x"), run);
      await zk.close();
    };
    world.process("ann", main, { restartAfter: 100 });
  });

const REFUSALS = Object.entries({
  rejects: (code) => (call) => expect(call()).rejects.toMatchObject({ code }),
  "rejects of a function": (code) => (call) => expect(call).rejects.toThrow(code),
  "a soft rejects": (code) => (call) => expect.soft(call()).rejects.toHaveProperty("code", code),
  "assert.rejects": (code) => (call) => assert.rejects(call(), { code }),
  "assert.rejects of a function": (code) => (call) => rejects(call, new RegExp(code)),
  "assert.rejects with a validator": (code) => (call) =>
    rejects(call, (error) => (assert.equal(error.code, code), true)),
});

test.each(REFUSALS)("%s: a loss restarts the process unless it is expected, and a wrong code fails", async (_, of) => {
  expect((await run(of("NONODE"))).restarts).toBe(1);
  expect((await run(of("CONNECTIONLOSS"))).restarts).toBe(0);
  expect(await messageOf(run(of("NOAUTH")))).toMatch(/^ann fails[^]*NOAUTH/);
});

test.each([
  ["await", async (call) => expect(await call("/")).toBeDefined()],
  ["resolves", (call) => expect(call("/")).resolves.toBeDefined()],
  ["doesNotReject", (call) => doesNotReject(call("/"), "a message")],
])("%s: a loss restarts the process", async (_, check) => {
  expect((await run(check)).restarts).toBe(1);
});

test.each([
  ["rejects.not", (call) => expect(call()).rejects.not.toMatchObject({ code: "CONNECTIONLOSS" }), "not match"],
  ["doesNotReject", (call) => doesNotReject(call("/"), /CONNECTIONLOSS/), "Got unwanted rejection"],
])("%s: an assertion that rules out the loss fails", async (_, check, text) => {
  expect(await messageOf(run(check))).toContain(text);
});

test.each(REFUSALS)("%s: an assertion that only ever meets a loss gets a warning", async (_, of) => {
  const once = (call, start) => start === 1 && of("SESSIONEXPIRED")(call);
  expect(await messageOf(run(once))).toMatch(/lost-calls.slow.test.ts:\d+ passed in no run.*CONNECTIONLOSS/);
});

test("a loss does not hide a programming error in a validator", async () => {
  const check = (call, start) => start === 1 && rejects(call, ({ missing }) => missing.code);
  expect(await messageOf(run(check))).toMatch(/^ann fails: TypeError/);
});
