import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { finding } from "../../../sim/base/finding.ts";
import { runScenario, scenario, Simulator } from "../../../sim/index.ts";

const WRITES = scenario({ clients: [{ steps: [{ at: 300, op: "create", path: "/a" }] }], phases: [] });

test("finding: the text and the subjects come from the same mentions, nested ones too", () => {
  const request = { client: "client1", session: -1n, xid: 7 };
  const inner = finding`xid ${{ request }} on ${{ watch: "/a" }} at ${{ zxid: 2 ** 32 + 10 }}`;
  const found = finding`${{ host: "server2" }} saw ${{ server: "server1" }} lose ${inner} of ${{ session: -1n }}, ${2} times`;
  expect(found.text).toBe("server2 saw server1 lose xid 7 on /a at 1:a of 255.65535, 2 times");
  expect(JSON.parse(JSON.stringify(found.subjects))).toStrictEqual({
    server: "server1",
    hosts: ["server2", "server1", "client1"],
    zxids: [2 ** 32 + 10],
    sessions: ["0xffffffffffffffff"],
    paths: ["/a"],
    watches: ["/a"],
    requests: [{ client: "client1", session: "0xffffffffffffffff", xid: 7 }],
  });
  expect(finding`server1 lacks 1:2 and /a, ${{ zxid: 0 }}`.subjects).toStrictEqual({});
});

test("observers: a FactListener gets the same events as an observer, in numbers", () => {
  const [facts, events]: unknown[][] = [[], []];
  const codes = { looking: 0, following: 1, leading: 2, diff: 13, snap: 15 };
  runScenario(WRITES, {
    listeners: [
      { hears: ["role", "synced", "committed"], fact: (...fact) => void facts.push(fact) },
      {
        onRole: (host, role, epoch) => void events.push([host, "role", codes[role], epoch]),
        onSynced: (host, how, zxid) => void events.push([host, "synced", codes[how], zxid]),
        onCommitted: (host, zxid) => void events.push([host, "committed", zxid, 0]),
      },
    ],
  });
  expect(facts).toEqual(events);
  expect(facts).toContainEqual(["server3", "committed", 2 ** 32 + 2, 0]);
});

test("observers: a listener of an earlier release needs no method fact", () => {
  const lines: string[] = [];
  runScenario(WRITES, { listeners: [{ log: (_host, _level, message) => void lines.push(message) } as never] });
  expect(lines).toContain("leading");
});

test("observers: one without a known method is refused", () => {
  expect(() => new Simulator({ seed: 1, listeners: [{ onComitted() {} } as never] })).toThrow(/onCommitted/);
});

test("the checker of docs/internals/extending.md passes a correct run, and reports a wrong commit", async () => {
  const [, code] = /```ts[^\n]*\n(.*?)```/s.exec(readFileSync("docs/internals/extending.md", "utf8"))!;
  const directory = mkdtempSync(path.join(tmpdir(), "vivarium-checker-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const from = (_all, file) => `from ${JSON.stringify(path.resolve("sim/checkers", file))}`;
  writeFileSync(path.join(directory, "checker.ts"), code!.replace(/from "(.*)"/g, from));
  const { LeaderCommitsFirst } = await import(path.join(directory, "checker.ts"));
  const found: unknown[] = [];
  const checker = new LeaderCommitsFirst((invariant, { subjects }) => void found.push([invariant, subjects]));
  runScenario(WRITES, { listeners: [checker] });
  expect([found, checker.premises > 0]).toEqual([[], true]);
  checker.onCommitted("server1", 2 ** 32 + 99);
  expect(found).toEqual([["Q3", { server: "server1", hosts: ["server1"], zxids: [2 ** 32 + 99] }]]);
});
