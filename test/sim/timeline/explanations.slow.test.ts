/** A failure explains itself: its causes, the requests and nodes that it is about, and its planted bug. */
import { expect, test } from "vitest";
import { formatSpan } from "../../../cli/explore/progress.ts";
import { suggestMutants } from "../../../cli/options/mutants.ts";
import { replay } from "../../../cli/replay/command.ts";
import type { MutantName } from "../../../core/mutants.ts";
import { PacketType } from "../../../core/protocol/quorum-packets.ts";
import type { Peer } from "../../../core/server/peer/peer.ts";
import { findScenario } from "../../../scenarios/catalogue.ts";
import { findFailingSeed } from "../../../sim/explore/failure-file.ts";
import { formatFault } from "../../../sim/faults/table.ts";
import { expectPacket, packet } from "../../../sim/probes/conformance/peer-wire.ts";
import { ProbeConnection } from "../../../sim/probes/connection.ts";
import { expectBytes } from "../../../sim/probes/expect.ts";
import type { ProbeHost } from "../../../sim/probes/host.ts";
import { runScenario } from "../../../sim/replay/run-scenario.ts";
import { timelineOf } from "../../../sim/replay/timeline-of.ts";
import { readScenario } from "../../../sim/scenario/file.ts";
import type { Scenario } from "../../../sim/scenario/scenario.ts";
import { scenario } from "../../../sim/scenario/scenario.ts";
import { shrink } from "../../../sim/shrink/shrink.ts";
import { EventLog } from "../../../sim/timeline/event-log.ts";
import { buildTimeline, formatTimeline } from "../../../sim/timeline/timeline.ts";
import { NO_CONN } from "../../../sim/world/network/endpoint.ts";
import { countFrom } from "../../../testing/base/tree.ts";
import { recordScenario, withCauses } from "../../../viewer/record/scenario.ts";
import { withSubjects } from "../../../sim/timeline/subjects-in-text.ts";

const POWER_LOSS = findScenario("power-loss-at-current-epoch-write")!.scenario;
const planted = (name: MutantName) => new Set([name]);

test("replay: says what the planted bug is, and numbers the causes as the run page does", async () => {
  let out = "";
  const terminal = { print: (text: string) => void (out += text), complain() {} };
  await replay(POWER_LOSS.name, { mutant: ["epoch-before-log"] }, terminal);
  const flat = out.replace(/\s+/g, " ");
  expect(flat).toContain("Planted bug epoch-before-log (ZOOKEEPER-4643): A learner writes currentEpoch before");
  const printed = flat
    .split("Causes:")[1]!
    .toLowerCase()
    .split(/ \d+\. \d\.\d{3} /)
    .slice(1);
  const { items } = recordScenario(POWER_LOSS, planted("epoch-before-log")).recording;
  const labels = items.filter(({ cause }) => cause === "step").map(({ label }) => label.toLowerCase());
  expect(labels.join()).toContain("not durable");
  expect(printed).toEqual(labels.map((label) => expect.stringContaining(label)));
});

test("timeline: a DIFF tells the zxid that the learner reported, although its log has a later one", () => {
  const mutants = planted("skip-fast-forward");
  const fault = { kind: "partition", groups: [["server1"], ["server3"]], lasts: 500 } as const;
  const faults = [{ when: { host: "server2", fact: "acknowledged", nth: 4 }, fault } as const];
  const failing = findFailingSeed(scenario({ phases: [], clients: [{}, {}], faults }), mutants, 100)!;
  const text = formatTimeline(timelineOf(failing, { mutants }));
  expect(text).toContain("server1 reports last zxid 1:1 and receives a DIFF with 1:2.");
});

