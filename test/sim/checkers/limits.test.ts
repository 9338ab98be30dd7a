/** The limits of the guarantees match the checkers' exemptions, and servers behave as the limits say. */
import { readdirSync, readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { Code } from "../../../core/protocol/codes.ts";
import { Peer } from "../../../core/server/peer/peer.ts";
import { COMMON_LIMITS, GUARANTEES } from "../../../sim/base/guarantees.ts";
import { EXCEPTIONS } from "../../../sim/checkers/waivers/exceptions.ts";
import { Ensemble } from "../../../sim/ensemble/ensemble.ts";
import { readScenario, runScenario } from "../../../sim/index.ts";
import { ProbeHost } from "../../../sim/probes/host.ts";
import { projectFiles } from "../../support/project.ts";

const DIRECTORY = "test/sim/checkers/fixtures/limits";
const LIMITS = [...COMMON_LIMITS, ...GUARANTEES.flatMap(({ limits }) => limits)];
const IDS = LIMITS.map(({ id }) => id);

/** The limit that states each row of the waivers' exceptions. */
const STATED_BY = {
  "standalone-refuses": "waits-for-data",
  "accepted-loss": "rollback",
  "lost-copy": "lost-data",
  "history-gap": "lost-data",
  "lost-commits": "lost-data",
  "corrupt-message": "corrupt-messages",
  "beyond-repair": "waits-for-data",
};

test("limits: the checkers name every limit that scenarios reach, and no other", () => {
  const sources = projectFiles().filter((file) => file.startsWith("sim/"));
  const named = sources.flatMap((file) => readFileSync(file, "utf8").match(/(?<= \(limit: )[a-z-]+(?=\))/g) ?? []);
  const reached = LIMITS.filter(({ isNotGenerated }) => !isNotGenerated).map(({ id }) => id);
  expect([...new Set(named)].sort()).toEqual(reached.sort());
});

test("limits: every exception to an invariant of a guarantee is a stated limit", () => {
  const guaranteed = GUARANTEES.flatMap(({ invariants }) => invariants);
  // A probe causes its violation itself.
  const rows = EXCEPTIONS.filter(
    ({ scenario, invariants }) => scenario !== "probe" && invariants.some((id) => guaranteed.includes(id)),
  );
  expect(rows.map(({ scenario }) => scenario).filter((name) => !IDS.includes(STATED_BY[name]))).toEqual([]);
});

// The expectations in each file assert the behaviour.
test.each(readdirSync(DIRECTORY))("limits: the clients of %s observe a limit, and no invariant is violated", (file) => {
  const given = readScenario(readFileSync(`${DIRECTORY}/${file}`, "utf8"));
  expect(runScenario(given, { brief: true }).violation).toBeUndefined();
});

test("limits: a read-only server shows a write that is never committed", () => {
  const ensemble = new Ensemble({
    seed: 1,
    servers: 3,
    config: { readOnlyModeEnabled: true },
    boot: (config, seed) => new Peer(config, seed),
  });
  const probe = new ProbeHost(ensemble.world);
  ensemble.start();
  expect(ensemble.settle(10_000)).toBe(true);
  const leader = ensemble.leader()!;
  const others = ensemble.names.filter((name) => name !== leader);
  const connect = () => probe.connect(leader).handshake({ timeOut: 1000, readOnly: true });
  const writer = connect();
  ensemble.strike({ kind: "partition", groups: [[leader], others], lasts: Infinity });
  writer.send({ op: "create", path: "/a" });
  probe.wait(6000);
  const reader = connect();
  expect(reader.session.readOnly).toBe(true);
  reader.call({ op: "exists", path: "/a" }, Code.OK);
  ensemble.heal();
  expect(ensemble.settle(10_000)).toBe(true);
  connect().call({ op: "exists", path: "/a" }, Code.NONODE);
});
