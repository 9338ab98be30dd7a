/** The table of request types, against requests that were written without it. */
import { expect, test } from "vitest";
import { Reader } from "../../../core/jute/reader.ts";
import { readFirstPath } from "../../../core/pipeline/slow-log.ts";
import { codesWhere, OpCode, opName, requestType } from "../../../core/protocol/op-codes.ts";
import { OPCODE_CASES } from "../../../sim/probes/conformance/opcodes.ts";
import { jute } from "../../../sim/probes/jute.ts";

test.each(Object.entries(OPCODE_CASES))("request types: the column `body` of %s fits its request", (name, sample) => {
  const type = OpCode[name as keyof typeof OpCode];
  const body = jute(sample.body ?? []);
  if (requestType(type)!.body === "other") expect(new Reader(body).string() ?? "").not.toMatch(/^\//);
  else expect(readFirstPath(type, new Reader(body))).toMatch(/^\//);
});

test("request types: no write is retried unchecked", () => {
  const unchecked = codesWhere(({ kind, retry }) => kind === "write" && retry === "always");
  expect(Array.from(unchecked, opName)).toEqual([]);
});

test("request types: a code that ZooKeeper lacks has no row", () => {
  expect([requestType(10), opName(10)]).toEqual([undefined, "unknown 10"]);
});
