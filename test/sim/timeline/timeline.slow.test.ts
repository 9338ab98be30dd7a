/** What people are told of a run. Instants depend on latencies and are not looked at here. */
import { expect, test } from "vitest";
import { drawScenario } from "../../../sim/explore/draw-scenario.ts";
import type { Scenario } from "../../../sim/scenario/scenario.ts";
import { scenario } from "../../../sim/scenario/scenario.ts";
import { Transcript } from "../../../sim/timeline/transcript.ts";
import { formatTimeline } from "../../../sim/timeline/timeline.ts";
import { timelineOf } from "../../../sim/replay/timeline-of.ts";
import { list, plural, seconds, sentence, wrap } from "../../../sim/base/text.ts";
import { crashAt, faultAt, partitionAt } from "../../../sim/faults/records.ts";

const ALONE: Scenario = scenario({
  name: "alone",
  about: "A leader writes alone.",
  clients: [
    {
      steps: [
        { at: 200, op: "reconnect", to: "server3" },
        { at: 420, op: "create", path: "/alone" },
      ],
    },
  ],
  faults: [
    partitionAt(400, ["server3", "client1"], ["server1", "server2"], { lasts: 1600 }),
    crashAt(2500, "server1", { power: "nothing", seed: 1, down: 100 }),
  ],
});

const PASSING = timelineOf(ALONE);
const FAILING = timelineOf(ALONE, { mutants: new Set(["diff-when-absent"]) });

test("a timeline shows the leader, the faults, a write's outcome and a server's recovery", () => {
  const { opening, lines, verdict, report } = PASSING;
  expect(opening).toEqual(["alone: 3 servers, 1 client, 2 faults.", "A leader writes alone."]);
  const texts = lines.map(({ text }) => text);
  const expected = [
    /^server3 leads epoch 1; server1 and server2 follow$/,
    /^client1's session 3\.0 is resumed, as 1:2$/,
    /^partition .* for 1600 ms$/,
    /^client1 creates \/alone at server3; server3 proposes it as 1:3; server3 has it on disk$/,
    /^server3 stops leading: a quorum no longer supports this leader$/,
    /^server3 follows server2 after TRUNC to 1:2 and \d transactions?$/,
    /^server1 loses power \(unsynced writes are lost\) and restarts after 100 ms$/,
    /^server1 restarts with last zxid 2:\d$/,
    /^all faults healed/,
    /^client1's session .* expires, as 2:\d$/,
  ];
  let from = 0;
  for (const pattern of expected) {
    const at = texts.findIndex((text, i) => i >= from && pattern.test(text));
    expect(at, `${String(pattern)} comes in its place in\n${texts.join("\n")}`).toBeGreaterThanOrEqual(from);
    from = at;
  }
  expect(report.violation).toBeUndefined();
  expect(verdict.join()).toMatch(/^All invariants held: \d+ events in 30\.\d+ s of virtual time\.$/);
});

test("the timeline of a passing run lists the invariants that its faults switched off", () => {
  const fault = { kind: "diskError", host: "server1", verb: "append", name: "/log.", error: "io", times: 1 } as const;
  const clients = [{ steps: [{ at: 400, op: "create", path: "/a" } as const] }];
  const { verdict } = timelineOf(scenario({ clients, faults: [{ when: { at: 300 }, fault }] }));
  expect(verdict).toEqual([
    expect.stringMatching(/^All invariants held/),
    "These faults relax some checks: a server may exit: server1's disk fails (io) at the next append of log.",
  ]);
});

test("a violation's timeline gives the message, the invariant and the history of the txn that it names", () => {
  const { lines, verdict } = FAILING;
  expect(verdict[0]).toMatch(/^I6 \(total order\) is violated: server3 applied 2:\d after 1:3, others after 1:2\.$/);
  expect(verdict[1]).toBe("Invariant: All servers apply the same transactions in the same order.");
  const life = verdict.find((line) => line.startsWith("1:3: "))!;
  expect(life).toMatch(/^1:3: client1 creates \/alone\. server3 proposed it at 0\.42\d s\. /);
  expect(life).toMatch(/It is now durable on server3\.$/);
  expect(lines.some(({ text, weight }) => weight === "key" && text.includes("proposes it as 1:3"))).toBe(true);
});

test("a timeline has a line for the violation, at its time", () => {
  const { lines, report } = FAILING;
  const i = lines.findIndex(({ text }) => text === "violation of I6 (total order)");
  expect(Math.floor(lines[i]!.at / 1000)).toBe(report.violation!.at);
  expect(lines[i - 1]!.at).toBeLessThanOrEqual(lines[i]!.at);
});

test("a timeline lists the faults that never triggered", () => {
  const fault = { kind: "crash", host: "server1", seed: 1, down: 100 } as const;
  const { verdict } = timelineOf(scenario({ faults: [{ when: { host: "server1", fact: "adopted", nth: 9 }, fault }] }));
  expect(verdict[1]).toBe(
    '1 fault never triggered: as server1 reports "adopted" for the 9th time, server1 is killed and restarts after 100 ms.',
  );
});

