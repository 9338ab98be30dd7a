import { AsyncLocalStorage } from "node:async_hooks";
import { expect, test } from "vitest";
import { PersistentNode, Sessions } from "../../recipes/index.ts";
import { simulate } from "../../testing/index.ts";

const OPTIONS = { runs: 2, faults: [], servers: 1, faultPeriod: 60_000 };

/** `states` has what a listener has received. */
const withSessions = (body, options = { onError() {} }) =>
  simulate(OPTIONS, async (world) => {
    await using sessions = new Sessions((carried) => world.connect(carried), options);
    const states = [];
    sessions.onState((state) => states.push(state));
    await body({ world, sessions, states });
  });

test("Sessions: the state follows one session after another, until it is closed", () =>
  withSessions(async ({ world, sessions, states }) => {
    await new PersistentNode(sessions, "/node", "").ready();
    expect(sessions.state).toBe("connected");
    world.partition([["test"], world.servers], 4000);
    for (const wait of [1500, 2000]) {
      await world.sleep(wait);
      expect(sessions.state).toBe("connecting");
    }
    await world.until(() => sessions.state === "connected");
    const closed = sessions.close();
    expect(sessions.state).toBe("closed");
    await closed;
    expect(states).toEqual(["connected", "connecting", "expired", "connecting", "connected", "closed"]);
  }));

test("Sessions: the state and its listeners open no session, and a closed client is not the end", () =>
  withSessions(async ({ world, sessions, states }) => {
    await world.sleep(100);
    expect([sessions.state, world.sessions()]).toEqual(["connecting", []]);
    await (await sessions.current()).close();
    await world.sleep(100);
    expect([sessions.state, world.sessions(), states]).toEqual(["connecting", [], ["connected", "connecting"]]);
  }));

test("Sessions: a listener may open the next session, and every listener gets the states in order", () =>
  withSessions(async ({ world, sessions, states }) => {
    sessions.onState((state) => state === "authFailed" && sessions.current());
    const later = [];
    sessions.onState((state) => later.push(state));
    await expect((await sessions.current()).addAuth("none", "x")).rejects.toThrow("AUTHFAILED");
    await world.sleep(100);
    expect([states, later]).toEqual(Array(2).fill(["connected", "authFailed", "connecting", "connected"]));
  }));

test("Sessions: a listener keeps its async context, and gets nothing after it has unsubscribed", () =>
  withSessions(async ({ sessions }) => {
    const storage = new AsyncLocalStorage();
    const seen = [];
    const listen = (name) => storage.run(name, () => sessions.onState(() => seen.push(storage.getStore())));
    listen("stays");
    const unsubscribe = listen("leaves");
    await storage.run("opens", () => sessions.current());
    const closed = storage.run("closes", () => sessions.close());
    unsubscribe();
    await closed;
    expect(seen).toEqual(["stays", "leaves", "stays"]);
  }));

test("Sessions: onError receives what a listener throws, and a listener must be a function", () => {
  const errors = [];
  return withSessions(
    async ({ world, sessions, states }) => {
      expect(() => sessions.onState("log")).toThrow("Sessions.onState takes a function");
      const unsubscribe = sessions.onState((state) => Promise.reject(new Error(state)));
      await sessions.current();
      await world.sleep(1);
      unsubscribe();
      expect([errors.splice(0), states]).toEqual([["connected"], ["connected"]]);
    },
    { onError: ({ message }) => errors.push(message) },
  );
});
