/**
 * What a client can do wrong or oddly, and how a server must respond. A `misbehave` step names one row. No row changes
 * the tree, so the other checkers judge the ordinary requests around it as if nothing had happened.
 */
import type { Millis } from "../../core/actor.ts";
import type { SessionId } from "../../core/base/ids.ts";
import { SESSION_NONE } from "../../core/base/ids.ts";
import type { Zxid } from "../../core/base/zxid.ts";
import { ZXID_ZERO } from "../../core/base/zxid.ts";
import { encodeUtf8 } from "../../core/jute/utf8.ts";
import { Writer } from "../../core/jute/writer.ts";
import { Code } from "../../core/protocol/codes.ts";
import type { ConnectRequest } from "../../core/protocol/headers.ts";
import { writeAuthPacket, writeConnectRequest, writeRequestHeader } from "../../core/protocol/headers.ts";
import { OpCode } from "../../core/protocol/op-codes.ts";
import { writeSetWatchesRequest } from "../../core/protocol/requests.ts";
import { publicPassword } from "../../core/session/password.ts";
import { typeOf, writeBody } from "./encode.ts";
import type { MisbehaviourName, Request } from "./steps.ts";

export interface Packet {
  readonly bytes: Uint8Array;
  /** Both are absent if the server must not answer it. */
  readonly xid?: number;
  readonly err?: number;
}

export interface Circumstances {
  /** Chooses among the forms of a row. */
  readonly variant: number;
  /** The servers' `juteMaxBuffer`. */
  readonly frameMax: number;
  readonly sessionTimeout: Millis;
}

export interface Misbehaviour {
  /** Completes "the client …". */
  readonly does: string;
  /** The packets follow a handshake. The session is never closed, so it must expire. */
  readonly hasSession?: true;
  /**
   * `refusal`: the server must close the connection. `replies`: the client leaves when it has them all. `pause`: it
   * leaves after a while. `unread`: so too, and it reads nothing meanwhile. `sending`: it leaves at once.
   */
  readonly endsWith: "refusal" | "replies" | "pause" | "unread" | "sending";
  /** What a server may send without a session. Default: nothing. */
  readonly hears?: "text" | "expiry" | "session";
  /** Default 1. */
  readonly connections?: number;
  readonly packets: (circumstances: Circumstances) => readonly Packet[];
  /** The last of the packets, if they make the server close the connection of any session. */
  readonly fatal?: Misbehaviour["packets"];
}

/** The xid of a packet that ends a connection. No ordinary request has it. */
export const FATAL_XID = 0x7fff_fff0;
const MISSING = "/missing";
const UNKNOWN_SESSION = 0x7e00_0000_0000_0001n as SessionId;
const WORDS = ["cons", "dump", "wchc", "wchp", "wchs", "mntr", "stat", "dirs", "crst", "srst", "conf", "hash"];
/** Whole, most of them would change or watch the nodes that generated clients use. */
const TO_TRUNCATE: readonly Request[] = [
  { op: "create", path: "/d0/n0", data: 3 },
  { op: "getData", path: "/d0", watch: true },
  { op: "setData", path: "/d0", data: 3 },
  {
    op: "multi",
    ops: [
      { op: "setData", path: "/d0" },
      { op: "create", path: "/d0/n1" },
    ],
  },
  { op: "addWatch", path: "/d0", recursive: true },
  { op: "delete", path: "/d0/n0" },
  { op: "multiRead", paths: ["/d0", "/"] },
  { op: "setACL", path: "/d0", acl: "read" },
  { op: "getChildren2", path: "/d0", watch: true },
  { op: "reconfig", leaving: "1" },
  { op: "exists", path: "/d0/n0", watch: true },
];

/** `cut`: so many bytes are missing at the end, and the frame's length agrees with that. */
function frame(write: (w: Writer) => void, cut = 0): Uint8Array {
  const w = new Writer();
  w.int(0);
  write(w);
  w.length -= cut;
  w.patchInt(0, w.length - 4);
  return w.take();
}

function packet(xid: number, type: number, err: number, write: (w: Writer) => void, cut = 0): Packet {
  const bytes = frame((w) => {
    writeRequestHeader(w, xid, type);
    write(w);
  }, cut);
  return { bytes, xid, err };
}

function request(xid: number, one: Request, err: number, cut = 0): Packet {
  return packet(xid, typeOf(one), err, (w) => writeBody(w, one), cut);
}

export function handshake(timeOut: Millis, fields: Partial<ConnectRequest> = {}, cut = 0): Packet {
  const usual = { protocolVersion: 0, lastZxidSeen: ZXID_ZERO, sessionId: SESSION_NONE, passwd: new Uint8Array(16) };
  const all = { ...usual, timeOut, readOnly: false, hasReadOnly: true, ...fields };
  return { bytes: frame((w) => writeConnectRequest(w, all), cut) };
}

/** A frame's length, and too few bytes for it. */
function lengthOnly(length: number): Packet {
  const w = new Writer();
  w.int(length);
  w.int(FATAL_XID);
  return { bytes: w.take() };
}

/** Watches, writes in the pipeline and reads that wait behind them: the server has to give all of them back. */
function work(variant: number): Packet[] {
  const all = [
    request(1, { op: "addWatch", path: "/", recursive: true }, Code.OK),
    request(2, { op: "setData", path: MISSING, data: variant % 90 }, Code.NONODE),
    request(3, { op: "exists", path: MISSING, watch: true }, Code.NONODE),
    request(4, { op: "sync", path: "/" }, Code.OK),
    request(5, { op: "delete", path: MISSING }, Code.NONODE),
    request(6, { op: "getEphemerals", path: "/" }, Code.OK),
  ];
  return all.slice(0, variant % (all.length + 1));
}

