/** Decodes the ZooKeeper traffic of simulated processes for the timeline, so that it works with any client library. */
import type { ConnId } from "../../core/actor.ts";
import type { Zxid } from "../../core/base/zxid.ts";
import { FrameBuffer } from "../../core/jute/frames.ts";
import { Reader } from "../../core/jute/reader.ts";
import {
  readConnectResponse,
  readReplyHeader,
  readRequestHeader,
  readWatcherEvent,
  Xids,
} from "../../core/protocol/headers.ts";
import type { MultiOp } from "../../core/protocol/multi.ts";
import { readMultiRequest } from "../../core/protocol/multi.ts";
import { OpCode } from "../../core/protocol/op-codes.ts";
import {
  readAddWatchRequest,
  readCreateRequest,
  readDeleteRequest,
  readPathRequest,
  readPathWatchRequest,
  readSetAclRequest,
  readSetDataRequest,
} from "../../core/protocol/requests.ts";
import type { Call, ClientHistory, Connection } from "../workload/history.ts";
import type { MultiStep, Request, StepData } from "../workload/steps.ts";
import { CREATE_MODES } from "../workload/steps.ts";

const BYTES_MAX = 16 * 1024 * 1024;
const SHOWN_MAX = 60;
const CLIENT_PORT = /^(.*):2181$/;

/** Receives the bytes on the connections of processes. */
export interface TrafficListener {
  /** A process starts or restarts; its connection ids start over. */
  started(process: string): void;
  sent(process: string, conn: ConnId, to: string, bytes: Uint8Array): void;
  received(process: string, conn: ConnId, bytes: Uint8Array): void;
}

/** One connection to a server. */
interface LoggedConnection {
  readonly server: string;
  readonly out: FrameBuffer;
  readonly in: FrameBuffer;
  greeted: boolean;
  connection: Connection | undefined;
  readonly asked: Map<number, Call>;
}

export class TrafficLog implements TrafficListener {
  /** The highest zxid that any client has seen. */
  newest: Zxid = 0 as Zxid;
  readonly #history: ClientHistory;
  readonly #lines: Map<string, Map<ConnId, LoggedConnection>> = new Map();

  constructor(history: ClientHistory) {
    this.#history = history;
  }

  started(process: string): void {
    this.#lines.set(process, new Map());
  }

  sent(process: string, conn: ConnId, to: string, bytes: Uint8Array): void {
    const lines = this.#lines.get(process)!;
    let line = lines.get(conn);
    if (line === undefined) {
      const server = CLIENT_PORT.exec(to)?.[1];
      if (server === undefined) return;
      const frames = (): FrameBuffer => new FrameBuffer(BYTES_MAX);
      line = { server, out: frames(), in: frames(), greeted: false, connection: undefined, asked: new Map() };
      lines.set(conn, line);
    }
    line.out.accept(bytes);
    while (line.out.next() === "frame") this.#onRequest(line, new Reader(line.out.bytes, line.out.start, line.out.end));
    line.out.keep();
  }

  received(process: string, conn: ConnId, bytes: Uint8Array): void {
    const line = this.#lines.get(process)?.get(conn);
    if (line === undefined) return;
    line.in.accept(bytes);
    while (line.in.next() === "frame") {
      this.#onReply(process, line, new Reader(line.in.bytes, line.in.start, line.in.end));
    }
    line.in.keep();
  }

  /** The first frame is the handshake. Requests pipelined behind it are rare, and are skipped. */
  #onRequest(line: LoggedConnection, r: Reader): void {
    if (!line.greeted) return void (line.greeted = true);
    const { xid, type } = readRequestHeader(r);
    const request = readRequest(type, r);
    if (request === undefined || line.connection === undefined) return;
    line.asked.set(xid, this.#history.ask(line.connection, xid, type, request, []));
  }

  #onReply(process: string, line: LoggedConnection, r: Reader): void {
    if (line.connection === undefined) {
      const { timeOut, sessionId } = readConnectResponse(r);
      if (timeOut > 0) line.connection = this.#history.connected(process, sessionId, line.server);
      return;
    }
    const { xid, zxid, err } = readReplyHeader(r);
    const { heard } = line.connection;
    if (zxid > this.newest) this.newest = zxid;
    const at = this.#history.now;
    if (xid === Xids.notification) {
      const { type, path } = readWatcherEvent(r);
      heard.push({ kind: "event", at, zxid, type, path: path ?? "" });
      return;
    }
    const call = line.asked.get(xid);
    if (call === undefined) return;
    line.asked.delete(xid);
    this.#history.answer(call, zxid, err, r.bytes.slice(r.offset, r.end));
    heard.push({ kind: "reply", at, zxid, call });
  }
}

/** Undefined for requests that timelines omit. */
function readRequest(type: number, r: Reader): Request | undefined {
  switch (type) {
    case OpCode.create:
    case OpCode.create2:
    case OpCode.createContainer:
    case OpCode.createTTL:
    case OpCode.delete:
    case OpCode.setData:
      return readWrite({ type, request: READ_WRITE[type](r) } as MultiOp) as Request;
    case OpCode.setACL:
      return { op: "setACL", path: readSetAclRequest(r).path ?? "", acl: "open" };
    case OpCode.multi:
      return { op: "multi", ops: (readMultiRequest(r) ?? []).map(readWrite) };
    case OpCode.exists:
      return { op: "exists", ...readPath(r) };
    case OpCode.getData:
      return { op: "getData", ...readPath(r) };
    case OpCode.getChildren:
      return { op: "getChildren", ...readPath(r) };
    case OpCode.getChildren2:
      return { op: "getChildren2", ...readPath(r) };
    case OpCode.sync:
      return { op: "sync", path: readPathRequest(r).path ?? "" };
    case OpCode.addWatch: {
      const { path, mode } = readAddWatchRequest(r);
      return { op: "addWatch", path: path ?? "", recursive: mode === 1 };
    }
    case OpCode.closeSession:
      return { op: "closeSession" };
    default:
      return undefined;
  }
}

const READ_WRITE = {
  [OpCode.create]: readCreateRequest,
  [OpCode.create2]: readCreateRequest,
  [OpCode.createContainer]: readCreateRequest,
  [OpCode.createTTL]: readCreateRequest,
  [OpCode.delete]: readDeleteRequest,
  [OpCode.setData]: readSetDataRequest,
};

function readPath(r: Reader): { path: string; watch?: true } {
  const { path, watch } = readPathWatchRequest(r);
  return watch ? { path: path ?? "", watch } : { path: path ?? "" };
}

function readWrite(op: MultiOp): MultiStep {
  const path = op.request.path ?? "";
  if (op.type === OpCode.delete || op.type === OpCode.check) {
    return { op: op.type === OpCode.delete ? "delete" : "check", path, ...ofVersion(op.request.version) };
  }
  const data = shown(op.request.data);
  if (op.type === OpCode.setData) return { op: "setData", path, ...data, ...ofVersion(op.request.version) };
  return { op: "create", path, ...data, mode: CREATE_MODES[op.request.flags] ?? "persistent" };
}

function ofVersion(version: number): { version?: number } {
  return version === -1 ? {} : { version };
}

/** Text, if it is short and plain. */
function shown(data: Uint8Array | null): { data?: StepData } {
  if (data === null) return {};
  const isText = data.length <= SHOWN_MAX && data.every((byte) => byte >= 0x20 && byte < 0x7f);
  return { data: isText ? String.fromCharCode(...data) : data.length };
}
