import * as fc from "fast-check";
import { expect, test } from "vitest";
import { Reader } from "../../../core/jute/reader.ts";
import { readStat, STAT_BYTES, writeStat } from "../../../core/protocol/data.ts";
import * as responses from "../../../core/protocol/responses.ts";
import * as codecs from "../../support/codecs.ts";
import { bytesOrNull, checkCodec, hex, int, rawAcl, stat, strings, testCodec, textOrNull } from "./arbitraries.ts";

const path = textOrNull;

testCodec({ path }, responses.readPathResponse, codecs.writePathResponse);
testCodec({ path, stat }, responses.readCreate2Response, codecs.writeCreate2Response);
testCodec({ data: bytesOrNull, stat }, responses.readGetDataResponse, codecs.writeGetDataResponse);
testCodec({ acl: rawAcl, stat }, responses.readGetAclResponse, codecs.writeGetAclResponse);
testCodec({ children: strings }, responses.readGetChildrenResponse, codecs.writeGetChildrenResponse);
testCodec({ children: strings, stat }, responses.readGetChildren2Response, codecs.writeGetChildren2Response);
testCodec({ totalNumber: int }, responses.readGetAllChildrenNumberResponse, codecs.writeGetAllChildrenNumberResponse);
testCodec({ ephemerals: strings }, responses.readGetEphemeralsResponse, codecs.writeGetEphemeralsResponse);
testCodec({ err: int }, responses.readErrorResponse, codecs.writeErrorResponse);
testCodec(
  {
    clientInfo: fc.option(fc.array(fc.record({ authScheme: path, user: path }), { maxLength: 4 }), { nil: null }),
  },
  responses.readWhoAmIResponse,
  responses.writeWhoAmIResponse,
);
testCodec({ token: bytesOrNull }, codecs.readSaslResponse, codecs.writeSaslResponse);

test("Stat round-trips", async () => {
  await checkCodec({ value: stat, read: readStat, write: writeStat });
});

test("a Stat's eleven fields are encoded in the order of ZooKeeper's jute definition", () => {
  const bytes = hex(`0000000000000002 0000000000000003 0000018bcfe56800 0000018bcfe56801
    00000004 00000005 00000006 0100000000000000 00000007 00000008 0000000500000009`);
  expect(bytes).toHaveLength(STAT_BYTES);
  expect(readStat(new Reader(bytes))).toEqual({
    czxid: 2,
    mzxid: 3,
    ctime: 1700000000000,
    mtime: 1700000000001,
    version: 4,
    cversion: 5,
    aversion: 6,
    ephemeralOwner: 0x0100000000000000n,
    dataLength: 7,
    numChildren: 8,
    pzxid: 5 * 2 ** 32 + 9,
  });
});
