/** The order of one client's overlapping writes, while the leaders of three real servers are killed. */
import { expect, onTestFinished, test } from "vitest";
import { connect } from "../../net/client/client.ts";
import { fullOnly, sized } from "../support/size.ts";
import { Ensemble, QUICK } from "./support/ensemble.ts";

const WRITES = 10_000;
const KILLS = sized(1, 4);
const NODES = 200;
const BURST = 25;

/** Makes `count` calls in bursts, without waiting for their replies. */
const inBursts = (count, call) =>
  new Promise((resolve) => {
    const timer = setInterval(() => {
      for (let i = 0; i < BURST; i++, count--) call(count);
      if (count <= 0) resolve(clearInterval(timer));
    }, 10);
  });

test.each(["vivarium", ...fullOnly("apache")])("writes with retry keep their order on %s's servers", async (kind) => {
  // Every election must end the connection, so that the client retries.
  const config = { ...QUICK, electionHoldTime: 0 };
  const ensemble = await Ensemble.start({ kinds: [kind, kind, kind], config });
  onTestFinished(() => ensemble.close());
  const zk = await connect(ensemble.connectString, { retry: true, sessionTimeout: 60_000 });
  onTestFinished(() => zk.close());
  const paths = Array.from({ length: NODES }, (_, n) => `/n${n}`);
  await zk.multi(paths.map((path) => ({ type: "create", path })));
  let losses = 0;
  zk.onState((state) => (losses += state === "connecting"));

  const writes = [];
  for (let round = 0; round < KILLS; round++) {
    const leader = await ensemble.awaitLeader(60_000);
    let killed = Promise.resolve();
    await inBursts(WRITES / KILLS, (left) => {
      if (left === (0.8 * WRITES) / KILLS) killed = leader.kill();
      writes.push(zk.setData(paths[writes.length % NODES], `${writes.length}`).catch((error) => error));
    });
    await killed;
    await Promise.all(writes);
    await ensemble.restart(leader);
  }

  const results = await Promise.all(writes);
  const zxids = results.flatMap(({ mzxid }) => mzxid ?? []);
  console.log(`${kind}: ${zxids.length} of ${results.length} writes succeeded, across ${losses} lost connections`);
  expect(losses).toBeGreaterThanOrEqual(KILLS);
  expect(results.filter((result) => result instanceof Error && !result.outcomeUnknown)).toEqual([]);
  expect(zxids.length).toBeGreaterThan(WRITES / 2);
  expect(zxids.filter((zxid, i) => zxid <= zxids[i - 1])).toEqual([]);
  // A version above the number of calls would mean that a write was applied twice.
  expect(results.filter(({ version }, i) => version > Math.floor(i / NODES) + 1)).toEqual([]);
});
