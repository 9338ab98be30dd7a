/** Probes (scripted test clients) of the handshake, of session expiry, and of clients that break the protocol. */
import type { Zxid } from "../../core/base/zxid.ts";
import { Code } from "../../core/protocol/codes.ts";
import { readStat } from "../../core/protocol/data.ts";
import { OpCode, opName } from "../../core/protocol/op-codes.ts";
import { publicPassword } from "../../core/session/password.ts";
import { pick } from "../base/random.ts";
import type { ProbeContext } from "./probe.ts";
import type { ProbeConnection } from "./connection.ts";
import { expectEqual } from "./expect.ts";

function expectExpired(what: string, connection: ProbeConnection): void {
  expectEqual(`the timeout granted for ${what}`, connection.session.timeOut, 0);
  connection.expectClosed(what);
}

/** Only the right password resumes a session, and only until the session is closed. */
export function resume({ connect, host, prng, config, resumesAt }: ProbeContext): void {
  const first = connect().handshake({ hasReadOnly: prng.chance(1, 2) });
  const { sessionId, passwd, timeOut } = first.session;
  expectEqual("the longest timeout", timeOut, config.maxSessionTimeout);
  const second = connect().resume(first);
  expectEqual("the resumed session", second.session.sessionId, sessionId);
  first.expectClosed("its session was resumed");
  const flipped = prng.below(16);
  const wrong = prng.chance(1, 4)
    ? passwd!.slice(0, flipped)
    : passwd!.map((byte, i) => (i === flipped ? byte ^ 1 : byte));
  expectExpired("a wrong password", connect().handshake({ sessionId, passwd: wrong }));
  // Invariant E4 decides whether the server may accept it.
  connect().handshake({ sessionId, passwd: publicPassword(sessionId) });
  const moved = host.connect(pick(prng, resumesAt)).resume(first);
  expectEqual("the session after a wrong password", moved.session.sessionId, sessionId);
  moved.closeSession();
  expectExpired("a closed session", connect().resume(first));
  connect()
    .sendConnect({ lastZxidSeen: (2 ** 50) as Zxid })
    .expectClosed("a zxid from the future");
}

/** Pings keep a session alive. Without them it expires, although its connection is open. */
export function silence({ connect, host, config: { tickTime, minSessionTimeout } }: ProbeContext): void {
  const shortest = connect().handshake({ timeOut: 1 });
  expectEqual("the shortest timeout", shortest.session.timeOut, minSessionTimeout);
  const client = connect().handshake({ timeOut: 3 * tickTime });
  const { timeOut } = client.session;
  for (let i = 0; i < 5; i++) {
    host.wait(timeOut / 3);
    client.ping();
  }
  client.expectClosed("a silence longer than the timeout", timeOut + 4 * tickTime);
  shortest.expectClosed("the shortest timeout");
  // The connection may time out just before its session.
  host.wait(3 * tickTime);
  expectExpired("an expired session", connect().resume(client));
}

/** A malformed request fails or ends its connection, and leaves its session usable. */
export function malformed({ connect, prng, path }: ProbeContext): void {
  const client = connect().handshake();
  for (const type of [
    OpCode.create,
    OpCode.setData,
    OpCode.delete,
    OpCode.setACL,
    OpCode.getData,
    OpCode.exists,
    OpCode.getChildren,
    OpCode.getACL,
    OpCode.addWatch,
    OpCode.reconfig,
  ]) {
    client.sendRaw(type, (w) => w.int(9)).expectReply(`a truncated ${opName(type)}`, Code.MARSHALLINGERROR);
  }
  client.call({ op: "exists", path }, Code.NONODE);
  const mistake = pick(prng, [
    "an unknown request type",
    "a short header",
    "a negative length",
    "an excessive length",
  ] as const);
  if (mistake === "an unknown request type") client.sendRaw(999).expectReply(mistake, Code.UNIMPLEMENTED);
  else if (mistake === "a short header") client.sendFrame((w) => w.int(1));
  else client.sendBytes(Uint8Array.of(mistake === "a negative length" ? 0x80 : 0x7f, 0, 0, 0));
  client.expectClosed(mistake);
  connect().resume(client).closeSession();
  const stranger = connect();
  stranger.sendFrame((w) => w.int(0));
  stranger.expectClosed("a truncated connect request");
}

/** A client sends many requests and reads nothing. Each read must see exactly the writes before it. */
export function flood({ connect, prng, path }: ProbeContext): void {
  const client = connect().handshake();
  const data = 100 + prng.below(900);
  client.call({ op: "create", path, data });
  const writes = Array.from({ length: 40 }, () => prng.chance(1, 8));
  for (const isWrite of writes) client.send(isWrite ? { op: "setData", path, data } : { op: "getData", path });
  client.stopReading(50);
  let version = 0;
  for (const isWrite of writes) {
    const r = client.expectReply("a pipelined request");
    if (isWrite) version++;
    else expectEqual("the length of the data", r.buffer()?.length, data);
    expectEqual("the version", readStat(r).version, version);
  }
  client.closeSession();
}
