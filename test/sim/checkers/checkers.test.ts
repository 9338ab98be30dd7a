/** Feeds hand-written event sequences to the checkers. Each must accept a correct one and report a faulty one. */
import { expect, test } from "vitest";
import { packZxid } from "../../../core/base/zxid.ts";
import { EventScript } from "../../support/event-script.ts";
import { HistoryWriter } from "../../support/storage-history.ts";
import { SYNC_CODES } from "../../../sim/faults/fact-listener.ts";

const z = packZxid;

/** A led epoch 1, committed 1:1 and 1:2; then B leads epoch 2 with C, and commits 2:1. */
function history(): EventScript {
  return new EventScript()
    .establish("a", 1, 0, ["b", "c"])
    .broadcast("a", z(1, 1), ["b", "c"])
    .broadcast("a", z(1, 2), ["b"])
    .acknowledge("c", z(1, 2))
    .fact("c", "committed", z(1, 2))
    .fact("c", "applied", z(1, 2), z(1, 2))
    .establish("b", 2, z(1, 2), ["c"])
    .broadcast("b", z(2, 1), ["c"]);
}

test("a correct history has no violation, and exercises every checker", () => {
  const script = history().crash("a").fact("a", "recovered", z(1, 2), z(1, 2));
  script.snapshot("b", "data/version-2/snapshot.200000001", new Uint8Array(0));
  expect(script.violations).toEqual([]);
  const { all, repairs } = script.checkers;
  for (const checker of all.filter((one) => one !== repairs)) expect(checker.premises, checker.name).toBeGreaterThan(0);
});

test("reports a log that continues after a periodic snapshot, but not after one that begins a role (F7)", () => {
  const at = (zxid: string) => history().snapshot("b", `data/version-2/snapshot.${zxid}`, new Uint8Array(0));
  expect(at("200000001").broadcast("b", z(2, 2), ["c"]).violations[0]).toMatch(/^F7: b .* at 2:1, but log\.1 holds/);
  expect(at("100000002").broadcast("b", z(2, 2), ["c"]).violations).toEqual([]);
});

test("reports an epoch that is established twice, by any server (I2)", () => {
  expect(history().fact("c", "established", 2, z(2, 1)).violations[0]).toMatch(/^I2: c leads epoch 2, which b has led/);
  expect(history().fact("b", "established", 2, z(2, 1)).violations[0]).toMatch(/^I2: b leads/);
});

test("reports a proposal by a non-leader, in an unestablished epoch, or with a skipped zxid (I1, D5)", () => {
  expect(history().fact("c", "proposed", z(2, 2)).violations[0]).toMatch(/^I1: c proposed 2:2, but b leads/);
  expect(history().fact("c", "proposed", z(3, 1)).violations[0]).toMatch(
    /^I1: c proposed 3:1, but that epoch has no leader/,
  );
  expect(history().fact("b", "proposed", z(2, 3)).violations[0]).toMatch(/^D5: b proposed 2:3 after 2:1/);
});

test("reports replicas with different tree digests at the same zxid (D6)", () => {
  const script = new EventScript().establish("a", 1, 0, ["b", "c"]).broadcast("a", z(1, 1), ["b"]);
  expect(script.acknowledge("c", z(1, 1)).fact("c", "applied", z(1, 1), 5).violations[0]).toMatch(
    /^D6: after 1:1 c has/,
  );
});

test("reports a server that skips a txn or applies one twice (I3, I6)", () => {
  const script = (): EventScript =>
    new EventScript().establish("a", 1, 0, ["b", "c"]).broadcast("a", z(1, 1), ["b", "c"]);
  const hole = script().broadcast("a", z(1, 2), ["b"]).broadcast("a", z(1, 3), ["b"]);
  expect(hole.fact("c", "applied", z(1, 3), z(1, 3)).violations[0]).toMatch(
    /^I6: c applied 1:3 after 1:1, others after 1:2/,
  );
  expect(script().fact("b", "applied", z(1, 1), z(1, 1)).violations[0]).toMatch(/^I6: b applied 1:1 after 1:1/);
});

test("a tree from a fuzzy snapshot is compared with other replicas only after the txns it may contain (D6)", () => {
  const script = (): EventScript =>
    history()
      .fact("a", "synced", SYNC_CODES.snap, z(1, 2))
      .promise("a", 2)
      .did("a", "append", "data/version-2/snapshot.100000002", { bytes: new Uint8Array(9) })
      .did("a", "sync", "data/version-2/snapshot.100000002")
      .did("a", "syncDirectory", "data/version-2")
      .adopt("a", 2)
      .fact("a", "applied", z(2, 1), 99);
  expect(script().violations).toEqual([]);
  const later = script().broadcast("b", z(2, 2), ["c"]);
  expect(later.fact("a", "applied", z(2, 2), 98).violations[0]).toMatch(/^D6: after 2:2 a has/);
});

test("reports two different txns that are logged under one zxid (I4)", () => {
  const script = new EventScript().establish("a", 1, 0, ["b"]).log("a", z(1, 1), 1).log("b", z(1, 1), 1);
  expect(script.violations).toEqual([]);
  expect(script.log("a", z(1, 2), 1).log("b", z(1, 2), 2).violations[0]).toMatch(
    /^I4: b logged a different transaction under the existing zxid 1:2/,
  );
});

test("reports a leader that lacks a committed txn, whether its history is shorter or diverges (D1)", () => {
  const short = history().promise("a", 3).promise("c", 3).adopt("a", 3);
  expect(short.fact("a", "established", 3, z(1, 2)).violations[0]).toMatch(
    /^D1: a leads epoch 3 with a history up to 1:2; 2:1/,
  );
  // Only A has 1:3, and its history continues from there without the committed 2:1.
  const other = history().fact("a", "applied", z(1, 3), 3).fact("a", "applied", z(2, 4), 4);
  expect(other.fact("a", "established", 3, z(2, 4)).violations).toContainEqual(
    expect.stringMatching(/^D1: the history that a leads epoch 3 with ends in 2:4 and has no 2:1/),
  );
});

