/** The verdict of `strict` on a condition of `never` that returns undefined. */
import inspector from "node:inspector";
import { expect, onTestFinished, test, vi } from "vitest";
import { never, simulate } from "../../../testing/index.ts";
import { messageOf, muteConsole, ONCE } from "../failure.ts";

muteConsole("warn");

const run = (condition, options) =>
  simulate({ ...ONCE, servers: 1, strict: true, ...options }, (world) => {
    never(world, "p", condition);
    world.process("ann", async ({ connect }) => (await connect()).close());
  });
const scenario = { isBroken() {} };
function validate() {
  JSON.parse("{}");
}

test.each([
  ["a constant", () => undefined],
  ["an empty hook", () => scenario.isBroken()],
  ["a validator that would throw", () => validate()],
  ["a bound validator", validate.bind(null)],
])("%s passes strict, with the warning of 0.5.0", async (_, condition) => {
  const warning = expect.stringContaining("only ever returned undefined");
  expect(await run(condition)).toMatchObject({ warnings: [warning], unexercised: [] });
  expect(await messageOf(run(condition, { failOnWarning: true }))).toEqual(warning);
});

test("a condition that has returned false gets no warning", async () => {
  let hook = () => {
    hook = () => {};
    return false;
  };
  expect((await run(() => hook())).warnings).toEqual([]);
});

test("braces without a return fail strict, also without the inspector", async () => {
  expect(await messageOf(run(validate))).toContain("has no return");
  const connect = vi.spyOn(inspector.Session.prototype, "connect").mockImplementation(() => {
    throw new Error("Access to this API has been restricted");
  });
  onTestFinished(() => connect.mockRestore());
  expect(await messageOf(run(validate))).toContain("has no return");
  expect((await run(() => validate())).warnings).toEqual([]);
});

test("following a condition calls no getter and no trap of a proxy", async () => {
  const get = vi.fn();
  const trapped = new Proxy(() => {}, new Proxy({}, { get }));
  const heir = Object.create(trapped);
  const tagged = Object.defineProperties({}, { a: { get }, [Symbol.toStringTag]: { get } });
  const { proxy: revoked, revoke } = Proxy.revocable(() => {}, {});
  revoke();
  const firstOf = (jobs) => jobs.find(() => trapped.a ?? heir.a ?? tagged.a ?? revoked());
  expect((await run(() => firstOf([]))).warnings).toEqual([]);
  expect(get).not.toHaveBeenCalled();
});
