/** A bare client for tests that care about bytes and counts: one connection, requests in order, no retries. */
import { Reader } from "../../../core/jute/reader.ts";
import { readAclVector, readStat, readStringVector, type Stat } from "../../../core/protocol/data.ts";
import type { SessionId } from "../../../core/base/ids.ts";
import { readConnectResponse, readWatcherEvent, Xids } from "../../../core/protocol/headers.ts";
import { connectFrame } from "../../support/raw-client.ts";
import { encodeRequest, type Op } from "../../campaigns/differential/ops.ts";
import { frame, Wire } from "../../campaigns/differential/wire.ts";

const TIMEOUT = 20_000;
const LONGEST_PING_INTERVAL = 2000;
/** Three requests each: well below globalOutstandingLimit. */
const NODES_AT_ONCE = 100;
const PING = frame(encodeRequest({ type: 11 }, Xids.ping, 0));

export interface Answer {
  readonly zxid: number;
  readonly err: number;
  readonly body: Reader;
}

export interface Session {
  readonly id: bigint;
  readonly password: Buffer;
  /** A server that has not reached this zxid must refuse the connection. */
  readonly lastZxidSeen?: number;
}

export interface RawOptions {
  /** In ms. Default: a third of the session timeout, and 2 s at most. */
  readonly pingInterval?: number;
  /** Gets the path of each watch event. */
  readonly onEvent?: ((path: string) => void) | undefined;
}

export class RawClient {
  readonly session: Session;
  readonly timeout: number;
  readonly #wire: Wire;
  readonly #waiting: ((answer: Answer | undefined) => void)[] = [];
  readonly #pings: NodeJS.Timeout;
  #xid = 0;

  private constructor(wire: Wire, session: Session, timeout: number, options: RawOptions) {
    const { pingInterval = Math.min(timeout / 3, LONGEST_PING_INTERVAL), onEvent } = options;
    this.#wire = wire;
    this.session = session;
    this.timeout = timeout;
    this.#pings = setInterval(() => wire.send(PING), pingInterval);
    void this.#receive(onEvent);
  }

  /** Opens a new session, or resumes one. Fails if the server refuses. */
  static async connect(port: number, timeout = 30_000, resume?: Session, options: RawOptions = {}): Promise<RawClient> {
    const wire = await Wire.connect(port);
    const { id = 0n, password = new Uint8Array(16), lastZxidSeen = 0 } = resume ?? {};
    wire.send(connectFrame({ sessionId: id as SessionId, passwd: password, lastZxidSeen, timeout }));
    const answer = await wire.next(TIMEOUT);
    if (typeof answer === "string") throw new Error(`connecting to port ${port}: ${answer}`);
    const { sessionId, passwd, timeOut } = readConnectResponse(new Reader(answer))!;
    if (sessionId === 0n) {
      wire.drop();
      throw new Error("the session has expired");
    }
    return new RawClient(wire, { id: sessionId, password: Buffer.from(passwd!) }, timeOut, options);
  }

  get closed(): boolean {
    return this.#wire.closed;
  }

  /**
   * Resolves with the reply, or undefined if the connection ended first. `op` must not be a ping: the client sends
   * those itself.
   */
  send(op: Op): Promise<Answer | undefined> {
    const xid = ++this.#xid;
    const answer = new Promise<Answer | undefined>((resolve) => {
      if (this.#wire.closed) resolve(undefined);
      else this.#waiting.push(resolve);
    });
    this.#wire.send(frame(encodeRequest(op, xid, 0)));
    return answer;
  }

  /** The answer of a request that must succeed. */
  async ask(op: Op): Promise<Answer> {
    const answer = await this.send(op);
    if (answer === undefined) throw new Error(`connection lost: ${JSON.stringify(op)}`);
    if (answer.err !== 0) throw new Error(`error ${answer.err}: ${JSON.stringify(op)}`);
    return answer;
  }

  async authenticate(scheme: string, auth: string): Promise<void> {
    await this.ask({ type: 100, scheme, auth });
  }

  async closeSession(): Promise<void> {
    await this.ask({ type: -11 });
    this.drop();
  }

  /** Closes the connection without closing the session. */
  drop(): void {
    clearInterval(this.#pings);
    this.#wire.drop();
  }

  async #receive(onEvent: RawOptions["onEvent"]): Promise<void> {
    for (;;) {
      const bytes = await this.#wire.next(TIMEOUT);
      if (bytes === "silent") continue;
      if (bytes === "closed") break;
      const r = new Reader(bytes);
      const xid = r.int();
      if (xid === Xids.ping) continue;
      const answer = { zxid: r.long(), err: r.int(), body: r };
      if (xid === Xids.notification) onEvent?.(readWatcherEvent(r).path!);
      else this.#waiting.shift()?.(answer);
    }
    clearInterval(this.#pings);
    for (const resolve of this.#waiting.splice(0)) resolve(undefined);
  }
}

/** Every node with everything a client can see of it, times and session ids included. The client must be super. */
export async function dumpTree(client: RawClient): Promise<Map<string, string>> {
  const nodes = new Map<string, string>();
  const open = ["/"];
  while (open.length > 0) {
    const batch = await Promise.all(open.splice(-NODES_AT_ONCE).map((path) => readNode(client, path)));
    for (const { path, names, line } of batch) {
      nodes.set(path, line);
      for (const name of names) open.push(path === "/" ? `/${name}` : `${path}/${name}`);
    }
  }
  return nodes;
}

async function readNode(client: RawClient, path: string) {
  const [data, acl, children] = await Promise.all([
    client.ask({ type: 4, path, watch: false }),
    client.ask({ type: 6, path }),
    client.ask({ type: 8, path, watch: false }),
  ]);
  const bytes = data.body.buffer();
  const names = (readStringVector(children.body) ?? []).map(String).toSorted((a, b) => (a < b ? -1 : 1));
  const text = bytes === null ? "null" : Buffer.from(bytes).toString("latin1");
  const line = [
    statText(readStat(data.body)),
    readAclVector(acl.body)!
      .map(({ perms, scheme, id }) => `${perms} ${scheme} ${id}`)
      .join(", "),
    `[${names.join(" ")}]`,
    text.length > 200 ? `${text.length} bytes ${text.slice(0, 20)}` : JSON.stringify(text),
  ].join(" | ");
  return { path, names, line };
}

function statText(stat: Stat): string {
  return Object.entries(stat)
    .map(([name, value]) => `${name} ${value}`)
    .join(" ");
}