test.each([
  ["client1's getData /n7 at server1 returned old data", "reads /n7"],
  ["xid 8 of client1 was ordered too early", "reads /n7"],
  ["client1 never heard of its watch on /n3", "/n3 with a watch"],
  ["client1 reads /n9 and gets nothing", "reads /n9"],
])("timeline: among many requests, lists the one that a text names: %s", (what, line) => {
  const steps = Array.from(
    { length: 30 },
    (_, i) => ({ at: 100, op: "getData", path: `/n${i}`, watch: i === 3 }) as const,
  );
  const busy = scenario({ clients: [{ steps }], phases: [], calmAt: 300 });
  const log = new EventLog();
  runScenario(busy, { listeners: [log], attach: log.attach });
  const violation = withSubjects({ invariant: "a user's property", what, at: 290 }, ["client1"], log.history);
  const { lines } = buildTimeline(busy, log, { violation, end: "" }, {});
  expect(lines.filter(({ text }) => text.includes("/n")).map(({ text }) => text)).toEqual([
    expect.stringContaining(line),
  ]);
});

test("timeline: a follower that joins long after the election has a line at its own time", () => {
  const faults = [
    {
      when: { at: 0 },
      fault: { kind: "partition", groups: [["server1"], ["server2", "server3"]], lasts: 900 },
    } as const,
  ];
  const { lines } = timelineOf(scenario({ faults, phases: [], calmAt: 2500 }));
  expect(lines.find(({ text }) => text.startsWith("server1 follows"))!.at).toBeGreaterThan(900_000);
});

test("timeline: the verdict on a waived violation begins with the fault that excuses it", () => {
  const faults = [{ when: { at: 200 }, fault: { kind: "loseDisk", host: "server1", down: 100 } } as const];
  const { verdict } = timelineOf(scenario({ faults, phases: [], calmAt: 600 }));
  expect(verdict[0]).toContain("server1 loses its disk");
  expect(verdict.join()).toContain("was violated and waived");
});

test.each(["server1", "server3"])("digest: a mismatch names the node that is wrong on %s", (host) => {
  const steps = [100, 300].map((at) => ({ at, op: "create", path: at === 100 ? "/a" : "/b" }) as const);
  const { violation } = runScenario(scenario({ clients: [{ steps }], phases: [], calmAt: 500 }), {
    attach: (world) =>
      world.at(200, () => {
        const { tree } = (world.host(host).actor as Peer).database!;
        countFrom(tree, "/a", 7);
      }),
  });
  expect(violation?.what).toMatch(new RegExp(`(digest|predicted).*: on ${host}, the \\w+ of /a is `));
});

