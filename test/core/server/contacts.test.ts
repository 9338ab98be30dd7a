/** A refusal between members is in the status of the member that has logged it. */
import { expect, test } from "vitest";
import { writeGreeting } from "../../../core/protocol/election-messages.ts";
import { REFUSAL_LIFETIME } from "../../../core/quorum/contacts.ts";
import { bytesFrom, bytesOf } from "../../support/raw-client.ts";
import { emptied } from "./member-bench.ts";
import { explainAbsence } from "../../../core/server/contact-messages.ts";

const greeting = (id) => bytesFrom((w) => writeGreeting(w, id, `h${id}:3888`));
const waitOf = (bench) => bench.member.monitor.status().waiting;

test.each([
  ["it says it is 1", [greeting(1)]],
  ["it uses TLS", [Uint8Array.of(0x16, 3, 1, 2, 0, 1, 0, 1, 252)]],
  ["malformed handshake", [bytesOf("GET / HTTP/1.1")]],
  ["malformed frame", [greeting(3), new Uint8Array(4)]],
  ["malformed election message", [greeting(3), Uint8Array.of(0, 0, 0, 1, 0)]],
  ["the handshake timed out", []],
])("a refusal that is logged is in the reason until it is out of date: %s", (reason, chunks) => {
  const bench = emptied("1 2 3");
  const link = bench.accept(undefined, "election");
  for (const chunk of chunks) link.send(chunk);
  bench.pass(4000);
  expect(bench.logged.join()).toContain(reason);
  expect(waitOf(bench).reason).toContain(reason);
  bench.pass(REFUSAL_LIFETIME);
  expect(waitOf(bench).reason).not.toContain(reason);
});

test("scanners neither change the advice, nor hide a duplicate myid, nor fill the record", () => {
  const bench = emptied("1 2 3");
  const { contacts } = bench.member;
  const scan = () => {
    for (let i = 0; i < 1000; i++) contacts.onRefused(0, { kind: "protocol", from: `h${i}:1`, reason: "x".repeat(i) });
  };
  scan();
  expect(waitOf(bench).command).toBe("vivarium serve zoo.cfg");
  bench.accept(undefined, "election").send(greeting(1));
  scan();
  expect(waitOf(bench)).toMatchObject({
    reason: expect.stringContaining("the same myid"),
    command: "vivarium status zoo.cfg",
  });
  expect(waitOf(bench).reason.length).toBeLessThan(2000);
  expect(contacts.refusals.length).toBeLessThan(20);
});

test("a host name that does not resolve is in the reason", () => {
  const bench = emptied("1 2 3");
  bench.member.contacts.onDialled("h2:3888", "unresolved");
  expect(waitOf(bench).reason).toContain("the host name of server 2 does not resolve");
});

test("a duplicate myid leaves the advice of a wait alone if no voter is absent", () => {
  const bench = emptied("1 2 3");
  bench.accept(undefined, "election").send(greeting(1));
  const waiting = { name: "leaderUnknown", kind: "repair", reason: "its reason", command: "its command" };
  expect(explainAbsence(waiting, [], bench.member.contacts)).toEqual(waiting);
});
