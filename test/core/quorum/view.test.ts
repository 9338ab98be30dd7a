import * as fc from "fast-check";
import { expect, test } from "vitest";
import { AckSet } from "../../../core/quorum/ack-set.ts";
import { QuorumView } from "../../../core/quorum/view.ts";
import { anyConfig, parsed, servers } from "./arbitraries.ts";

test("while a reconfig is pending, a quorum of both configurations is required", () => {
  const view = new QuorumView(1, servers(3, 1));
  expect([view.pending, view.containsQuorum([1, 2])]).toEqual([false, true]);
  view.lastSeen = servers(7, 2);
  expect([view.pending, view.containsQuorum([1, 2]), view.containsQuorum([1, 4, 5, 6])]).toEqual([true, false, false]);
  expect(view.containsQuorum([1, 2, 4, 5])).toBe(true);
  expect(view.configs()).toEqual([view.current, view.lastSeen]);
  expect(view.configs()).toBe(view.configs());
  view.current = view.lastSeen;
  expect([view.pending, view.containsQuorum([4, 5, 6, 7])]).toEqual([false, true]);
  expect(view.configs()).toEqual([view.current]);
});

test("a proposal needs the quorums of the present configurations, after any change of either", () => {
  const [a, b, c] = [servers(1, 1), servers(3, 2), servers(5, 3)];
  const view = new QuorumView(1, a);
  const currents = [a, b, a, a, b, b, c];
  for (const [i, lastSeen] of [a, b, b, c, c, b, a].entries()) {
    Object.assign(view, { current: currents[i], lastSeen });
    expect(view.configs()).toEqual([[a], [b], [a, b], [a, c], [b, c], [b], [c]][i]);
  }
  // An older proposal, whose file a crash has left behind, needs no quorum.
  expect(view.containsQuorum([3, 4, 5])).toBe(true);
});

test("during a reconfig, a server votes and may lead if either configuration allows it", () => {
  const pending = parsed("server.2=b:1:2,server.4=d:1:2,group.1=2:4,version=2");
  const view = new QuorumView(1, parsed(`${servers(2).text()},group.1=1:2`), pending);
  expect([view.voters(), view.has(1), view.isVoter(1)]).toEqual([[1, 2, 4], true, true]);
  expect([1, 3, 4].map((id) => view.weightOf(id))).toEqual([1, 0, 1]);
});

test("during a reconfig, the members of both configurations are known, and active addresses are preferred", () => {
  const view = new QuorumView(1, servers(3, 1, 3), parsed("server.2=x:1:2\nserver.4=d:2888:3888:observer\nversion=2"));
  expect([view.voters(), view.members()]).toEqual([
    [1, 2],
    [1, 2, 3, 4],
  ]);
  expect([view.isVoter(2), view.isVoter(3), view.has(4), view.has(5)]).toEqual([true, false, true, false]);
  expect([2, 4, 5].map((id) => view.electionAddressOf(id))).toEqual(["b:3888", "d:3888", undefined]);
  expect(view.quorumAddressesOf(2)).toEqual(["b:2888"]);
  expect(view.weightOf(1)).toBe(1);
});

test("a proposal has enough ACKs exactly when they include a quorum of every configuration", async () => {
  await fc.assert(
    fc.property(
      anyConfig,
      anyConfig,
      fc.array(fc.integer({ min: 0, max: 300 })),
      fc.nat(),
      (one, two, noise, after) => {
        const acks = new AckSet([one]);
        const sent = new Set<number>();
        let configs = [one];
        const all = [...one.voters, ...noise, ...two.voters, ...one.voters];
        all.forEach((id, i) => {
          if (i === after % all.length) acks.decideBy((configs = [one, two]));
          acks.add(id);
          sent.add(id);
          expect(acks.complete).toBe(configs.every((config) => config.containsQuorum(sent)));
          expect(acks.has(id)).toBe(true);
        });
        expect(new Set(acks.ids())).toEqual(sent);
        expect(acks.complete).toBe(true);
      },
    ),
    { seed: 1, numRuns: 200 },
  );
});

test("each server's ack counts once, also for a configuration that is added later", () => {
  const [three, seven] = [servers(3), servers(7)];
  const acks = new AckSet([three]);
  acks.add(1);
  acks.add(1);
  acks.add(4);
  expect(acks.complete).toBe(false);
  acks.add(2);
  acks.remove(9);
  expect(acks.complete).toBe(true);
  acks.decideBy([three, seven]);
  expect(acks.complete).toBe(false);
  acks.add(5);
  expect(acks.complete).toBe(true);
  expect(new AckSet([]).complete).toBe(false);
});
