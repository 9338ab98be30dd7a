/** Tests requests that no client library sends, each with the error code that Apache's server returns. */
import { Code } from "../../../core/protocol/codes.ts";
import { EventType } from "../../../core/protocol/headers.ts";
import { OpCode, opName } from "../../../core/protocol/op-codes.ts";
import { nameOf } from "../../base/names.ts";
import { expectBytes, expectEqual } from "../expect.ts";
import type { Field } from "../jute.ts";
import { MULTI_END as END, OPEN_ACL, jute, multiPart as part, restOf, formatFields, sized } from "../jute.ts";
import type { Testbed } from "./testbed.ts";

const { OK, BADARGUMENTS, MARSHALLINGERROR, NONODE, INVALIDACL, BADVERSION, NOAUTH } = Code;
const node = (path: Field, flags = 0, acl: Field = OPEN_ACL): Field => [path, "data", acl, flags];
const withAcls = (...acls: Field[]): Field[] => acls.map((acl) => node("/b", 0, acl));
const writesTo = (...paths: string[]): Field[] => paths.map((path) => [path, null, -1]);

/** Valid requests: the type, what follows the path, and the code for a null path (null: see OWN_CASES). */
const WITH_PATH: readonly (readonly [number, Field, (number | null)?])[] = [
  [OpCode.create, ["data", OPEN_ACL, 2]],
  [OpCode.createTTL, ["data", OPEN_ACL, 6, 2n ** 40n - 1n]],
  [OpCode.setData, ["data", -1], BADARGUMENTS],
  [OpCode.setACL, [OPEN_ACL, -1], BADARGUMENTS],
  [OpCode.exists, false],
  [OpCode.getData, false],
  [OpCode.getChildren2, false],
  [OpCode.getACL, []],
  [OpCode.getAllChildrenNumber, []],
  [OpCode.getEphemerals, [], OK],
  [OpCode.sync, [], OK],
  [OpCode.addWatch, 0, null],
  [OpCode.checkWatches, 3, null],
  [OpCode.removeWatches, 3, null],
  [OpCode.delete, -1],
];

type Case = readonly [code: number, type: number, ...bodies: Field[]];

const CASES: readonly Case[] = [
  [BADARGUMENTS, OpCode.create, ...[-1, 5, 6, 7].map((flags) => node("/b", flags)), node("b"), node("/x/\0"), node("")],
  [BADARGUMENTS, OpCode.createTTL, [node("/b", 5), 0n], [node("/b", 5), 2n ** 40n], [node("/b"), 0n]],
  [INVALIDACL, OpCode.create, ...withAcls(null, 0, -2, [1, 31, null, "a"], [1, 31, "a", null])],
  [MARSHALLINGERROR, OpCode.create, ...withAcls([1, 31, "world", null], [1, 31, "ip", null], 2 ** 30), node(-2)],
  [Code.NODEEXISTS, OpCode.create, node("/")],
  [
    BADARGUMENTS,
    OpCode.delete,
    ...["a", "/\0", "/", "/zookeeper", "/zookeeper/quota", "/zookeeper/config"].map((path) => [path, -1]),
  ],
  [BADARGUMENTS, OpCode.setData, ...writesTo("", "a", "//a", "/a/../a", "/\x1f", "/\x9f", "/\ue000", "/\ufff0", "/😀")],
  [NONODE, OpCode.setData, ...writesTo("/ ", "/~", "/\xa0", "/\ud7ff", "/\uf900", "/\uffef", "/a.")],
  [NOAUTH, OpCode.setData, ["/zookeeper/config", null, -1]],
  [BADVERSION, OpCode.setACL, ["/a", OPEN_ACL, 1], ["/a", OPEN_ACL, -2]],
  [OK, OpCode.setACL, ["/a", OPEN_ACL, 0]],
  [BADARGUMENTS, OpCode.exists, ["/\0", false]],
  [OK, OpCode.exists, ["", false]],
  [MARSHALLINGERROR, OpCode.addWatch, ["/a", 2], ["/a", -1]],
  [MARSHALLINGERROR, OpCode.checkWatches, ["/a", 0], ["/a", 6]],
  [
    MARSHALLINGERROR,
    OpCode.multi,
    [],
    part(OpCode.check, "/a", 0),
    ...[
      part(OpCode.getData, "/a", false),
      part(OpCode.delete, null, 0),
      part(OpCode.create, node("/b", 5)),
      part(OpCode.create, node("/b", -1)),
      part(OpCode.create, node("/b", 0, null)),
    ].map((op) => [part(OpCode.check, "/a", -1), op, END]),
  ],
  [
    MARSHALLINGERROR,
    OpCode.multiRead,
    [],
    [part(OpCode.delete, "/a", 0), END],
    [part(OpCode.getData, null, false), END],
  ],
  [MARSHALLINGERROR, OpCode.setWatches, 0n, [0n, null, 0, 0], [0n, 0, 2, null, "/a", 0], [0n, 0, 0, null]],
  [MARSHALLINGERROR, OpCode.setWatches2, [0n, 0, 0, 0], [0n, 0, 0, 0, null, 0], [0n, 0, 0, 0, 0, null]],
  [Code.RECONFIGDISABLED, OpCode.reconfig, [null, "1", null, -1n]],
];

