import { expect, test } from "vitest";
import { packZxid as z } from "../../../core/base/zxid.ts";
import { DEFAULT_ENSEMBLE_CONFIG } from "../../../core/config.ts";
import { OpCode } from "../../../core/protocol/op-codes.ts";
import { CommitEvidence } from "../../../core/storage/commit-evidence.ts";
import { configWith } from "../../support/storage-history.ts";

const txn = (zxid, type = OpCode.setData, clientId = 1n, time = 0) => ({ zxid, type, clientId, time, cxid: 0 });
const session = [txn(z(1, 6)), txn(z(1, 7), OpCode.createSession, 2n)];

function committedAfter(headers, localSessionsEnabled = false) {
  const ensemble = { ...DEFAULT_ENSEMBLE_CONFIG, localSessionsEnabled };
  const evidence = new CommitEvidence(configWith({ ensemble }), z(1, 5));
  for (const header of headers) evidence.onLogged(header);
  return evidence.zxid;
}

test.each([
  ["txns that may all be outstanding", [txn(z(1, 6)), txn(z(1, 7))], z(1, 5)],
  ["a later epoch", [txn(z(1, 6)), txn(z(2, 1))], z(1, 6)],
  ["a request of a new session", [...session, txn(z(1, 8), OpCode.create, 2n)], z(1, 7)],
  ["the expiry of a new session", [...session, txn(z(1, 8), OpCode.closeSession, 2n)], z(1, 5)],
  ["a much later txn", [txn(z(1, 6)), txn(z(1, 7), OpCode.setData, 1n, 600_000)], z(1, 6)],
])("recovery infers the last committed zxid from a snapshot at 1:5 and %s", (_, headers, committed) => {
  expect(committedAfter(headers)).toBe(committed);
});

test("recovery does not take a local session's upgrade txn as proof that earlier txns were committed", () => {
  expect(committedAfter([...session, txn(z(1, 8), OpCode.create, 2n)], true)).toBe(z(1, 5));
});

test("recovery treats every txn that a standalone server has logged as committed", () => {
  const evidence = new CommitEvidence(configWith(), z(0, 0));
  evidence.onLogged(txn(z(0, 1)));
  expect(evidence.zxid).toBe(1);
});
