/** Decodes the ZooKeeper traffic of simulated processes for the timeline, so that it works with any client library. */
import type { ConnId } from "../../core/actor.ts";
import type { Zxid } from "../../core/base/zxid.ts";
import { Reader } from "../../core/jute/reader.ts";
import { Code } from "../../core/protocol/codes.ts";
import type { MultiOp } from "../../core/protocol/multi.ts";
import { readMultiReadRequest, readMultiRequest, readMultiResponse } from "../../core/protocol/multi.ts";
import { OpCode } from "../../core/protocol/op-codes.ts";
import {
  readAddWatchRequest,
  readCreateRequest,
  readDeleteRequest,
  readPathRequest,
  readPathWatchRequest,
  readSetAclRequest,
  readSetDataRequest,
  readSetWatches2Request,
  readSetWatchesRequest,
} from "../../core/protocol/requests.ts";
import type { Call, ClientHistory, Connection, NodeValue, RestoredWatch } from "../workload/history.ts";
import type { MultiStep, Request } from "../workload/steps.ts";
import { CREATE_MODES } from "../workload/steps.ts";
import { ClientDecoder } from "../wire/client-decoder.ts";
import { serverAt } from "../wire/tap.ts";
import { NodeValues } from "./node-values.ts";

/** Notes the data of the next operation of a request; undefined if it writes none. */
type OnData = (path: string, data: Uint8Array | null | undefined) => void;

export interface TrafficListener {
  /** A process starts or restarts; its connection ids start over. */
  started(process: string): void;
  sent(process: string, conn: ConnId, to: string, bytes: Uint8Array): void;
  received(process: string, conn: ConnId, bytes: Uint8Array): void;
}

export class TrafficLog implements TrafficListener {
  /** The highest zxid that any client has seen. */
  newest: Zxid = 0 as Zxid;
  readonly #history: ClientHistory;
  readonly #decoders: Map<string, Map<ConnId, ClientDecoder>> = new Map();
  readonly #values: NodeValues = new NodeValues();
  readonly #placeOf: ((call: Call) => string | undefined) | undefined;

  /** `placeOf` is called while a request is being sent, for its {@link Call.place}. */
  constructor(history: ClientHistory, placeOf?: (call: Call) => string | undefined) {
    this.#placeOf = placeOf;
    this.#history = history;
  }

  started(process: string): void {
    this.#decoders.set(process, new Map());
  }

