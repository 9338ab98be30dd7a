/** Timelines agree with the recorded history. Outcomes come from the log and raw replies, not from the narrator's helpers. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { Reader } from "../../../core/jute/reader.ts";
import { codeName } from "../../../core/protocol/codes.ts";
import { OpCode } from "../../../core/protocol/op-codes.ts";
import { readTxnEntry } from "../../../core/protocol/txns.ts";
import { findScenario } from "../../../scenarios/catalogue.ts";
import { formatZxid } from "../../../sim/base/names.ts";
import type { FactListener, RunOptions } from "../../../sim/index.ts";
import { drawScenario, runScenario, scenario, timelineOf } from "../../../sim/index.ts";
import { sized } from "../../support/size.ts";

test("a timeline states every write's outcome, watch event, leader and reconfig as it really happened", async () => {
  const seen = new Set<string>();
  const property = fc.property(fc.nat(), fc.boolean(), (seed, reconfigEnabled) => {
    let run!: Parameters<NonNullable<RunOptions["attach"]>>;
    const leaders: string[] = [];
    const activated = new Set<number>();
    const fact: FactListener["fact"] = (host, name, a) => {
      if (name === "established") leaders.push(`${host} leads epoch ${a}`);
      if (name === "activated") activated.add(Number(a));
    };
    const drawn = drawScenario(seed, { config: { reconfigEnabled }, only: ["crash", "partition", "pause", "cut"] });
    const { lines } = timelineOf(drawn, { full: true, listeners: [{ fact }], attach: (...all) => void (run = all) });
    const [, { calls, connections }, { payloads }] = run;
    const text = lines.map((line) => line.text).join("\n");
    expect(text.match(/server\d leads epoch \d+/g)).toEqual(leaders);
    const events = connections.flatMap(({ client, heard }) =>
      heard.flatMap((one) => (one.kind === "event" ? `${client} ${one.path}` : [])),
    );
    expect(Array.from(text.matchAll(/(\w+) receives Node\w+ (\S+)/g), (m) => `${m[1]} ${m[2]}`).toSorted()).toEqual(
      events.toSorted(),
    );

    for (const [zxid, payload] of payloads) {
      const { header, txn } = readTxnEntry(new Reader(payload))!;
      const id = formatZxid(zxid);
      if (txn.type === OpCode.reconfig && activated.has(zxid)) {
        const voters = new TextDecoder().decode(txn.data!).match(/server\d(?=:\d+:\d+:participant)/g)!;
        expect(text).toContain(
          `configuration ${id}: voters {${voters.join(", ")}}, quorum ${(voters.length >> 1) + 1}`,
        );
        seen.add("reconfig");
      }
      const call = calls.find(({ session, xid }) => session === header.clientId && xid === header.cxid);
      if (call === undefined) continue;
      const errors = (txn.type === OpCode.multi ? txn.txns : [txn]).map((one) => ("err" in one ? one.err : 0));
      const outcome = call.answered === Infinity ? undefined : codeName(errors.find((err) => err !== 0) ?? 0);
      const told = new RegExp(
        `: ([A-Z]+)[^:\\n]*, as ${id}$|receives ([A-Z]+).* for ${id}$| ${id} .*receives ([A-Z]+).* for it$`,
        "m",
      ).exec(text);
      expect(told?.slice(1).find(Boolean), `${id} in\n${text}`).toBe(outcome);
      if (outcome === undefined) seen.add("no reply");
      else if (outcome !== "OK" && txn.type === OpCode.multi) seen.add("failed multi");
    }
  });
  await fc.assert(property, { numRuns: sized(8, 60), seed: 1, endOnFailure: true });
  expect(seen).toEqual(new Set(["reconfig", "no reply", "failed multi"]));
});

test("the report of a watch violation names the kind of watch and the client's reconnect", () => {
  const steps = [
    { at: 100, op: "getChildren", path: "/", watch: true },
    { at: 200, op: "reconnect", to: "server2" },
    { at: 400, op: "create", path: "/a" },
  ] as const;
  const { violation } = runScenario(scenario({ clients: [{ steps }] }), {
    mutants: new Set(["watches-lost-on-reconnect"]),
  });
  expect(violation?.what).toMatch(/NodeChildrenChanged .*\(child watch on \/; reconnected to server2 at 2\d\d ms\)$/);
});

test("a timeline describes disk damage and its repair", () => {
  const { lines } = timelineOf(findScenario("damaged-server-waits-for-the-other-copy")!.scenario);
  expect(lines.map(({ text }) => text).join()).toMatch(/(server\d) is damaged and needs repair.*\1 is repaired/);
});
