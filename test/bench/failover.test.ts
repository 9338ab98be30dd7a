/** The counts and checks of `npm run failover`, on constructed reports. */
import { expect, test } from "vitest";
import { KINDS, tally, WRITERS } from "../../bench/failover/tally.ts";

/** One group at a surviving member. Each writer has a write before the signal and one after it. */
function unharmed() {
  const nodes = WRITERS.flatMap((kind) => [`${kind}-0-0000000000`, `${kind}-1-0000000001`]);
  const clients = KINDS.map((kind) => ({ kind, group: 0, reports: [] }));
  const of = Object.fromEntries(clients.map(({ kind, reports }) => [kind, reports]));
  for (const kind of WRITERS) of[kind].push(report("written", 900, "0"), report("written", 1200, "1"));
  of.watcher.push(...[...nodes, "marker-0000000002"].map((name) => report("event", 1200, name)));
  return { clients, counted: [...clients], signalledAt: 1000, nodes: [nodes], of };
}

const report = (what, at, detail = "-") => ({ what, at, detail });

test("the failover benchmark counts the harm to the clients of surviving members only", () => {
  const round = unharmed();
  round.clients.push({ kind: "c", group: 1, reports: [report("disconnected", 1001), report("failed", 1001, "0")] });
  round.nodes.push([]);
  expect(tally(round)).toEqual({
    disconnected: { count: 0, of: 6 },
    failedWrites: 0,
    termsLost: { count: 0, of: 1 },
    eventsMissed: 0,
    pauses: { curator: 300, kazoo: 300, c: 300, vivarium: 300 },
  });

  round.of.latch.push(report("disconnected", 1001), report("disconnected", 1002), report("revoked", 1001));
  round.of.kazoo.push(report("failed", 1300, "2"), report("written", 2000, "3"));
  round.nodes[0].push("kazoo-3-0000000003");
  expect(tally(round)).toEqual({
    disconnected: { count: 1, of: 6 },
    failedWrites: 1,
    termsLost: { count: 1, of: 1 },
    eventsMissed: 1,
    pauses: { curator: 300, kazoo: 800, c: 300, vivarium: 300 },
  });
});

test.each([
  ["took effect 0 times", (round) => round.nodes[0].shift()],
  ["took effect 2 times", (round) => round.nodes[0].push("c-1-0000000009")],
  ["got an event for c-7-0000000009", (round) => round.of.watcher.push(report("event", 1300, "c-7-0000000009"))],
  ["got an event for curator-0-0000000000", (round) => round.of.watcher.push(round.of.watcher[0])],
  ['no client "watcher" was at a surviving member', (round) => round.counted.pop()],
  ['reported "disconnected" before the signal', (round) => round.of.latch.push(report("disconnected", 999))],
  ['did not report "disconnected"', (round) => round.clients.push({ kind: "c", group: 0, reports: [] })],
  ["did not write both before and after the signal", (round) => round.of.c.pop()],
])("the failover benchmark fails with: %s", (message, spoil) => {
  const round = unharmed();
  spoil(round);
  expect(() => tally(round)).toThrow(message);
});