  sent(process: string, conn: ConnId, to: string, bytes: Uint8Array): void {
    const decoders = this.#decoders.get(process)!;
    const server = serverAt(to, "client");
    if (server !== undefined && !decoders.has(conn)) decoders.set(conn, this.#newDecoder(process, server));
    decoders.get(conn)?.sent(bytes);
  }

  received(process: string, conn: ConnId, bytes: Uint8Array): void {
    this.#decoders.get(process)?.get(conn)?.received(bytes);
  }

  #newDecoder(process: string, server: string): ClientDecoder {
    const history = this.#history;
    const outstanding = new Map<number, Call>();
    let connection: Connection | undefined;
    return new ClientDecoder({
      connectResponse({ timeOut, sessionId }) {
        if (timeOut > 0) connection = history.connected(process, sessionId, server);
      },
      // Requests that are pipelined behind the handshake are rare, and are skipped.
      request: ({ xid, type }, body) => {
        if (connection === undefined) return;
        if (type === OpCode.setWatches || type === OpCode.setWatches2) {
          // A client may split its watches over several requests.
          connection.restored = [...(connection.restored ?? []), ...readRestored(type, body)];
          return;
        }
        const written: (NodeValue | undefined)[] = [];
        const request = readRequest(type, body, (path, data) =>
          written.push(data === undefined ? undefined : this.#values.add(path, data)),
        );
        if (request === undefined) return;
        const call = history.ask(connection, xid, type, request, []);
        call.written = written;
        call.place = this.#placeOf?.(call);
        outstanding.set(xid, call);
      },
      notification: ({ type, path }, { zxid }) => {
        if (zxid > this.newest) this.newest = zxid;
        connection?.heard.push({ kind: "event", at: history.now, zxid, type, path: path ?? "" });
      },
      reply: ({ xid, zxid, err }, body) => {
        if (zxid > this.newest) this.newest = zxid;
        const call = outstanding.get(xid);
        if (call === undefined) return;
        outstanding.delete(xid);
        history.answer(call, zxid, err, body.bytes.slice(body.offset, body.end));
        if (err === Code.OK) call.read = this.#valuesIn(call);
        connection!.heard.push({ kind: "reply", at: history.now, zxid, call });
      },
    });
  }

  #valuesIn({ request, body }: Call): (NodeValue | undefined)[] {
    if (request.op === "getData") return [this.#values.add(request.path, new Reader(body).buffer())];
    if (request.op !== "multiRead") return [];
    return (readMultiResponse(new Reader(body)) ?? []).map((result, i) =>
      result.type === OpCode.getData ? this.#values.add(request.paths[i] ?? "", result.data) : undefined,
    );
  }
}

function readRequest(type: number, r: Reader, onData: OnData): Request | undefined {
  switch (type) {
    case OpCode.create:
    case OpCode.create2:
    case OpCode.createContainer:
    case OpCode.createTTL:
      return readWrite({ type, request: readCreateRequest(r) } as MultiOp, onData) as Request;
    case OpCode.delete:
      return readWrite({ type, request: readDeleteRequest(r) }, onData) as Request;
    case OpCode.setData:
      return readWrite({ type, request: readSetDataRequest(r) }, onData) as Request;
    case OpCode.setACL:
      return { op: "setACL", path: readSetAclRequest(r).path ?? "", acl: "open" };
    case OpCode.multi:
      return { op: "multi", ops: (readMultiRequest(r) ?? []).map((op) => readWrite(op, onData)) };
    case OpCode.multiRead: {
      const ops = readMultiReadRequest(r) ?? [];
      const children = ops.every((op) => op.type === OpCode.getChildren);
      return { op: "multiRead", paths: ops.map(({ request }) => request.path ?? ""), children };
    }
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

function readRestored(type: number, r: Reader): RestoredWatch[] {
  const request =
    type === OpCode.setWatches2
      ? readSetWatches2Request(r)
      : { ...readSetWatchesRequest(r), persistentWatches: [], persistentRecursiveWatches: [] };
  const lists = [
    ["data", request.dataWatches],
    ["exists", request.existWatches],
    ["child", request.childWatches],
    ["persistent", request.persistentWatches],
    ["persistent recursive", request.persistentRecursiveWatches],
  ] as const;
  return lists.flatMap(([kind, paths]) =>
    (paths ?? []).map((path) => ({ watch: { kind, path: path ?? "" }, seen: request.relativeZxid })),
  );
}

function readPath(r: Reader): { path: string; watch?: true } {
  const { path, watch } = readPathWatchRequest(r);
  return watch ? { path: path ?? "", watch } : { path: path ?? "" };
}

function readWrite(op: MultiOp, onData: OnData): MultiStep {
  const path = op.request.path ?? "";
  if (op.type === OpCode.delete || op.type === OpCode.check) {
    onData(path, undefined);
    return { op: op.type === OpCode.delete ? "delete" : "check", path, ...ofVersion(op.request.version) };
  }
  onData(path, op.type === OpCode.setData ? op.request.data : (op.request.data ?? undefined));
  if (op.type === OpCode.setData) return { op: "setData", path, ...ofVersion(op.request.version) };
  return { op: "create", path, mode: CREATE_MODES[op.request.flags] ?? "persistent" };
}

function ofVersion(version: number): { version?: number } {
  return version === -1 ? {} : { version };
}
