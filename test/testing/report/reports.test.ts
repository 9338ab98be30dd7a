/** A report shows the cause. */
import fs from "node:fs";
import { expect, onTestFinished, test } from "vitest";
import type { Environment } from "../../../testing/index.ts";
import { simulate } from "../../../testing/index.ts";
import { failureOf, ONCE } from "../failure.ts";

test("the report of a long crash loop still shows the fault behind it and the first error", async () => {
  const main = async ({ connect, sleep }: Environment) => {
    const zk = await connect();
    await sleep(1000);
    await zk.create("/report");
  };
  const { message } = await failureOf(
    simulate(ONCE, (world) => {
      world.loseReply("iPhone");
      world.process("iPhone", main, { restartAfter: 100 });
    }),
  );
  expect(message).toMatch(
    /1 client, 1\sfault\..*are reset.* {2}iPhone: throws ZooKeeperError: CONNECTIONLOSS.*omitted/s,
  );
  expect(message).not.toMatch(/IPhone|Liveness/);
});

test("a process's console output is in the timeline, and is not printed again by shrinking or replays", async () => {
  const printed: unknown[] = [];
  const { log } = console;
  console.log = (text) => void printed.push(text);
  onTestFinished(() => void (console.log = log));
  let starts = 0;
  const main = async ({ sleep }: Environment) => {
    console.log("\u001b[32mstarting\u001b[0m\nnow");
    if (++starts > 1) fs.writeSync(2, "by descriptor\n");
    await sleep(2900);
    throw new TypeError("broken");
  };
  const { message } = await failureOf(
    simulate({ faults: ["drift"], shrinkFor: 10_000 }, (world) => world.process("ann", main)),
  );
  expect(message).toMatch(/Found in run 1, with seed 1; 1 more run shrank \d+ scheduled faults? to 0\./);
  expect(message).toMatch(/ann: prints starting now\.\n.*ann: prints by descriptor/);
  expect([starts, printed.length]).toEqual([3, 1]);
});
