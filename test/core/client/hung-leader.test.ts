/** A client of a hung leader meets the election, in which the other servers refuse it. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { ClientBench } from "../../support/client-bench.ts";

const ANSWER = [1, 2, 3].map((n) => ({ key: `10.0.0.${n}:2181` }));
const NAMES = [1, 2, 3].map((n) => `zk${n}:2181`);
const STEP = 10;

/**
 * The client's first server sends nothing from time 0 on. `respond` says what becomes of a handshake that has waited for
 * `waited`. Returns the state in which the client stops connecting.
 */
function failOver(servers, timeOut, seed, respond) {
  const bench = new ClientBench({ servers, sessionTimeout: timeOut }, seed);
  const answerFor = (name) => (NAMES.includes(name) ? [ANSWER[NAMES.indexOf(name)]] : ANSWER);
  const resolve = () => bench.client.addresses.choose(answerFor(bench.peer.server))[0].key;
  const [first, start] = [resolve(), bench.now];
  bench.establish({ timeOut });
  let attempt = { peer: bench.peer, isOver: true };
  while (bench.states.length < 3) {
    bench.advance(STEP);
    if (bench.peer !== attempt.peer) attempt = { peer: bench.peer, isFirst: resolve() === first, at: bench.now };
    if (attempt.isOver || attempt.peer.closed) continue;
    const response = respond({ isFirst: attempt.isFirst, time: bench.now - start, waited: bench.now - attempt.at });
    if (response === "accept") bench.establish({ timeOut });
    if (response === "refuse") bench.drop();
    attempt.isOver = response !== "wait";
  }
  return bench.states.at(-1);
}

const LISTS = [
  ["a name", ["zk:2181"]],
  ["a list of names", NAMES],
  ["an SRV record", ["_zk:0", "_zk:0", "_zk:0"]],
];

test.each(LISTS)("a client of %s keeps its session if the election begins within its timeout", async (_, servers) => {
  const timeouts = fc.integer({ min: 6000, max: 30_000 });
  const property = fc.property(fc.nat(), timeouts, fc.nat(2000), fc.nat(400), (seed, timeOut, margin, election) => {
    const respond = ({ isFirst, time }) => {
      if (isFirst || time < timeOut - margin) return "wait";
      return time < timeOut - margin + election ? "refuse" : "accept";
    };
    expect(failOver(servers, timeOut, seed, respond)).toBe("connected");
  });
  await fc.assert(property, { numRuns: 200 });
});

test.each(LISTS)("a client of %s gets back to a slow server while the others refuse it", (_, servers) => {
  const respond = ({ isFirst, waited }) => (!isFirst ? "refuse" : waited < 4000 ? "wait" : "accept");
  for (let seed = 0; seed < 20; seed++) expect(failOver(servers, 30_000, seed, respond)).toBe("connected");
});
