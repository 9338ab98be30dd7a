/** Every failure mode, with a few seeds: `vivarium torture --seeds 10000` tries many. */
import { expect, test } from "vitest";
import type { Adapter } from "../../torture/index.ts";
import { MODES, torture, VIVARIUM } from "../../torture/index.ts";

test.each(MODES)("failure mode $number ($title) breaks a naive client", async (mode) => {
  const failure = await torture(mode, mode.naive(VIVARIUM), { first: 1, count: 100 });
  expect(failure?.violation.property).toBe(mode.breaks);
});

test.each(MODES)("failure mode $number ($title) does not break Vivarium's client", async (mode) => {
  const failure = await torture(mode, mode.careful(VIVARIUM)!, { first: 1, count: 5 });
  expect(failure).toBe(undefined);
});

test("failure mode 25 reaches a verdict for a client that rejects calls at once while it is disconnected", async () => {
  const failFast: Adapter = {
    ...VIVARIUM,
    async connect(environment, options) {
      let isConnected = true;
      const onState = (state: string): void => void (isConnected = state === "connected");
      const session = await VIVARIUM.connect(environment, { ...options, onState });
      const loss = Object.assign(new Error("disconnected"), { code: "CONNECTIONLOSS" });
      return { ...session, get: (...args) => (isConnected ? session.get(...args) : Promise.reject(loss)) };
    },
  };
  const mode = MODES.find(({ number }) => number === 25)!;
  const failure = await torture(mode, mode.naive(failFast), { first: 1, count: 1 });
  expect(failure?.violation).toMatchObject({ property: mode.breaks, what: expect.stringContaining("calls so far") });
  expect(await torture(mode, mode.careful(failFast)!, { first: 1, count: 1 })).toBe(undefined);
});

test("node-zookeeper-client fails exactly the failure modes that docs/torture.md lists", async () => {
  const file = new URL("./node-zookeeper-client.mjs", import.meta.url).href;
  const { adapter } = (await import(file)) as { readonly adapter: Adapter };
  const failed: number[] = [];
  let survived = 0;
  for (const mode of MODES) {
    const body = mode.careful(adapter);
    if (body === undefined) continue;
    if ((await torture(mode, body, { first: 1, count: 1 })) === undefined) survived++;
    else failed.push(mode.number);
  }
  expect([failed, survived]).toEqual([[12, 18, 22, 30], 7]);
});