test("recovery check: a digest mismatch names the node, and the last cause is the disk operation", () => {
  const mutants = planted("close-not-replayed");
  const steps = [
    { at: 50, op: "create", path: "/e", mode: "ephemeral" },
    { at: 60, op: "closeSession" },
    { at: 70, op: "create", path: "/a" },
  ] as const;
  const given = scenario({ phases: [], clients: [{ steps }], calmAt: 150, failFast: true });
  const failing = findFailingSeed(given, mutants, 100)!;
  const { verdict, causes } = withCauses(timelineOf(failing, { mutants }), failing, mutants);
  expect(verdict[0]).toMatch(/would, after .* does not have the digest .*": (the \w+ of \/ is|\/e should not exist) /);
  expect(verdict).toContainEqual(expect.stringMatching(/^The run has no such crash: .* copy of server\d's disk/));
  expect(causes!.at(-1)!.text).toMatch(/^server\d completes the \w+ of \S+, and its disk is copied$/);
});

test.each([false, true])("digest: a mismatch at a restart names the node (standalone: %s)", (standalone) => {
  const servers = standalone ? { standalone, voters: 1 } : { phases: [] };
  const faults = [{ when: { at: 120 }, fault: { kind: "crash", host: "server1", down: 10 } } as const];
  const failingMulti = [
    { op: "create", path: "/m" },
    { op: "delete", path: "/absent" },
  ] as const;
  const steps = [
    { at: 50, op: "multi", ops: failingMulti },
    { at: 70, op: "create", path: "/a" },
  ] as const;
  const given = scenario({ ...servers, clients: [{ steps }], faults, calmAt: 200 });
  const { violation } = runScenario(given, { mutants: planted("misreplay-multi") });
  expect(violation?.what).toMatch(
    /^server1 reports .* digest .*: on server1, (the \w+ of \/ is|\/m should not exist) /,
  );
});

test("timeline: a pass says which steps were not checked against the specification", () => {
  const faults = [{ when: { at: 100 }, fault: { kind: "twin", host: "server1", id: 2, lasts: 50 } } as const];
  const verdictWith = (more: Partial<Scenario>) => timelineOf(scenario({ phases: [], calmAt: 300, ...more })).verdict;
  expect(verdictWith({}).join()).not.toContain("specification");
  expect(verdictWith({ faults })).toContain(
    "Not checked against the specification: the guards of Z1, once a server ran with another's id.",
  );
  const wipes = ["server1", "server2", "server3"].map(
    (host) => ({ when: { at: 100 }, fault: { kind: "loseDisk", host, down: 20 } }) as const,
  );
  expect(verdictWith({ faults: wipes })).toContain(
    "Not checked against the specification: the steps after a waived violation of Q2.",
  );
});

test("probes: a wrong packet is reported decoded, and other bytes from their first difference", () => {
  const peer = new ProbeConnection({ wait() {} } as unknown as ProbeHost, NO_CONN);
  peer.input.raw(packet(PacketType.trunc, 2 ** 32 + 3));
  expect(() => expectPacket(peer, packet(PacketType.diff, 2 ** 32 + 5))).toThrow("got TRUNC 1:3, expected DIFF 1:5");
  expect(() => expectBytes("a seal", Uint8Array.of(1, 2, 255), Uint8Array.of(1, 2))).toThrow(
    "a seal, from byte 2: got ff, expected the end",
  );
});

test("shrink: keeps to its limit of runs, and drops the larger scenario's description", () => {
  const runs = 5;
  const shrunk = shrink(POWER_LOSS, { mutants: planted("epoch-before-log"), runs })!;
  expect(shrunk.runs).toBeLessThanOrEqual(runs);
  expect(shrunk.scenario.about).toBe("");
});

test("scenario file: more than 10000 clients are refused", () => {
  const clients = Array.from({ length: 10_001 }, () => ({}));
  expect(() => readScenario(JSON.stringify({ clients }))).toThrow("clients: expected 10000 clients at most");
});

test("wording: a role for several servers agrees with the singular verbs of a fault", () => {
  const when = { at: 1 };
  expect(formatFault({ when, fault: { kind: "crash", host: "servers", power: "prefix", seed: 0, down: 5 } })).toBe(
    "at 1 ms, every server loses power (a prefix of the unsynced writes survives) and restarts after 5 ms",
  );
  expect(formatFault({ when, fault: { kind: "pause", host: "followers", lasts: 5 } })).toContain(
    "every follower is paused",
  );
  expect(formatFault({ when, fault: { kind: "stepWall", host: "servers", by: 5 } })).toContain("every server's wall");
});

test("wording: the time left has hours and minutes, and a mistyped planted bug gets the nearest names", () => {
  expect([45, 725, 25_856, 7190].map(formatSpan)).toEqual(["45 s", "12 min 5 s", "7 h 11 min", "2 h 0 min"]);
  expect(suggestMutants("epoch-before-logs")).toMatch(/^is it epoch-before-log\b.{0,80}$/);
  expect(suggestMutants("help")).toMatch(/^there are /);
});

test("the reply to a sequential create shows the node's name", () => {
  const given = scenario({
    clients: [{ steps: [{ at: 300, op: "create", path: "/job-", mode: "ephemeralSequential" }] }],
  });
  expect(formatTimeline(timelineOf(given))).toMatch(/client1 creates \/job- .*: OK, named job-0000000000, as 1:2/);
});