/** A session at work, whose last packets make the server close the connection. */
function fatal(does: string, last: Misbehaviour["packets"]): Misbehaviour {
  return {
    does,
    hasSession: true,
    endsWith: "refusal",
    packets: (given) => [...work(given.variant), ...last(given)],
    fatal: last,
  };
}

function word({ variant }: Circumstances): Packet[] {
  return [{ bytes: encodeUtf8(WORDS[variant % WORDS.length]!) }];
}

export const MISBEHAVIOURS: Readonly<Record<MisbehaviourName, Misbehaviour>> = {
  crowd: { does: "opens five connections and sends nothing", endsWith: "pause", connections: 5, packets: () => [] },
  badHandshake: {
    does: "sends a malformed connect request",
    endsWith: "refusal",
    packets: ({ variant, frameMax, sessionTimeout }) => [
      variant % 3 === 0
        ? lengthOnly(variant % 2 === 0 ? -2 : frameMax + 1)
        : handshake(sessionTimeout, {}, 2 + (variant % 40)),
    ],
  },
  futureZxid: {
    does: "connects with a zxid that no server has reached",
    endsWith: "refusal",
    packets: ({ sessionTimeout }) => [handshake(sessionTimeout, { lastZxidSeen: (2 ** 52) as Zxid })],
  },
  unknownSession: {
    does: "resumes a session that never existed",
    endsWith: "refusal",
    hears: "expiry",
    packets: ({ variant, sessionTimeout }) => [
      handshake(sessionTimeout, {
        sessionId: UNKNOWN_SESSION,
        ...(variant % 3 > 0 && { passwd: publicPassword(UNKNOWN_SESSION) }),
      }),
    ],
  },
  abortedHandshake: {
    does: "asks for a session and leaves before the answer",
    endsWith: "sending",
    hears: "session",
    packets: ({ variant, sessionTimeout }) => [handshake(sessionTimeout), ...work(variant)],
  },
  word: { does: "sends a four-letter word", endsWith: "refusal", hears: "text", packets: word },
  unreadWord: { does: "sends a four-letter word and does not read", endsWith: "unread", hears: "text", packets: word },
  failedAuth: fatal("sends an auth packet with an unknown scheme", () => [
    packet(FATAL_XID, OpCode.auth, Code.AUTHFAILED, (w) => writeAuthPacket(w, { type: 0, scheme: "none", auth: null })),
  ]),
  failedSasl: fatal("fails a SASL login", () =>
    [Code.OK, Code.AUTHFAILED].map((err) => packet(FATAL_XID, OpCode.sasl, err, (w) => w.string("nonsense"))),
  ),
  unknownType: fatal("sends a request of an unknown type", () => [
    packet(FATAL_XID, 999, Code.UNIMPLEMENTED, () => {}),
  ]),
  shortHeader: fatal("sends a frame that ends inside its header", () => [{ bytes: frame((w) => w.int(FATAL_XID)) }]),
  negativeLength: fatal("sends a frame with a negative length", () => [lengthOnly(-2)]),
  oversized: fatal("begins a frame above jute.maxbuffer", ({ frameMax }) => [lengthOnly(frameMax + 1)]),
  truncatedRequests: {
    does: "sends requests whose bodies are cut short",
    hasSession: true,
    endsWith: "replies",
    packets: ({ variant }) => [
      ...work(variant),
      ...[0, 1, 2].slice(variant % 3).map((i) => {
        const one = TO_TRUNCATE[(variant + i) % TO_TRUNCATE.length]!;
        return request(10 + i, one, Code.MARSHALLINGERROR, 1 + (variant % 8));
      }),
      ...(variant % 2 === 0 ? [request(20, { op: "exists", path: MISSING }, Code.NONODE)] : []),
    ],
  },
  halfRequest: {
    does: "leaves in the middle of a request",
    hasSession: true,
    endsWith: "sending",
    packets: ({ variant }) => [...work(variant), lengthOnly(100)],
  },
  unreadReplies: {
    does: "watches every node, sends many reads and does not read",
    hasSession: true,
    endsWith: "unread",
    packets: ({ variant }) => [
      ...work(1 + (variant % 6)),
      ...Array.from({ length: 10 + (variant % 50) }, (_, i) => request(10 + i, { op: "whoAmI" }, Code.OK)),
    ],
  },
  manyWatches: {
    does: "restores a long list of watches and leaves",
    hasSession: true,
    endsWith: "pause",
    packets: ({ variant }) => {
      const paths = Array.from({ length: 12 }, (_, i) => `${MISSING}/${i}`.padEnd(130, "w"));
      const lists = { dataWatches: paths.slice(0, variant % 8), existWatches: paths, childWatches: [] };
      const write = (w: Writer): void => writeSetWatchesRequest(w, { relativeZxid: ZXID_ZERO, ...lists });
      return [packet(-8, OpCode.setWatches, Code.OK, write), ...work(variant)];
    },
  },
};

/** Whether a client can also do it in its own session. */
export function endsOwnConnection(how: MisbehaviourName): boolean {
  return MISBEHAVIOURS[how].fatal !== undefined;
}

/** A correct client, which a healthy server must serve. Its write has `size` bytes, or a few more if that is too small. */
export function visit(size: number): Misbehaviour {
  const write: Request = { op: "setData", path: MISSING, data: Math.max(0, size - 20 - MISSING.length) };
  const packets = [request(1, write, Code.NONODE), request(2, { op: "exists", path: MISSING }, Code.NONODE)];
  return {
    does: `connects and sends a write of ${size} bytes`,
    hasSession: true,
    endsWith: "replies",
    packets: () => packets,
  };
}
