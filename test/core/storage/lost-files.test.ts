import { expect, test } from "vitest";
import { assess } from "../../../core/storage/lost-files/assessment.ts";
import { FileLedger } from "../../../core/storage/lost-files/ledger.ts";

const STATES = { "-": "removed", "~": "replaced", "+": "unknown" };
const fileOf = (name) =>
  name.endsWith("lock") ? `data/${name}` : `${name.startsWith("log") ? "log" : "data"}/version-2/${name}`;

/** A sign before a name says what another process has done to that file. */
function verdictOn(listing, needs = {}) {
  const files = listing
    .split(" ")
    .map((word) => ({ file: fileOf(word.replace(/^\W/, "")), state: STATES[word[0]] ?? "intact" }));
  const all = {
    isMember: true,
    isDamaged: false,
    skipped: [],
    endsLog: () => false,
    last: 9,
    durable: 9,
    isFamiliar: () => false,
    ...needs,
  };
  const { losses, conflicts, isRoutine } = assess({ kind: "inspected", files, directories: [] }, all);
  if (isRoutine) return "routine";
  return conflicts.length > 0 ? "conflict" : losses.length > 0 ? "loss" : "harmless";
}

test.each([
  ["-snapshot.0 -log.1 snapshot.5 log.6", "harmless"],
  ["-log.1 snapshot.5 log.7", "loss"],
  ["-log.1 snapshot.5", "loss"],
  ["-log.1 snapshot.5 log.100000001", "harmless", { endsLog: (zxid) => zxid === 5 }],
  ["-log.1 newestLog.1 snapshot.5", "loss", { endsLog: (zxid) => zxid === 5 }],
  ["-log.1 newestLog.1 snapshot.5 log.6", "loss", { durable: 5 }],
  ["-log.1 newestLog.1 snapshot.5 log.6", "harmless", { durable: 6 }],
  ["-log.1 newestLog.1 snapshot.5 log.6 newestLog.6", "harmless", { durable: 5 }],
  ["snapshot.5 -log.6 log.9", "loss"],
  ["snapshot.0 log.1 -snapshot.5", "loss"],
  ["-snapshot.0 log.1 snapshot.5", "loss", { skipped: [fileOf("snapshot.5")] }],
  ["snapshot.5 log.6 -reached.5 newestLog.6", "harmless"],
  ["snapshot.5 log.6 reached.5 ~newestLog.6", "loss"],
  ["-snapshot.0 -log.1 -newestLog.1 snapshot.5 log.6 newestLog.6", "routine", { isMember: false }],
  ["-reached.1 -reached.5 snapshot.5 log.6 newestLog.6", "routine", { isMember: false }],
  ["-reached.1 snapshot.5 -log.6 newestLog.6", "loss", { isMember: false }],
  ["-reached.1 snapshot.5 log.6 -newestLog.6", "loss", { isMember: false }],
  ["snapshot.0 log.1 -newestLog.1", "loss", { isMember: false }],
  ["-reached.1 ~snapshot.5 log.6 newestLog.6", "conflict", { isMember: false }],
  ["snapshot.5 -lineage", "loss"],
  ["snapshot.5 -lineage -acceptedEpoch", "harmless", { isMember: false }],
  ["snapshot.5 ~currentEpoch", "conflict"],
  ["~snapshot.5", "conflict"],
  ["~snapshot.0 +snapshot.1.gz snapshot.5", "harmless"],
  ["+snapshot.1 -snapshot.5", "conflict"],
  ["+snapshot.1.gz -snapshot.5", "loss", { isFamiliar: () => true }],
  ["+snapshot.1 snapshot.5 log.6 -newestLog.6 -lineage", "loss"],
  ["~snapshot.1 snapshot.5 -acceptedEpoch", "loss"],
  ["snapshot.5 -acceptedEpoch +currentEpoch", "conflict"],
  ["snapshot.5 +log.6", "conflict"],
  ["+snapshot.0 +log.1 snapshot.5", "conflict"],
  ["+log.1 snapshot.5 log.6", "harmless"],
  ["snapshot.5 +newestLog.500", "conflict"],
  ["snapshot.5 +newestLog.1", "harmless"],
  ["snapshot.5 +log.6", "harmless", { isDamaged: true }],
  ["+snapshot.1.gz snapshot.5 -lock", "loss"],
  ["snapshot.5 -lock +other.lock", "conflict"],
])("%s: %s", (listing, verdict, needs = {}) => {
  expect(verdictOn(listing, needs)).toBe(verdict);
});

test("the ledger of a directory that is never purged compares the identities of a few files only", () => {
  const ledger = new FileLedger();
  for (let i = 10; i <= 10_000; i += 10)
    for (const name of [`snapshot.${i}`, `log.${i + 1}`]) ledger.set(fileOf(name), i);
  const recent = "log.9971 snapshot.9980 log.9981 snapshot.9990 log.9991 snapshot.10000 log.10001";
  expect([...ledger.recent().keys()]).toEqual(recent.split(" ").map(fileOf));
});
