/** Where a follower's lag is longer than the time limit of a call, the search also tries a short lag. */
import { expect, test } from "vitest";
import { simulate } from "../../../testing/index.ts";
import { sized } from "../../support/size.ts";
import { failureOf, muteConsole } from "../failure.ts";
import { submitsOnce } from "./job-programs.ts";

muteConsole("warn");

const sessionTimeout = 30_000;
const SEEDS = sized([1, 1001], [1, 1001, 2001, 3001, 4001, 5001]);

test.each([{ target: "apache" }, { config: { tickTime: 2000 } }])(
  "a check without a sync is found although its calls are limited to 5 s, with %j",
  async (options) => {
    for (const seed of SEEDS) {
      const body = submitsOnce({ sessionTimeout, limit: 5000 });
      const { violation } = await failureOf(simulate({ ...options, sessionTimeout, seed, shrinkFor: 0 }, body));
      expect(violation.property, `seed ${seed}`).toBe("two jobs");
    }
  },
);

/** The lags between servers in each run of a correct program. */
async function lagsOf(options) {
  const logs = [];
  await simulate({ sessionTimeout, config: { tickTime: 2000 }, ...options }, (world) => {
    logs.push(world.runner.backend.faultLog.strikes);
    return submitsOnce({ sessionTimeout, mode: "persistent" })(world);
  });
  const isLag = ({ kind, from, to }) => kind === "slow" && from.startsWith("server") && to.startsWith("server");
  return logs.map((strikes) => strikes.flatMap(({ fault }) => (isLag(fault) ? fault.by : [])));
}

test("at most a tenth of the runs have the short lag, and others keep the long one", async () => {
  const lags = await lagsOf({});
  const short = lags.filter((run) => run.includes(350));
  expect(short.length).toBeGreaterThan(4);
  expect(short.length).toBeLessThanOrEqual(10);
  expect(lags.flat()).toContain(5250);
});

test("an exhaustive search has only the long lag", async () => {
  const lags = await lagsOf({ exhaustive: true, faults: ["lagging-server"] });
  expect(new Set(lags.flat())).toEqual(new Set([5250]));
});
