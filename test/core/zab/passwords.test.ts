/** Session passwords beside servers that take no key: Apache's, and those of earlier releases. */
import { expect, test } from "vitest";
import { encodeUtf8 } from "../../../core/jute/utf8.ts";
import { chooseState, fingerprintOf } from "../../../core/session/key-choice.ts";
import type { PasswordState } from "../../../core/session/password-state.ts";
import {
  firstState,
  formatOffer,
  formatState,
  latestState,
  parseOffer,
  parseState,
  stateAfterLoss,
  withObstacles,
} from "../../../core/session/password-state.ts";
import { withChecksum } from "../../../core/storage/disk/small-file.ts";
import { FINGERPRINT_FILE, KEY_FILE } from "../../../core/storage/member/key-file.ts";
import { chat, LeaderBench, TICK } from "./leader-bench.ts";
import { LearnerBench } from "./learner-bench.ts";
import { inDiff } from "./learner-scenes.ts";
import type { RoleBench } from "./role-bench.ts";
import { newLeader } from "./scripted-leader.ts";

const OURS = { info: { passwords: "secret" } } as const;
const CHANGE = "the session passwords change between public and secret ones";
const leading = (options = {}) => new LeaderBench(options).loadPasswords().lead();
const statusOf = (bench: RoleBench) => bench.passwords.report(3, (id) => bench.view.has(id));
const sentPasswords = (heard: string[]) => heard.filter((line) => line.startsWith("PASSWORDS")).length;

test("a leader steps down before it serves a member that takes no key, and first tells the others of it", () => {
  const bench = leading();
  const one = bench.join(1, OURS);
  expect([bench.serving, bench.passwords.state!.isSecret, sentPasswords(one.takeHeard())]).toEqual([true, true, 1]);
  const old = bench.join(2);
  expect(bench.left).toBe(CHANGE);
  expect(parseState(new TextDecoder().decode(one.lastData!))!.obstacles).toEqual(new Map([[2, "release"]]));
  expect(old.takeHeard()).toEqual(["LEADERINFO 1:0"]);
});

test("a leader sends no key to a member that takes none, and steps down once that member has this release", () => {
  const bench = leading();
  const old = bench.join(1);
  bench.join(2, OURS);
  expect([bench.left, sentPasswords(old.takeHeard())]).toEqual([undefined, 0]);
  expect(statusOf(bench)[0]).toMatch(/: server 1 runs Apache ZooKeeper or an earlier release$/);
  old.cut();
  const upgraded = bench.join(1, { ...OURS, until: "promised" });
  expect(bench.left).toBeUndefined();
  upgraded.ack(0x1_0000_0000 as never);
  expect(bench.left).toBe(CHANGE);
});

test("a server outside the configuration is an obstacle only once it is synchronized", () => {
  const bench = leading();
  bench.join(8, { until: "announced" });
  bench.join(1, OURS);
  const stray = bench.join(9, { until: "promised" });
  expect([bench.left, bench.passwords.state!.isSecret]).toEqual([undefined, true]);
  stray.ack(0x1_0000_0000 as never);
  expect(bench.left).toBe(CHANGE);
});

test("a server outside the configuration keeps the passwords public until initLimit after it has gone", () => {
  const bench = new LeaderBench().loadPasswords();
  bench.passwords.state = withObstacles(firstState("ab".repeat(32), []), [[9, "release"]]);
  bench.lead();
  const removed = bench.join(9, { until: "announced" });
  const one = bench.join(1, OURS);
  chat(bench, 5, one);
  removed.cut();
  chat(bench, 9, one);
  expect([bench.left, bench.passwords.state!.isSecret]).toEqual([undefined, false]);
  expect(statusOf(bench)).toEqual([expect.stringMatching(/^Warning: .*: server 9 runs Apache/)]);
  chat(bench, 2, one);
  bench.pass(TICK);
  expect(bench.left).toBe(CHANGE);
});

test("a learner stores public passwords before the epoch of a leader that has no key", () => {
  const bench = inDiff(new LearnerBench().loadPasswords(), 1);
  bench.trace.length = 0;
  bench.say(newLeader(1));
  bench.run();
  const at = (text: string) => bench.trace.findIndex((line) => line.includes(text));
  expect(at("rename data/sessionKey.tmp")).toBeGreaterThan(-1);
  expect(at("currentEpoch")).toBeGreaterThan(bench.trace.lastIndexOf("syncDirectory data"));
  expect(statusOf(bench)[0]).toMatch(/session: server 3 runs Apache [^,]*$/);
});

