/** The fault period that the kit advises has room for an expiry after the first ephemeral node. */
import { expect, test } from "vitest";
import { simulate } from "../../../testing/index.ts";
import { messageOf, muteConsole } from "../failure.ts";
import { registersOnce } from "./job-programs.ts";

muteConsole("warn");

const sessionTimeout = 10_000;
const OPTIONS = { sessionTimeout, servers: 1, shrinkFor: 0, intended: ["late-timer"] };
const service = (warmUp, register) => registersOnce({ sessionTimeout, warmUp, register });
const periodIn = (text) => Number(/faultPeriod: (\d+)/.exec(text)[1]);

async function noticesOf(options, body) {
  const { warnings } = await simulate({ ...OPTIONS, runs: 10, strict: false, ...options }, body);
  return warnings.filter((text) => text.includes("expire"));
}

const CREATE = { type: "create", path: "/api", mode: "ephemeral" };
const inMulti = (zk) => zk.multi([{ type: "check", path: "/", version: -1 }, CREATE]);
const afterFailedMulti = async (zk) => {
  await zk.multi([CREATE, { type: "check", path: "/none", version: -1 }]).catch(() => {});
  await new Promise((resolve) => setTimeout(resolve, 6000));
  await inMulti(zk);
};

test.each([
  ["the session alone", 3000, service(6000), /^A faultPeriod of 3000 ms is too short for a session/],
  ["a warm-up", 15_000, service(6000), /^api creates its first ephemeral node after 6\d{3} ms/],
  ["a node from a multi", 15_000, service(6000, inMulti), /^api creates its first/],
  ["a node after a failed multi", 15_000, service(0, afterFailedMulti), /^api creates its first/],
])("with a period that is too short for %s, the advised one finds the bug", async (_, faultPeriod, body, text) => {
  const notices = await noticesOf({ faultPeriod }, body);
  expect(notices).toEqual([expect.stringMatching(text)]);
  expect(periodIn(notices[0])).toBe(21_000);
  expect(await messageOf(simulate({ ...OPTIONS, faultPeriod: 21_000 }, body))).toMatch(/^registered/);
});

test.each([
  [3000, "Shorten the session or the warm-up of api"],
  [15_000, "Shorten the session or that warm-up"],
])("if no period up to 60 s has room, the notice for %i ms asks for a shorter warm-up", async (faultPeriod, advice) =>
  expect(await noticesOf({ faultPeriod }, service(55_000))).toEqual([expect.stringContaining(advice)]),
);

/** It fails only in the long outage at the start, which comes before its node. */
const givesUp = (warmUp) => (world) => {
  const main = async ({ connect, sleep, now }) => {
    const began = now();
    const zk = await connect({ sessionTimeout, connectTimeout: Infinity });
    if (now() - began > 70_000) world.reportViolation("connects in time", "it took over 70 s");
    await sleep(warmUp);
    await zk.create("/api-", null, { mode: "ephemeral_sequential" }).catch(() => {});
    await zk.close();
  };
  world.process("api", main, { restartAfter: 100 });
};

test.each([
  [0, "With faultPeriod: 15000, the test leaves this outage out."],
  [6000, "With faultPeriod: 21000, the test leaves this outage out."],
  [55_000, "first shorten the session or the warm-up of api"],
])("a report counts the period from a node after %i ms, which its own run has not reached", async (warmUp, advice) =>
  expect(await messageOf(simulate({ ...OPTIONS, faults: ["crash"] }, givesUp(warmUp)))).toContain(advice),
);