/** Apache's server answers these differently, or crashes: see docs/reference/compatibility.md. */
const OWN_CASES: readonly Case[] = [
  [BADARGUMENTS, OpCode.createTTL, [node("/b"), -1n]],
  [BADARGUMENTS, OpCode.deleteContainer, "/a"],
  [MARSHALLINGERROR, OpCode.setWatches, [0n, 0, 2, "/", null, 0]],
  [MARSHALLINGERROR, OpCode.addWatch, [null, 0]],
  [MARSHALLINGERROR, OpCode.checkWatches, [null, 3]],
  [MARSHALLINGERROR, OpCode.removeWatches, [null, 3]],
];

/** Bytes, and how many replacement characters they decode to. */
const UTF8: readonly (readonly [hex: string, replacements: number])[] = [
  ["7f c2 80 df bf e0 a0 80 ed 9f bf ee 80 80 ef bf bf", 0],
  ["80", 1],
  ["c1 80", 2],
  ["c2", 1],
  ["c2 c0", 2],
  ["e0 9f 80", 3],
  ["e1 80", 1],
  ["ed a0 80", 1],
  ["ed bf bf", 1],
  ["ed a0", 1],
  ["f0 8f 80 80", 4],
  ["f4 90 80 80", 4],
  ["f5 80 80 80", 4],
  ["f1 80 80", 1],
];

export function probeRequests(bed: Testbed): void {
  probeApacheRequests(bed);
  const client = bed.session();
  for (const [code, type, ...bodies] of OWN_CASES) for (const body of bodies) client.callRaw(type, body, code);
  const astral = sized(Uint8Array.of(0xf0, 0x90, 0x80, 0x80, 0xf1, 0x80, 0x80, 0x80, 0xf4, 0x8f, 0xbf, 0xbf));
  expectBytes("the echo of characters beyond U+FFFF", restOf(client.callRaw(OpCode.sync, astral)), astral);
}

/** The part that Apache's server passes too. */
export function probeApacheRequests(bed: Testbed): void {
  const client = bed.session();
  const expectBody = (type: number, body: Field, expected: Field): void => {
    const found = restOf(client.callRaw(type, body));
    expectBytes(`the reply to ${opName(type)} ${formatFields(body)}`, found, jute(expected));
  };
  expectBody(OpCode.create, node("/a", 1), "/a");
  expectBody(OpCode.getAllChildrenNumber, "/", 4);
  expectBody(OpCode.getAllChildrenNumber, "", 5);
  for (const prefix of [null, "", "  /  ", "/a"]) expectBody(OpCode.getEphemerals, prefix, [1, "/a"]);
  for (const prefix of ["a", "/ a", "a/"]) expectBody(OpCode.getEphemerals, prefix, 0);
  expectBody(OpCode.getChildren, ["/a", false], 0);
  expectBody(OpCode.multi, END, END);
  expectBody(OpCode.multi, [part(OpCode.check, "a", 0), END], [-1, false, BADARGUMENTS, BADARGUMENTS, END]);
  for (const [code, type, ...bodies] of CASES) for (const body of bodies) client.callRaw(type, body, code);
  // A sync echoes its path unchecked, which shows how the server decodes and encodes text.
  for (const [hex, replacements] of UTF8) {
    const bytes = Uint8Array.from(hex.split(" "), (byte) => Number.parseInt(byte, 16));
    const echo =
      replacements === 0 ? bytes : Array.from({ length: replacements }, () => Uint8Array.of(0xef, 0xbf, 0xbd));
    expectBody(OpCode.sync, sized(bytes, 0x41424344), sized(echo, 0x41424344));
  }
  for (const long of ["abc".repeat(800), "aéc".repeat(800)]) expectBody(OpCode.sync, long, long);
  for (const [type, rest, nullCode = MARSHALLINGERROR] of WITH_PATH) {
    if (nullCode !== null) client.callRaw(type, [null, rest], nullCode);
    client.callRaw(type, jute("/a", rest).subarray(0, -1), MARSHALLINGERROR);
    client.callRaw(type, ["/a", rest]);
  }
  // The setWatches of clients before 3.6.
  client.sendRaw(OpCode.setWatches, (w) => w.raw(jute(0n, [1, "/a"], [1, "/"], [1, "/"])));
  client.expectEvent(EventType.nodeDeleted, "/a");
  client.expectEvent(EventType.nodeCreated, "/");
  client.expectEvent(EventType.nodeChildrenChanged, "/");
  client.expectReply("setWatches");
  expectBody(OpCode.addWatch, ["/a", 1], 0);
  expectBytes("the session's password", client.session.passwd!, javaPassword(client.session.sessionId));
  expectEqual("the server id in the session id", nameOf(Number(client.session.sessionId >> 56n)), bed.server);
  for (const hasReadOnly of [true, false])
    expectEqual(
      "the length of a connect response",
      bed.connect().handshake({ hasReadOnly }).frameLengths[0],
      36 + Number(hasReadOnly),
    );
}

/** `java.util.Random.nextBytes`: Apache's members of a mixed ensemble check passwords with it. */
function javaPassword(session: bigint): Uint8Array {
  let state = session ^ 0xb3415c00n ^ 0x5deece66dn;
  return Uint8Array.from({ length: 16 }, (_, i) => {
    if (i % 4 === 0) state = BigInt.asUintN(48, state * 0x5deece66dn + 0xbn);
    return Number((state >> BigInt(16 + 8 * (i % 4))) & 0xffn);
  });
}
