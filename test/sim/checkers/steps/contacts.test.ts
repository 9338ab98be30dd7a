import { expect, test } from "vitest";
import { DEFAULT_SERVER_CONFIG } from "../../../../core/config.ts";
import { Contacts } from "../../../../sim/checkers/steps/contacts.ts";
import { PartialRequest } from "../../../../sim/checkers/steps/partial-request.ts";

test("repeated handshakes without an answer do not pile up, and still explain a report", () => {
  const contacts = new Contacts();
  const connect = (session, open) =>
    contacts.open("server1", { session, timeout: 30_000 }, new PartialRequest({}, { open }, () => 0), { open }, 0);
  connect(1n, false);
  connect(2n, false);
  const waiting = connect(2n, true);
  for (let i = 0; i < 5000; i++) connect(2n, false);
  expect(contacts.of("server1").size).toBeLessThan(300);
  expect(contacts.of("server1").has(waiting)).toBe(true);
  const explains = (id) => contacts.explains("server1", { id, timeout: 30_000 }, 0, DEFAULT_SERVER_CONFIG);
  expect([1n, 2n, 3n].map(explains)).toEqual([true, true, false]);
});
