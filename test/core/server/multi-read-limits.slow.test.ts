import { expect, test } from "vitest";
import type { ServerConfig } from "../../../core/config.ts";
import { Code } from "../../../core/protocol/codes.ts";
import { writeMultiReadRequest } from "../../../core/protocol/multi.ts";
import { OpCode } from "../../../core/protocol/op-codes.ts";
import { serverWithClient } from "../../support/server-bench.ts";

/** /a has `bytes` of data, and a child whose name has ten with its length prefix. The result reads /a `count` times, and gives the code. */
function reading(config: Partial<ServerConfig>, bytes = 10): (count: number, type?: 4 | 8) => number {
  const { client } = serverWithClient(config, { timeout: 60_000 });
  client.created("/a", "x".repeat(bytes));
  client.created("/a/012345");
  return (count, type = OpCode.getData) => {
    const ops = Array.from({ length: count }, () => ({ type, request: { path: "/a", watch: false } }));
    const { err, body } = client.call(OpCode.multiRead, (w) => writeMultiReadRequest(w, ops));
    expect(body.length === 0).toBe(err !== Code.OK);
    return err;
  };
}

test("multiRead.maxOps: one read more is BADARGUMENTS, and the connection stays usable", () => {
  const read = reading({ multiReadMaxOps: 3 });
  expect([read(4), read(3)]).toEqual([Code.BADARGUMENTS, Code.OK]);
});

test.each([{}, { multiReadMaxOps: 0 }])("multiRead.maxOps: there is no limit with %j", (config) => {
  expect(reading(config)(50_000)).toBe(Code.OK);
});

test.each([OpCode.getData, OpCode.getChildren])("multiRead.maxResponseBytes: the last read counts too (%i)", (type) => {
  const read = reading({ multiReadMaxResponseBytes: 30 });
  expect([read(4, type), read(3, type)]).toEqual([Code.BADARGUMENTS, Code.OK]);
});

test.each([
  [undefined, Code.MARSHALLINGERROR],
  [0, Code.OK],
  [64 * 1024 * 1024, Code.OK],
])("multiRead.maxResponseBytes: with %s, a reply of 18 MB has the code %i", (max, err) => {
  expect(reading(max === undefined ? {} : { multiReadMaxResponseBytes: max }, 1_000_000)(18)).toBe(err);
});
