/** The order of a client's attempts, whatever DNS answers. */
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { check } from "../../support/run-details.ts";
import { Prng } from "../../../core/base/prng.ts";
import { HostList } from "../../../core/client/host-list.ts";

const ip = (n) => (n % 3 === 2 ? `[fd00::${n}]:2181` : `10.0.0.${n}:2181`);

/** `attempt` returns the address that is dialled, or undefined if the look-up fails. */
function clientOf(names, seed) {
  const hosts = new HostList(names, new Prng(seed));
  let server;
  return {
    attempt(resolve) {
      let name = (server = hosts.next());
      for (let answer; (answer = resolve(name)) !== undefined;) {
        if (answer.length === 0) return undefined;
        name = hosts.addresses.choose(answer.map((one) => (typeof one === "string" ? { key: one } : one)))[0].key;
      }
      return name;
    },
    connectAndLose() {
      hosts.reached(server);
      hosts.addresses.onLost();
    },
  };
}

/** The rule of 0.6.0: round robin over positions, with a random start for each round. */
function byPosition([name], seed) {
  const prng = new Prng(seed);
  let round = { first: 0, taken: Infinity };
  return {
    attempt(resolve) {
      const answer = resolve(name);
      if (answer.length === 0) return undefined;
      if (round.taken >= answer.length) round = { first: prng.below(answer.length), taken: 0 };
      return answer[(round.first + round.taken++) % answer.length];
    },
    connectAndLose() {},
  };
}

/** Fails if `chosen` has failed before, and one of `offered` has not been tried since. */
function expectOthersFirst(failed, chosen, offered) {
  const since = failed.lastIndexOf(chosen);
  if (since >= 0) expect(offered.filter((one) => !failed.includes(one, since))).toEqual([]);
  failed.push(chosen);
}

describe("a client tries every other address before it returns to one that has failed", () => {
  const steps = fc.array(fc.record({ answer: fc.array(fc.nat(5).map(ip), { maxLength: 8 }), luck: fc.nat(7) }), {
    minLength: 20,
    maxLength: 40,
  });
  const ofOneName = (makeClient) =>
    fc.property(fc.nat(), steps, (seed, all) => {
      const client = makeClient(["zk:2181"], seed);
      let failed = [];
      for (const { answer, luck } of all) {
        const chosen = client.attempt((name) => (name === "zk:2181" ? answer : undefined));
        if (chosen === undefined) continue;
        expect(answer).toContain(chosen);
        expectOthersFirst(failed, chosen, answer);
        if (luck > 0) continue;
        client.connectAndLose();
        failed = [chosen];
      }
    });

  test("of a name whose answers come in any order, grow, shrink, repeat addresses or fail", async () => {
    await fc.assert(ofOneName(clientOf), { numRuns: 500 });
  });

  test("which a rotation by position does not", async () => {
    expect((await check(ofOneName(byPosition), { endOnFailure: true })).failed).toBe(true);
  });

  // A host without addresses is one whose look-up fails.
  const hosts = fc.array(fc.record({ size: fc.nat(4), priority: fc.nat(2), weight: fc.nat(9) }), {
    minLength: 1,
    maxLength: 5,
  });
  test.each(["a list of names", "the targets of an SRV record"])("of %s", async (kind) => {
    const property = fc.property(fc.nat(), hosts, (seed, given) => {
      const prng = new Prng(seed).fork("resolver");
      const targets = given.map((one, i) => ({ ...one, key: `zk${i}:2181` }));
      const zone = new Map(
        targets.map(({ key, size }, i) => [key, Array.from({ length: size }, (_, k) => ip(4 * i + k))]),
      );
      const [names, all] = [[...zone.keys()], [...zone.values()].flat()];
      zone.set("_zk:0", targets);
      const client = clientOf(kind === "a list of names" ? names : ["_zk:0", "_zk:0", "_zk:0"], seed);
      const seen = new Set();
      let failed = [];
      for (let i = 0; i < 80; i++) {
        const chosen = client.attempt((name) => zone.get(name)?.toSorted(() => prng.below(3) - 1));
        if (chosen === undefined) continue;
        expectOthersFirst(failed, chosen, all);
        seen.add(chosen);
        if (i > 40 || !prng.chance(1, 8)) continue;
        client.connectAndLose();
        failed = [chosen];
      }
      expect(seen).toEqual(new Set(all));
    });
    await fc.assert(property, { numRuns: 300 });
  });
});

/** The share of 2,000 clients that `choose` sends to each address. */
function sharesOf(answer, choose = (attempt) => attempt()) {
  const shares = {};
  for (let seed = 0; seed < 2000; seed++) {
    const client = clientOf(["zk:0"], seed);
    const chosen = choose(() => client.attempt((name) => (name === "zk:0" ? answer : undefined)), client);
    shares[chosen] = (shares[chosen] ?? 0) + 1 / 2000;
  }
  return shares;
}
const near = (entries) => Object.fromEntries(entries.map(([key, share]) => [key, expect.closeTo(share, 1)]));

test("clients spread evenly over an answer, in any order and with any repetitions, also after a failure", async () => {
  const property = fc.property(fc.array(fc.nat(5).map(ip), { minLength: 1 }), (answer) => {
    const even = near(answer.map((one) => [one, 1 / new Set(answer).size]));
    expect(sharesOf(answer)).toEqual(even);
    expect(sharesOf(answer, (attempt) => (attempt(), attempt()))).toEqual(even);
  });
  await fc.assert(property, { numRuns: 10, seed: 1 });
});

test("clients spread over the SRV targets of the lowest priority, in proportion to their weights", async () => {
  const records = fc.array(fc.record({ priority: fc.nat(1), weight: fc.integer({ min: 1, max: 9 }) }), {
    minLength: 1,
  });
  const property = fc.property(records, (given) => {
    const targets = given.map((one, i) => ({ ...one, key: `zk${i}:2181` }));
    const best = targets.filter(({ priority }) => targets.every((other) => other.priority >= priority));
    const sum = best.reduce((total, { weight }) => total + weight, 0);
    expect(sharesOf(targets)).toEqual(near(best.map(({ key, weight }) => [key, weight / sum])));
  });
  await fc.assert(property, { numRuns: 10, seed: 1 });
  const weighted = (...weights) => sharesOf(weights.map((weight, i) => ({ key: `zk${i}`, weight })));
  expect([weighted(0, 0).zk0, weighted(0, 1).zk1]).toEqual([expect.closeTo(0.5, 1), expect.closeTo(1, 2)]);
});

test("a client that has lost a backup target returns to the preferred one", () => {
  const targets = [0, 1, 2].map((priority) => ({ key: `zk${priority}`, priority }));
  const third = (attempt, client) => (attempt(), attempt(), client.connectAndLose(), attempt());
  expect(Object.keys(sharesOf(targets, third))).toEqual(["zk0"]);
});

test("a client that has lost a server with two address families goes to another server", () => {
  const answer = [1, 2, 3].flatMap((n) => [`10.0.0.${n}:2181`, `[fd00::${n}]:2181`]);
  const servers = (attempt, client) =>
    new Set([1, 2, 3].map(() => [/(\d)\]?:2181/.exec(attempt())[1], client.connectAndLose()][0])).size;
  expect(Object.keys(sharesOf(answer, servers))).toEqual(["3"]);
});
