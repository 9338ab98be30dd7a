/** Scenarios of the catalogue run on real server processes, with the same outcome as in the simulator. */
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { run } from "./support/processes.ts";
import { apacheRelease, repositoryPath } from "./support/servers.ts";
import { fullTest, sample, sized } from "../support/size.ts";

const SCENARIOS = ["two-leaders", "leader-crashes-before-reply", "uncommitted-write-truncated", "diff-from-disk"];
/** On a busy machine the timing can differ, and the run then takes another path. It must still violate no invariant. */
const OTHER = "The run did not go as the scenario intends";

const at = (time, fault) => ({ when: { at: time }, fault });
const CREATED = [{ type: "NodeCreated", path: "/a" }];
const WATCH = { at: 0, op: "exists", path: "/a", watch: true };
const FAILOVER = {
  calmAt: 2400,
  clients: [
    {
      sessionTimeout: 2000,
      steps: [
        WATCH,
        { at: 2000, op: "create", path: "/a", expect: "OK", within: 2000 },
        { at: 2100, op: "setData", path: "/a", repeat: { times: 3, every: 10 } },
        { at: 2200, op: "exists", path: "/a", expect: { version: 3 } },
      ],
      expect: [{ gets: CREATED }],
    },
  ],
  faults: [
    at(800, { kind: "crash", host: "leader", down: "forever" }),
    at(2000, { kind: "lossy", from: "client1", to: "servers", percent: 10, lasts: 100 }),
  ],
  expect: [
    { at: 0, until: 700, leader: "same" },
    { at: 2300, leader: "exists" },
  ],
};
const SMALL = { voters: 1, calmAt: 200 };
const UNMET = [
  [
    {
      voters: 1,
      calmAt: 1000,
      faults: [at(50, { kind: "pause", host: "servers", lasts: 900 })],
      expect: [{ at: 850, leader: "exists" }],
    },
    /no server leads a quorum/,
  ],
  [{ ...SMALL, expect: [{ at: 100, leader: "none" }] }, /expects no leader/],
  [{ ...SMALL, clients: [{ steps: [WATCH], expect: [{ until: 100, gets: CREATED }] }] }, /gets no event/],
  [{ ...SMALL, clients: [{ steps: [{ ...WATCH, notWithin: 2000 }] }] }, /expects none within 10000 ms/],
  [
    {
      ...SMALL,
      calmAt: 2000,
      clients: [{ steps: [{ ...WATCH, at: 300, within: 30 }] }],
      faults: [at(250, { kind: "lossy", from: "client1", to: "leader", percent: 99, lasts: 100 })],
    },
    /expects one within 150 ms/,
  ],
  [
    {
      ...SMALL,
      faults: [
        at(50, { kind: "partition", groups: [["leader"], ["server1"]], lasts: 10 }),
        at(150, { kind: "pause", host: "leader", lasts: 30_000 }),
      ],
    },
    /1 fault had no effect.*1 fault ended early/,
  ],
];

async function replay(name: string, slower: number): Promise<string> {
  const command = [repositoryPath("dist/cli/main.js"), "replay", name, "--real", "--slower", `${slower}`];
  const { code, output } = await run(process.execPath, command, { timeout: 110_000 });
  expect(code, output).toBe(0);
  expect(output).toMatch(/^Replayed with real processes\.\n\n/);
  expect(output).toContain("\nAll invariants held: ");
  return output;
}

fullTest.each(sample(SCENARIOS))("replay --real runs the scenario %s, and all invariants hold", async (name) => {
  let output = await replay(name, 3);
  if (output.includes(OTHER)) output = await replay(name, 6);
  if (!output.includes("This machine was busy")) expect(output).not.toContain(OTHER);
});

fullTest("replay --real does not wait for a txn that closes a local session", async () => {
  await replay("lagging-server-refuses-newer-client", 3);
});

test.each(sized(["--apache"], ["--apache", "--real"]))(
  "replay %s resolves roles, and checks times, events, leaders, repeats and loss",
  async (flag) => {
    const [result] = await replayWritten([FAILOVER], flag);
    expect(result, result.output).toMatchObject({ status: "passed", partial: false });
    expect(result.output).toMatch(/server\d leads epoch 2/);
  },
);

for (const flag of ["--real", "--apache"]) {
  fullTest(`replay ${flag} shows the symptom of each outage in examples/outages`, { timeout: 250_000 }, async () => {
    const results = await replayFolder(repositoryPath("examples/outages"), flag, 240_000);
    expect(results).toHaveLength(3);
    for (const result of results) expect(result, result.output).toMatchObject({ status: "passed", partial: false });
  });

  fullTest(`replay ${flag} fails for each kind of unmet expectation, and for faults that do not act`, async () => {
    const results = await replayWritten(
      UNMET.map(([scenario]) => scenario),
      flag,
    );
    expect(results.map(({ status, output }) => [status, output.replace(/\s+/g, " ")])).toEqual(
      UNMET.map(([, reason]) => ["failed", expect.stringMatching(reason)]),
    );
  });
}

const EXPIRES = {
  voters: 1,
  calmAt: 2200,
  clients: [{ sessionTimeout: 600, steps: [{ at: 2100, op: "create", path: "/a", expect: "SESSIONEXPIRED" }] }],
  faults: [at(600, { kind: "pause", host: "client1", lasts: 1400 })],
};

for (const flag of ["--real", "--apache"]) {
  fullTest(`replay ${flag} meets SESSIONEXPIRED only after an expiry`, async () => {
    const results = await replayWritten([EXPIRES, { ...EXPIRES, faults: [] }], flag);
    expect(
      results.map(({ status }) => status),
      results[0].output,
    ).toEqual(["passed", "failed"]);
  });
}

fullTest("replay --apache does not blame the servers if it leaves out a fact trigger", async () => {
  const when = { host: "server1", fact: "logged", nth: 1 };
  const faults = [{ when, fault: { kind: "crash", host: "server1", down: "forever" } }];
  const [result] = await replayWritten([{ ...SMALL, faults, expect: [{ at: 100, leader: "none" }] }], "--apache");
  expect(result.violation).toBeUndefined();
  expect(result.skippedExpectation.what).toContain("expects no leader");
  expect(result.output).not.toContain("expectations were met");
});

async function replayWritten(scenarios, flag) {
  const folder = fs.mkdtempSync(path.join(os.tmpdir(), "vivarium-suite-"));
  onTestFinished(() => fs.rmSync(folder, { recursive: true }));
  scenarios.forEach((one, i) => fs.writeFileSync(path.join(folder, `${i}.json`), JSON.stringify(one)));
  return replayFolder(folder, flag, 110_000);
}

async function replayFolder(folder, flag, timeout) {
  const command = [
    repositoryPath("dist/cli/main.js"),
    "replay",
    folder,
    flag,
    "--slower",
    "5",
    "--require-faults",
    "--json",
  ];
  const { output } = await run(process.execPath, command, {
    timeout,
    env: { VIVARIUM_APACHE: apacheRelease() },
  });
  return JSON.parse(output).scenarios;
}
