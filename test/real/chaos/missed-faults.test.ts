/** Which faults of a written schedule keep `vivarium chaos` from passing. */
import { expect, test } from "vitest";
import { describeMissed } from "../../../real/chaos/missed-faults.ts";

const cut = (from, to, nth = 1) => ({
  when: { says: "create", to: "client1", nth },
  fault: { kind: "cut", from, to, how: "reset" },
});

test("one fault that struck does not stand for the others", () => {
  const faults = [cut("client1", "server1"), cut("client1", "server2", 2), cut("client2", "server2")];
  expect(describeMissed(faults, new Set([faults[0]]))).toMatch(/^2 faults .*: faults\.1 .*, faults\.2 /);
  expect(describeMissed(faults, new Set(faults))).toBeUndefined();
});

test("of a client's cuts for each server, one is enough", () => {
  const faults = [1, 2, 3].map((id) => cut("client1", `server${id}`));
  expect(describeMissed(faults, new Set([faults[1]]))).toBeUndefined();
  expect(describeMissed(faults, new Set())).toMatch(/^3 faults/);
});
