/** Settings that are valid but probably mistaken take effect as given, with a warning. */
import { expect, test } from "vitest";
import { configOf } from "../../../core/client/options.ts";
import { warningsOf } from "../../support/warnings.ts";

test.each([
  ["sessionTimeout", 30],
  ["sessionTimeout", 180],
  ["connectTimeout", 15],
  ["requestTimeout", 60],
])("%s: %d warns once that the unit is milliseconds", async (name, value) => {
  const warnings = await warningsOf(() => {
    for (const host of ["a", "b"]) expect(configOf(host, { [name]: value })).toMatchObject({ [name]: value });
  });
  expect(warnings).toEqual([`${name} is only ${value} ms. If you meant ${value} s, pass ${value}000.`]);
});

test.each([
  ["sessionTimeout", 2.5, "milliseconds"],
  ["reconnectDelayMax", "5s", "milliseconds"],
  ["replyBytesMax", "4MB", "bytes"],
])("%s: %s is refused with the name of its unit", (name, value, unit) => {
  expect(() => configOf("a", { [name]: value })).toThrow(`${name} must be a positive integer, in ${unit}`);
});

test.each([
  ["/app,b/app", "after the last server"],
  ["/app,b:2181", "after the last server"],
  ["/,b", "after the last server"],
  ["/app;b/app", "after the last server"],
  ["/app b/app", "after the last server"],
  ["/app b:2181/app", "after the last server"],
  ["/app:2182", "port before the chroot"],
  ["/app?sessionTimeout=5000", "as an object"],
  ["/app ", "ends with a space"],
])("the chroot %j gets a warning", async (chroot, advice) => {
  const warnings = await warningsOf(() =>
    expect(configOf(`a${chroot}`, {})).toMatchObject({ servers: ["a:2181"], chroot }),
  );
  expect(warnings).toEqual([expect.stringContaining(advice)]);
  expect(warnings[0]).toContain(`"${chroot}"`);
});

test.each(["a", "a:1, b:2/app/v1.2", "[::1]:2181/my app", "a/my app/x", "a/env:prod", "a/app:2"])(
  "%s gets no warning, nor do short timeouts",
  async (hosts) => {
    const options = { sessionTimeout: 200, connectTimeout: 100, requestTimeout: 100, reconnectDelayMax: 5 };
    expect(await warningsOf(() => configOf(hosts, options))).toEqual([]);
  },
);