test("a deposed leader's late commit is reported unless its successor has the txn (D1)", () => {
  const script = (): EventScript => {
    const s = new EventScript().establish("a", 1, 0, ["b", "c"]).broadcast("a", z(1, 1), ["b", "c"]);
    s.fact("a", "proposed", z(1, 2));
    return s.keep("a", z(1, 2)).acknowledge("b", z(1, 2));
  };
  const applied = script().fact("b", "applied", z(1, 2), z(1, 2)).fact("c", "applied", z(1, 2), z(1, 2));
  const right = applied.establish("b", 2, z(1, 2), ["c"]);
  expect(right.fact("a", "committed", z(1, 2)).violations.filter((what) => !what.includes("when c"))).toEqual([]);
  const wrong = script().establish("c", 2, z(1, 1), ["b"]).fact("a", "committed", z(1, 2));
  expect(wrong.violations).toContainEqual(
    expect.stringMatching(/^D1: a committed 1:2, but c leads epoch 2 without it/),
  );
});

test("a leader that is established late must have the commits of earlier epochs, but not of later ones (D1)", () => {
  const script = (): EventScript => {
    const s = history().promise("a", 3).promise("c", 3).adopt("a", 3);
    return s.fact("c", "synced", SYNC_CODES.diff, z(2, 1)).adopt("c", 3).establish("b", 4, z(2, 1), ["c"]);
  };
  const newer = script().broadcast("b", z(4, 1), ["c"]);
  expect(newer.fact("a", "established", 3, z(2, 1)).violations).toEqual([]);
  expect(script().broadcast("b", z(4, 1), ["c"]).fact("a", "established", 3, z(1, 2)).violations[0]).toMatch(
    /^D1: a leads epoch 3 with a history up to 1:2; 2:1 was committed before/,
  );
});

test("reports the truncation of a committed txn (D8)", () => {
  expect(history().fact("c", "synced", SYNC_CODES.trunc, z(1, 2)).violations[0]).toMatch(
    /^D8: c truncates its log to 1:2/,
  );
  // A never had 2:1, so it may truncate its uncommitted 1:3.
  const right = history().keep("a", z(1, 3)).fact("a", "synced", SYNC_CODES.trunc, z(1, 2));
  expect(right.violations).toEqual([]);
});

test("reports a committed txn that is no longer durable on a quorum (D1)", () => {
  const script = history().did("c", "truncate", "log/version-2/log.1", { length: 16 });
  expect(script.crash("c", 16).violations[0]).toMatch(/^D1: when c exited, committed transaction 2:1 was not durable/);
});

test("reports a recovery that loses a durable txn, or finds one that was never logged (D4)", () => {
  expect(history().fact("c", "recovered", z(1, 2), z(1, 2)).violations[0]).toMatch(
    /^D4: c recovered up to 1:2; it had 2:1/,
  );
  expect(history().fact("a", "recovered", z(2, 1), z(2, 1)).violations[0]).toMatch(
    /^D4: a recovered up to 2:1; it never/,
  );
});

test("a txn is durable only after a successful fsync, whatever the server reports", () => {
  const holds = (script: EventScript): boolean => script.checkers.truth.holds("c", z(2, 2));
  const logged = (): EventScript => history().log("c", z(2, 2));
  expect(holds(logged().fact("c", "durable", z(2, 2)))).toBe(false);
  expect(holds(logged().did("c", "sync", "log/version-2/log.1"))).toBe(true);
  expect(holds(logged().did("c", "sync", "log/version-2/log.1", {}, false).sync("c"))).toBe(false);
});

test("a snapshot is durable only if it is complete and synced, also when it replaces one of the same zxid", () => {
  const file = "data/version-2/snapshot.100000002";
  const writer = new HistoryWriter();
  writer.nextEpoch();
  writer.writeMany(2);
  writer.snapshot();
  const whole = writer.files().get(file)!;
  const stored = (bytes = whole): EventScript =>
    history().snapshot("a", file, bytes).did("a", "syncDirectory", "data/version-2");
  const durable = (script: EventScript): number => script.checkers.truth.snapshotOf("a");
  expect(durable(stored().snapshot("a", file, whole))).toBe(z(1, 2));
  expect(durable(stored().snapshot("a", file, whole, false))).toBe(-1);
  expect(durable(stored(whole.subarray(0, -1)))).toBe(-1);
  // Damage excuses only the files that exist at that moment.
  const damaged = history();
  damaged.checkers.truth.noteDamage("a");
  expect(durable(damaged.snapshot("a", file, whole.subarray(0, -1)).did("a", "syncDirectory", "data/version-2"))).toBe(
    -1,
  );
});

test("reports a leader that skips a proposal, although its learners tolerate the gap (A3)", () => {
  const script = history();
  for (const observer of script.checkers.observers) observer.onRefused?.("c", "order", "any text");
  expect(script.violations).toEqual(['A3: c reports "any text"']);
});

test("reports a learner that serves before it has its leader's initial history (I9)", () => {
  const script = new EventScript().establish("a", 1, 0, ["b", "c"]).broadcast("a", z(1, 1), ["b", "c"]);
  expect(script.broadcast("a", z(1, 2), ["b"]).establish("b", 2, z(1, 2), ["c"]).violations).toContainEqual(
    expect.stringMatching(/^I9: c serves in epoch 2 with 1:1; its leader began with 1:2/),
  );
});