test("a learner that had secret passwords does not call a downgrade safe under a leader that has no key", () => {
  const bench = new LearnerBench().loadPasswords();
  bench.passwords.state = stateAfterLoss("ab".repeat(32));
  inDiff(bench, 1).say(newLeader(1));
  expect(statusOf(bench)).toEqual([expect.stringMatching(/^Warning: .*: server 3 runs Apache/)]);
});

test("a leader continues the latest state of its own epoch, or any state if it has none", () => {
  const state = (key: string, version: number): PasswordState => ({ ...firstState(key.repeat(64), []), version });
  const [own, later, unused] = [state("a", 1), state("b", 2), state("a", 3)];
  const offers = [
    { state: unused, currentEpoch: 4 },
    { state: later, currentEpoch: 5 },
  ];
  expect(latestState(own, 5, offers)).toBe(later);
  expect(latestState(own, 0, [{ state: later, currentEpoch: 0 }])).toBe(own);
  expect(latestState(own, 6, offers)).toBe(own);
  expect(latestState(undefined, 6, offers)).toBe(later);
  expect(latestState(undefined, 6, [])).toBeUndefined();
});

test("a leader prefers a key that matches a fingerprint, and then the commonest one of its epoch", () => {
  const [a, b] = [stateAfterLoss("a".repeat(64)), { ...stateAfterLoss("b".repeat(64)), version: 9 }];
  const offer = (state: PasswordState, currentEpoch: number, isConfirmed = false) => ({
    state,
    currentEpoch,
    isConfirmed,
  });
  const sure = (state: PasswordState) => ({ state, isInDoubt: false });
  const ofA = fingerprintOf(a.key);
  expect(chooseState(a, ofA, 5, [offer(b, 5), offer(b, 5)])).toEqual(sure(a));
  expect(chooseState(undefined, ofA, 5, [offer(b, 5), offer(a, 4)])).toEqual(sure(a));
  expect(chooseState(b, undefined, 5, [offer(b, 5), offer(a, 5, true)])).toEqual(sure(a));
  expect(chooseState(b, undefined, 5, [offer(a, 5), offer(a, 5)])).toEqual(sure(a));
  // A release without fingerprints may have replaced the key since epoch 4.
  expect(chooseState(b, undefined, 5, [offer(a, 4, true), offer(a, 4, true)])).toEqual({ state: b, isInDoubt: true });
  expect(chooseState(b, ofA, 5, [])).toEqual({ state: b, isInDoubt: true });
  expect(chooseState(b, ofA, 5, [offer(b, 5)])).toEqual(sure(b));
  // A standalone server grows into an ensemble, and a quorum of members that followed Apache's leader elects one.
  expect(chooseState(a, undefined, 0, [offer(b, 0, true), offer(b, 0, true)])).toEqual(sure(a));
  expect(chooseState(firstState(a.key, []), undefined, 5, [offer(firstState(b.key, []), 5)]).isInDoubt).toBe(false);
});

test("a confirmed offer is a state to an earlier release", () => {
  const state = firstState("ab".repeat(32), [3]);
  expect(parseState(formatOffer(state, true))).toEqual(state);
  expect(parseOffer(formatOffer(state, true), 4)).toEqual({ state, currentEpoch: 4, isConfirmed: true });
  expect(parseOffer(formatState(state), 4)!.isConfirmed).toBe(false);
});

test("a learner neither offers a foreign key, nor keeps it under a leader that has no key", () => {
  const bench = new LearnerBench();
  const foreign = stateAfterLoss("f0".repeat(32));
  bench.write(KEY_FILE, encodeUtf8(formatState(foreign)));
  bench.write(FINGERPRINT_FILE, encodeUtf8(withChecksum(`sha256 ${fingerprintOf("ab".repeat(32))}\n`)));
  bench.loadPasswords();
  expect([bench.passwords.state, bench.passwords.offer]).toEqual([foreign, ""]);
  inDiff(bench, 1).say(newLeader(1));
  expect(bench.passwords.state!.key).not.toBe(foreign.key);
});

test("the state's text has a fixed format, and no changed or missing character goes unnoticed", () => {
  const state = { ...firstState("ab".repeat(32), [12, 3]), version: 2 ** 32 };
  const text = formatState(state);
  expect(text.replace(state.key, "KEY")).toMatchInlineSnapshot(`
    "key KEY
    passwords public settled
    version 4294967296
    server 3 unheard
    server 12 unheard
    checksum 61a2105f
    "
  `);
  expect(parseState(text)).toEqual(state);
  for (let i = 0; i < text.length; i++) {
    expect(parseState(text.slice(0, i))).toBeUndefined();
    expect(parseState(text.slice(0, i) + (text[i] === "1" ? "2" : "1") + text.slice(i + 1))).toBeUndefined();
  }
});
