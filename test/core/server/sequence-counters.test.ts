import { expect, test } from "vitest";
import type { Facts } from "../../../core/actor.ts";
import { NO_FACTS } from "../../../core/actor.ts";
import { countFrom } from "../../../testing/base/tree.ts";
import { ask, RawClient } from "../../support/raw-client.ts";
import { ServerBench } from "../../support/server-bench.ts";

const HALF = 2 ** 30;

function started() {
  const bench = new ServerBench({ fourLetterWords: ["*"], digestEnabled: false });
  // Lets the first snapshot end.
  bench.pass(1000);
  const client = new RawClient(bench);
  const countTo = (path: string, counter: number): void => {
    client.created(path);
    countFrom(bench.state.tree, path, counter);
  };
  /** The warnings of a tick after `milliseconds`. */
  const warningsAfter = (milliseconds: number): unknown[] => {
    const lines: unknown[] = [];
    const facts: Facts = { ...NO_FACTS, log: (_level, _message, fields) => void lines.push(fields) };
    bench.pass(milliseconds);
    bench.server.monitor.tick(facts, bench.now, 0);
    return lines;
  };
  const metric = (): number => Number(/zk_sequence_counter_max\t(\d+)/.exec(ask(bench, "mntr")!)![1]);
  return { bench, client, countTo, warningsAfter, metric };
}

test("sequence counter: the create that reaches 2^30 causes a warning, which is repeated hourly", () => {
  const { client, countTo, warningsAfter, metric } = started();
  expect(metric()).toBe(0);
  countTo("/lock", HALF - 1);
  expect([metric(), warningsAfter(0)]).toEqual([HALF - 1, []]);
  expect(client.created("/lock/n", "", 2)).toBe(`/lock/n${HALF - 1}`);
  expect(warningsAfter(1000)).toMatchObject([{ path: "/lock", counter: HALF, left: HALF - 1, parents: 1 }]);
  countTo("/queue", HALF + 5);
  expect(warningsAfter(1000)).toMatchObject([{ path: "/queue", parents: 2 }]);
  expect([metric(), warningsAfter(1000)]).toEqual([HALF + 5, []]);
  expect(warningsAfter(3_600_000)).toMatchObject([{ path: "/queue" }, { path: "/lock" }]);
});

test("sequence counter: a deleted parent is forgotten, also if its record is used again", () => {
  const { client, countTo, warningsAfter, metric } = started();
  countTo("/a", HALF);
  countTo("/b", 2 ** 20);
  client.delete("/a");
  client.created("/a");
  expect([metric(), warningsAfter(0)]).toEqual([2 ** 20, []]);
});

test("sequence counter: those in a snapshot are found at a restart, and the highest ten are logged", () => {
  const { bench, countTo, warningsAfter, metric } = started();
  for (let i = 0; i < 11; i++) countTo(`/p${i}`, HALF + i);
  bench.event((cx) => bench.server.takeSnapshot(cx));
  bench.pass(1000);
  bench.restart();
  expect(metric()).toBe(HALF + 10);
  const highest = Array.from({ length: 10 }, (_, i) => ({ path: `/p${10 - i}`, parents: 11 }));
  expect(warningsAfter(0)).toMatchObject(highest);
  expect(warningsAfter(1000)).toEqual([]);
});