test("identical failed requests are collapsed into one line, except in a full timeline", () => {
  const creates = Array.from({ length: 8 }, (_, i) => ({ at: 200 + i, op: "create", path: "/a" }) as const);
  const reads = Array.from({ length: 9 }, (_, i) => ({ at: 400 + i, op: "getData", path: "/a" }) as const);
  const busy = scenario({ clients: [{ steps: [...creates, ...reads] }] });
  const texts = (full: boolean): string[] => timelineOf(busy, { full }).lines.map(({ text }) => text);
  expect(texts(false)).toContainEqual(expect.stringMatching(/^clients make .*9 reads$/));
  const full = texts(true);
  expect(full.filter((text) => text.startsWith("client1 creates /a: NODEEXISTS"))).toHaveLength(7);
  expect(full.filter((text) => text.startsWith("client1 reads /a: "))).toHaveLength(9);
  expect(full.join("\n")).not.toContain("clients make");
  const { lines } = timelineOf(scenario({ clients: [{ steps: creates }] }));
  expect(lines.map(({ text }) => text)).toContain("client1 creates /a: NODEEXISTS, 7 times");
});

test("a long timeline keeps its end, and shows the servers' states where it omits events", () => {
  const faults = Array.from({ length: 60 }, (_, i) =>
    faultAt(1000 + i * 20, { kind: "pause", host: "client1", lasts: 1 + i } as const),
  );
  const busy = { ...drawScenario(3), faults };
  const full = timelineOf(busy, { full: true });
  const short = timelineOf(busy);
  expect(full.lines.length).toBeGreaterThan(60);
  expect(short.lines.length).toBeLessThan(50);
  expect(
    short.lines.some(({ text }) =>
      /^\(\d+ events omitted, including 32 faults\) server\d leads epoch \d+, /.test(text),
    ),
  ).toBe(true);
  // What is only counted there is told here.
  expect(full.lines).toEqual(expect.arrayContaining(short.lines.slice(-5).filter(({ weight }) => weight === "turn")));
});

test("repeated lines of a timeline are collapsed", () => {
  const full = { when: { at: 500 }, fault: { kind: "diskFull", host: "server2", room: 0, lasts: 3000 } } as const;
  const kill = { when: { at: 600 }, fault: { kind: "crash", host: "server3", seed: 1, down: 100 } } as const;
  const { lines } = timelineOf(
    scenario({ clients: [{ steps: [{ at: 550, op: "create", path: "/a" }] }], faults: [full, kill] }),
  );
  const texts = lines.map(({ text }) => text);
  const at = texts.findIndex((text) => /^\(repeated \d+ more times\)$/.test(text));
  expect(texts.slice(at - 2, at)).toEqual([
    expect.stringMatching(/^server2 restarts with last zxid 1:\d$/),
    expect.stringMatching(/^server2 exits: .*acceptedEpoch cannot be written: ./),
  ]);
});

test("a transcript of packets can be filtered by host and by time", () => {
  const wanted = { transcript: true, packets: true, from: 400_000, until: 500_000, hosts: ["server3"] };
  const recorded = new Transcript(wanted);
  timelineOf(ALONE, { attach: (world) => recorded.attach(world) });
  const { lines } = recorded;
  expect(lines.some(({ text }) => / server3 {4}received /.test(text))).toBe(true);
  expect(lines.some(({ text }) => /client1 -> server3 {2}create \/alone$/.test(text))).toBe(true);
  for (const { at, hosts } of lines) {
    expect(at).toBeGreaterThanOrEqual(400_000);
    expect(at).toBeLessThanOrEqual(500_000);
    expect(hosts).toContain("server3");
  }
});

test("a transcript has a server's log lines after the event that wrote them, and changes no hash", () => {
  const recorded = new Transcript({ transcript: true, hosts: ["server3"] });
  const { report } = timelineOf(ALONE, { attach: (world) => recorded.attach(world) });
  const { lines } = recorded;
  const logged = lines.filter(({ text }) => /^ +[\d.]+ {2}server\d +logs (debug|info|warn|error) /.test(text));
  expect(logged.map(({ text }) => text).join("\n")).toMatch(/server3 +logs info +\w.* \w+=\S/);
  for (const line of logged) {
    const event = lines.slice(0, lines.indexOf(line)).findLast((one) => !logged.includes(one));
    expect([line.hosts, line.at]).toEqual([["server3"], event.at]);
  }
  expect(report.hash).toBe(timelineOf(ALONE).report.hash);
});

test("text helpers turn clauses into sentences and wrap lines", () => {
  expect([seconds(1_234_567), plural(1, "write"), plural(2, "write")]).toEqual(["1.234", "1 write", "2 writes"]);
  expect([list([]), list(["a"]), list(["a", "b", "c"])]).toEqual(["none", "a", "a, b and c"]);
  expect([sentence("server1 stops"), sentence("nothing passes")]).toEqual(["server1 stops.", "Nothing passes."]);
  expect(wrap("one two three four", 9)).toEqual(["one two", "three", "four"]);
  const text = formatTimeline(PASSING, 60).split("\n");
  expect(Math.max(...text.map((line) => line.length))).toBeLessThanOrEqual(60);
});
