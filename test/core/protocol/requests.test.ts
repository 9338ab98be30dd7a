import * as fc from "fast-check";
import { expect, test } from "vitest";
import { Reader } from "../../../core/jute/reader.ts";
import * as requests from "../../../core/protocol/requests.ts";
import * as codecs from "../../support/codecs.ts";
import { bytesOrNull, encode, hex, int, long, rawAcl, strings, testCodec, textOrNull, zxid } from "./arbitraries.ts";

const path = textOrNull;
const create = { path, data: bytesOrNull, acl: rawAcl, flags: int };
const watches = { relativeZxid: zxid, dataWatches: strings, existWatches: strings, childWatches: strings };

testCodec(create, requests.readCreateRequest, requests.writeCreateRequest);
testCodec({ ...create, ttl: long }, requests.readCreateTtlRequest, requests.writeCreateTtlRequest);
testCodec({ path, version: int }, requests.readDeleteRequest, requests.writeDeleteRequest);
testCodec({ path, watch: fc.boolean() }, requests.readPathWatchRequest, requests.writePathWatchRequest);
testCodec({ path, data: bytesOrNull, version: int }, requests.readSetDataRequest, requests.writeSetDataRequest);
testCodec({ path }, requests.readPathRequest, requests.writePathRequest);
testCodec({ path, acl: rawAcl, version: int }, requests.readSetAclRequest, requests.writeSetAclRequest);
testCodec({ path, version: int }, requests.readCheckVersionRequest, requests.writeCheckVersionRequest);
testCodec(
  { joiningServers: path, leavingServers: path, newMembers: path, curConfigId: zxid },
  requests.readReconfigRequest,
  requests.writeReconfigRequest,
);
testCodec({ path, type: int }, requests.readWatchTypeRequest, requests.writeWatchTypeRequest);
testCodec(watches, requests.readSetWatchesRequest, requests.writeSetWatchesRequest);
testCodec(
  { ...watches, persistentWatches: strings, persistentRecursiveWatches: strings },
  requests.readSetWatches2Request,
  requests.writeSetWatches2Request,
);
testCodec({ path, mode: int }, requests.readAddWatchRequest, requests.writeAddWatchRequest);
testCodec({ token: bytesOrNull }, codecs.readSaslRequest, codecs.writeSaslRequest);

test("a createTTL request's fields are encoded in the order of ZooKeeper's jute definition", () => {
  const bytes = encode(requests.writeCreateTtlRequest, {
    path: "/a",
    data: hex("78"),
    acl: [{ perms: 31, scheme: "world", id: "anyone" }],
    flags: requests.CreateMode.persistentWithTtl,
    ttl: 5000,
  });
  expect(bytes).toEqual(
    hex(`00000002 2f61 00000001 78 00000001 0000001f 00000005 776f726c64 00000006 616e796f6e65
         00000005 0000000000001388`),
  );
});

test("null and empty strings, buffers and vectors stay distinct", () => {
  const nulls = hex("ffffffff ffffffff ffffffff 00000000");
  expect(requests.readCreateRequest(new Reader(nulls))).toEqual({ path: null, data: null, acl: null, flags: 0 });
  const empties = hex("00000000 00000000 00000000 00000000");
  expect(requests.readCreateRequest(new Reader(empties))).toEqual({
    path: "",
    data: new Uint8Array(0),
    acl: [],
    flags: 0,
  });
});

test("trailing bytes after a request are left unread", () => {
  const r = new Reader(hex("00000002 2f61 ffffffff deadbeef"));
  expect(requests.readDeleteRequest(r)).toEqual({ path: "/a", version: -1 });
  expect([r.failed, r.remaining]).toEqual([false, 4]);
});

test("a vector count that exceeds the remaining bytes fails instead of allocating", () => {
  const r = new Reader(hex("0000000000000000 7fffffff 00000000"));
  expect(requests.readSetWatchesRequest(r).dataWatches).toEqual([]);
  expect(r.failed).toBe(true);
});
