import { expect, test } from "vitest";
import type { Adapter } from "../../torture/index.ts";
import { MODES, torture, VIVARIUM } from "../../torture/index.ts";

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

test("failure mode 23 fails a client that limits a reply to 1 MiB", async () => {
  const limited: Adapter = {
    ...VIVARIUM,
    async connect(environment, options) {
      const session = await VIVARIUM.connect(environment, options);
      const children = async (path: string) => {
        const names = await session.children(path);
        return names.join("").length > 2 ** 20 ? new Promise<never>(() => {}) : names;
      };
      return { ...session, children };
    },
  };
  const mode = MODES.find(({ number }) => number === 23)!;
  const failure = await torture(mode, mode.careful(limited)!, { first: 1, count: 1 });
  expect(failure?.violation.property).toBe(mode.breaks);
});
