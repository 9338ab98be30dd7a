/** Formats the packets of the quorum port, one line each. */
import { Reader } from "../../core/jute/reader.ts";
import type { Zxid } from "../../core/base/zxid.ts";
import { epochOf } from "../../core/base/zxid.ts";
import { codeName } from "../../core/protocol/codes.ts";
import { OpCode, opName } from "../../core/protocol/op-codes.ts";
import {
  PacketType,
  packetName,
  readActivate,
  readIntData,
  readLearnerInfo,
  readRequestHead,
  readRevalidate,
  readRevalidateReply,
  readTextData,
  readTouches,
} from "../../core/protocol/quorum-packets.ts";
import type { Txn } from "../../core/protocol/txns.ts";
import { readTxnEntry } from "../../core/protocol/txns.ts";
import { parseState } from "../../core/session/password-state.ts";
import { formatSession, formatZxid } from "../base/names.ts";

export interface PacketLine {
  /** Undefined for a ping without session touches. */
  readonly line: string | undefined;
}

export function formatPacket(type: number, zxid: Zxid, data: Uint8Array | null): PacketLine {
  const details = detailsOf(type, zxid, data);
  const line = details === undefined ? undefined : `${packetName(type)} ${details}`.trimEnd();
  return { line };
}

function detailsOf(type: number, zxid: Zxid, data: Uint8Array | null): string | undefined {
  switch (type) {
    case PacketType.ping: {
      const touches = data === null ? [] : (readTouches(data) ?? []);
      return touches.length === 0 ? undefined : `touches ${touches.map(({ id }) => formatSession(id)).join(", ")}`;
    }
    case PacketType.followerInfo:
    case PacketType.observerInfo:
      return `accepted ${epochOf(zxid)}, id ${readLearnerInfo(data)?.serverId}`;
    case PacketType.leaderInfo:
    case PacketType.newLeader:
      return `epoch ${epochOf(zxid)}`;
    case PacketType.ackEpoch: {
      const current = readIntData(data);
      return `current ${current === -1 ? "promised before" : current}, last ${formatZxid(zxid)}`;
    }
    case PacketType.proposal:
    case PacketType.inform:
      return `${formatZxid(zxid)} ${formatTxn(data)}`;
    case PacketType.informAndActivate:
    case PacketType.commitAndActivate:
      return `${formatZxid(zxid)} leader ${readActivate(data)?.designated}`;
    case PacketType.request: {
      const { session, type: op } = readRequestHead(new Reader(data ?? new Uint8Array()));
      return `${opName(op)} of session ${formatSession(session)}`;
    }
    case PacketType.revalidate: {
      const reply = data?.length === 9 ? readRevalidateReply(data) : undefined;
      if (reply !== undefined) return `session ${formatSession(reply.session)} is ${reply.valid ? "valid" : "gone"}`;
      return `session ${formatSession(readRevalidate(data)?.id ?? 0n)}?`;
    }
    case PacketType.passwords: {
      const state = parseState(readTextData(data));
      return state === undefined ? "that cannot be read" : state.isSecret ? "secret" : "public";
    }
    case PacketType.sync:
    case PacketType.upToDate:
      return "";
    default:
      return formatZxid(zxid);
  }
}

function formatTxn(data: Uint8Array | null): string {
  const entry = data === null ? undefined : readTxnEntry(new Reader(data));
  if (entry === undefined) return "that cannot be read";
  const { header, txn } = entry;
  const what = `${opName(txn.type)}${detailsOfTxn(txn)}`;
  return header.type === OpCode.createSession || header.type === OpCode.closeSession
    ? `${what} ${formatSession(header.clientId)}`
    : what;
}

function detailsOfTxn(txn: Txn): string {
  if (txn.type === OpCode.multi) return ` of ${txn.txns.length}`;
  if (txn.type === OpCode.error) return ` ${txn.err} (${codeName(txn.err)})`;
  return "path" in txn ? ` ${txn.path}` : "";
}
