/** Encodes the packets with which a simulated client opens a connection, in its dialect, and checks the server's answer. */
import type { Millis } from "../../core/actor.ts";
import type { SessionId } from "../../core/base/ids.ts";
import { SESSION_NONE } from "../../core/base/ids.ts";
import type { Zxid } from "../../core/base/zxid.ts";
import type { Writer } from "../../core/jute/writer.ts";
import type { ConnectRequest, ConnectResponse } from "../../core/protocol/headers.ts";
import { writeRequestHeader, Xids } from "../../core/protocol/headers.ts";
import { OpCode } from "../../core/protocol/op-codes.ts";
import { writeSetWatches2Request, writeSetWatchesRequest } from "../../core/protocol/requests.ts";
import type { Dialect } from "./dialect.ts";
import type { ClientMode, Rearmed } from "./history.ts";

const FIRST_PASSWORDS = { zeros: new Uint8Array(16), empty: new Uint8Array(0), null: null };

export interface Greeting {
  readonly session: SessionId;
  readonly password: Uint8Array;
  readonly lastZxid: number;
  readonly sessionTimeout: Millis;
  readonly readOnly: boolean;
}

export function connectRequestOf(greeting: Greeting, dialect: Dialect): ConnectRequest {
  const { session, password, lastZxid, sessionTimeout, readOnly } = greeting;
  const { protocolVersion = 0, firstPassword = "zeros", resumeTimeout = sessionTimeout } = dialect;
  const isNew = session === SESSION_NONE;
  return {
    protocolVersion,
    lastZxidSeen: lastZxid as Zxid,
    timeOut: isNew ? sessionTimeout : resumeTimeout,
    sessionId: session,
    passwd: isNew ? FIRST_PASSWORDS[firstPassword] : password,
    readOnly,
    hasReadOnly: dialect.omitsReadOnly !== true,
  };
}

/** What is wrong with the response that accepts `request`, if anything. */
export function explainAcceptance(
  request: ConnectRequest,
  response: ConnectResponse,
  [least, most]: readonly [Millis, Millis],
): string | undefined {
  const timeout = Math.min(Math.max(request.timeOut, least), most);
  if (response.timeOut !== timeout)
    return `asked for ${request.timeOut} ms and got ${response.timeOut}, not ${timeout}`;
  if (response.hasReadOnly !== request.hasReadOnly) return "got a connect response in another format than its request";
  return response.readOnly && !request.readOnly
    ? "was accepted by a read-only server without asking for one"
    : undefined;
}

/** Returns the request's type. */
export function writeSetWatches(out: Writer, watches: Rearmed, { oldSetWatches = false }: Dialect): number {
  const { seen, data, exist, child, persistent, recursive } = watches;
  const request = { relativeZxid: seen as Zxid, dataWatches: data, existWatches: exist, childWatches: child };
  const type = oldSetWatches && persistent.length + recursive.length === 0 ? OpCode.setWatches : OpCode.setWatches2;
  writeRequestHeader(out, Xids.setWatches, type);
  if (type === OpCode.setWatches) writeSetWatchesRequest(out, request);
  else
    writeSetWatches2Request(out, { ...request, persistentWatches: persistent, persistentRecursiveWatches: recursive });
  return type;
}

/** What is unusual about a handshake that a server has accepted. `usual`: the timeout of the client's new sessions. */
export function* modesOf(request: ConnectRequest, response: ConnectResponse, usual: Millis): Iterable<ClientMode> {
  if (request.protocolVersion !== 0) yield "other protocol version";
  if (!request.hasReadOnly) yield "handshake without readOnly";
  if (!request.passwd?.length) yield "handshake without a password";
  if (request.timeOut !== usual) yield "resume with another timeout";
  if (request.timeOut < response.timeOut) yield "timeout below the minimum";
  if (request.timeOut > response.timeOut) yield "timeout above the maximum";
}
