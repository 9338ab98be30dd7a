/** Steps that get no reply from a server: those that are never answered, and those of an expired session. */
import { describe, expect, test } from "vitest";
import { readScenario, runScenario } from "../../../sim/index.ts";

const verdictOf = (file) =>
  runScenario(readScenario(JSON.stringify({ phases: [], ...file }))).violation?.what ?? "passes";
const at = (time, fault) => ({ when: { at: time }, fault });
const STANDALONE = { standalone: true, voters: 1, phases: undefined };

describe.each([
  ["a standalone server", STANDALONE],
  ["an ensemble", { voters: 1 }],
])("after %s has lost its data", (_, servers) => {
  const WRITES = { at: 300, op: "create", path: "/a-", mode: "persistentSequential", repeat: { times: 20, every: 5 } };
  const READ = { at: 1500, op: "exists", path: "/" };
  const faults = [at(800, { kind: "loseDisk", host: "server1", down: 200 })];
  const run = (...clients) => verdictOf({ ...servers, faults, clients });

  test.each([
    [{ expect: "OK", within: 500 }, "never sent, but the step expects OK within 500 ms (steps.1, due at 1500 ms)"],
    [{ within: 500 }, "expects a reply within 500 ms"],
    [{ expect: "SESSIONEXPIRED", notWithin: 500 }, "never sent"],
    [{ expect: ["OK", "CONNECTIONLOSS"], within: 500 }, "passes"],
    [{ notWithin: 500 }, "passes"],
    [{ at: 700, expect: "OK", repeat: { times: 2, every: 900 } }, "(steps.1, due at 1600 ms)"],
  ])("a refused client's step with %j: %s", (step, verdict) => {
    expect(run({ steps: [WRITES, { ...READ, ...step }] })).toContain(verdict);
  });

  test("a library client's step that waits for a new session fails", () => {
    expect(run({ library: true, steps: [WRITES, { ...READ, at: 5000, expect: "OK" }] })).toContain("never sent");
  });

  test("the run waits for a late step of a client that is still served", () => {
    const late = (result) => run({ steps: [WRITES] }, { steps: [{ ...READ, at: 9000, expect: result }] });
    expect(late("OK")).toBe("passes");
    expect(late("CONNECTIONLOSS")).toContain("gets OK");
  });
});

describe.each([{}, { readOnly: true }, { library: true }, { library: true, retry: true }])(
  "SESSIONEXPIRED with %j",
  (client) => {
    const LOCK = { at: 300, op: "create", path: "/lock", mode: "ephemeral", expect: "OK" };
    const WORK = { at: 2600, op: "create", path: "/work", expect: "SESSIONEXPIRED" };
    const ABSENT = { at: 2900, op: "exists", path: "/work", expect: "NONODE" };
    const pause = (lasts) => at(500, { kind: "pause", host: "client1", lasts });
    const run = (steps, faults, more = {}) =>
      verdictOf({ ...more, faults, clients: [{ ...client, sessionTimeout: 1000, steps: [LOCK, ...steps] }] });

    test("holds after an expiry, for each repetition, and the request is not sent", () => {
      const steps = [{ ...WORK, within: 20, repeat: { times: 3, every: 50 } }, ABSENT];
      expect(run(steps, [pause(2000)])).toBe("passes");
      expect(run(steps, [pause(2000)], STANDALONE)).toBe("passes");
    });

    test("holds for a step that is due during the pause, and its time is checked", () => {
      expect(run([{ ...WORK, at: 600 }, ABSENT], [pause(2000)])).toBe("passes");
      expect(run([{ ...WORK, at: 600, within: 100 }], [pause(2000)])).toContain("within 100 ms");
    });

    test("in a list with OK, it lets the step run in the new session", () => {
      const steps = [
        { ...WORK, at: 2800, expect: ["OK", "SESSIONEXPIRED"] },
        { ...ABSENT, expect: "OK" },
      ];
      expect(run(steps, [pause(2000)])).toBe("passes");
    });

    test("holds after a partition", () => {
      const partition = at(500, { kind: "partition", groups: [["client1"], ["servers"]], lasts: 2000 });
      expect(run([{ ...WORK, at: 1600 }, ABSENT], [partition])).toBe("passes");
    });

    test.each([
      ["without a fault", false, [], []],
      ["after a short pause", false, [], [pause(300)]],
      ["after a step in the new session", true, [{ ...ABSENT, at: 2590 }], [pause(2000)]],
      ["after closeSession", true, [{ at: 400, op: "closeSession" }], []],
      ["after a restart", true, [], [pause(1500), at(2300, { kind: "crash", host: "client1", down: 10 })]],
    ])("fails %s", (_, isNew, before, faults) => {
      const verdict = run([...before, WORK], faults);
      expect(verdict).toContain("gets OK, but the step expects SESSIONEXPIRED");
      expect(verdict.includes("new session")).toBe(isNew);
    });
  },
);

test("a read counts as answered if the library sends it without its watch", () => {
  const read = { at: 400, op: "exists", path: "/", watch: true };
  const run = (result) =>
    verdictOf({
      clients: [
        {
          library: true,
          steps: [
            { at: 300, op: "addWatch", path: "/" },
            { ...read, expect: result },
          ],
        },
      ],
    });
  expect(run("OK")).toBe("passes");
  expect(run("NONODE")).toContain("(steps.1,");
});
