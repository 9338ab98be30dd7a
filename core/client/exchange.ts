/**
 * The requests and replies of one session: it sends calls, settles each with its reply, and keeps watches and credentials
 * set. client.ts has the connection that they travel on.
 */
import type { ConnId, Context, Millis } from "../actor.ts";
import type { Xid } from "../base/ids.ts";
import { ZXID_ZERO } from "../base/zxid.ts";
import type { Zxid } from "../base/zxid.ts";
import { Reader } from "../jute/reader.ts";
import type { Writer } from "../jute/writer.ts";
import { Code } from "../protocol/codes.ts";
import { readWatcherEvent, Xids } from "../protocol/headers.ts";
import { OpCode } from "../protocol/op-codes.ts";
import { Calls, IGNORED } from "./calls.ts";
import type { Call, Completion, Queueing } from "./calls.ts";
import type { ClientConfig } from "./config.ts";
import { CredentialStore } from "./credentials.ts";
import { badArguments, ZooKeeperError } from "./errors.ts";
import type { ClientState, WatchEvent, WatchListener } from "./events.ts";
import type { HostList } from "./host-list.ts";
import { removeWatches, setWatches } from "./operations.ts";
import type { Operation, Reply } from "./operations.ts";
import { LENGTH_BYTES, numberPacket, PacketWriter } from "./packets.ts";
import { Chroot } from "./paths.ts";
import { isRepeatableWrite } from "./lost-writes.ts";
import { Renewals } from "./renewals.ts";
import type { SessionTimes } from "./session-times.ts";
import type { SetWatchesBatch } from "./watches.ts";
import { Watching } from "./watching.ts";
import type { WatchServer } from "./watching.ts";
import type { InContext } from "./host.ts";
import type { Audit } from "../verify.ts";
import { isFinal } from "./events.ts";
import { released } from "../released.ts";

const WATCH_REFUSED = "the watch was not set; this client may have reached the server's maxWatchesPerConnection";

interface Session {
  readonly hosts: HostList;
  readonly times: SessionTimes;
  /** The connection, once its handshake is over. */
  connected(): ConnId | undefined;
  onReply(zxid: Zxid, isTxn: boolean): void;
  /** The connection cannot be used any longer. */
  lose(cx: Context, why: string): void;
  /** A server has answered closeSession, or has refused the credentials. */
  onClosed(cx: Context): void;
  onRefused(cx: Context): void;
  readonly watchFired: (listener: WatchListener, event: WatchEvent, context?: InContext) => void;
}

export class Exchange {
  readonly calls: Calls = new Calls();
  readonly watching: Watching;
  readonly credentials: CredentialStore;
  /** Stands at the packet that has just arrived. */
  readonly reader: Reader = new Reader(new Uint8Array(0));
  readonly packets: PacketWriter = new PacketWriter();
  readonly #config: ClientConfig;
  readonly #session: Session;
  readonly #times: SessionTimes;
  readonly #root: Chroot;
  readonly #renewals: Renewals = new Renewals();
  readonly #reply: { -readonly [K in keyof Reply]: Reply[K] };
  /** The highest zxid in a reply to the application. */
  #lastZxid: Zxid;
  /** The highest zxid in a watch event or a reply to setWatches. */
  #eventZxid: Zxid = ZXID_ZERO;

  constructor(config: ClientConfig, session: Session) {
    this.#config = config;
    this.#session = session;
    this.#times = session.times;
    this.#root = new Chroot(config.chroot);
    this.watching = new Watching(this.#root, session.watchFired, config.watchBatchCharacters);
    this.credentials = new CredentialStore(config.credentials);
    this.#reply = { reader: this.reader, root: this.#root, owned: false };
    this.#lastZxid = config.lastZxidSeen;
  }

  forgetZxid(): void {
    this.#lastZxid = 0 as Zxid;
  }

  get lastZxidSeen(): Zxid {
    return newer(this.#eventZxid, this.#lastZxid);
  }

  /** Sends credentials first, since watches and requests need them. Watches precede requests, so no event is late. */
  resume(cx: Context, conn: ConnId): void {
    for (const credentials of this.credentials.startOver())
      this.transmit(cx, conn, this.packets.credentials(credentials));
    const relativeZxid = this.#lastZxid;
    this.#renewals.reset();
    for (const batch of this.watching.batches()) {
      this.send(cx, setWatches(relativeZxid, batch), IGNORED, "ahead", Xids.setWatches);
    }
    this.sendWaiting(cx, conn);
  }

  sendWaiting(cx: Context, conn: ConnId): void {
    for (let call = this.calls.takeUnsent(); call !== undefined; call = this.calls.takeUnsent()) {
      this.#sendPostponed(cx, conn, call);
    }
  }

  send(
    cx: Context,
    operation: Operation<unknown>,
    completion: Completion<unknown>,
    queueing: Queueing,
    xid?: Xid,
  ): void {
    const covered = this.watching.covers(operation);
    const packet = this.packets.request(operation, this.#root, covered);
    const length = packet.length - LENGTH_BYTES;
    if (length > this.#config.requestBytesMax && xid !== Xids.setWatches) {
      const limit = `${this.#config.requestBytesMax} (requestBytesMax of clients, jute.maxbuffer of servers)`;
      return completion.reject(badArguments(`the request has ${length} bytes, the limit is ${limit}`, operation.path));
    }
    const frame: Uint8Array | undefined = undefined;
    const attemptsLeft = queueing === "once" ? this.#session.hosts.round : Infinity;
    const call: Call = { operation, completion, covered, since: cx.now, xid: 0, frame, attemptsLeft };
    const conn = this.#session.connected();
    if (conn !== undefined && (!this.calls.isHeld || queueing === "ahead")) {
      this.packets.number(this.calls.sent(call, xid));
      return this.transmit(cx, conn, packet);
    }
    // Encoded now, because the caller may change its buffers before the request is sent.
    call.frame = packet.take();
    released?.(packet.bytes, 0, packet.length);
    this.calls.postpone(call, queueing);
  }

  #sendPostponed(cx: Context, conn: ConnId, call: Call): void {
    // The persistent watch that covered it has been removed meanwhile.
    if (call.covered && !this.watching.covers(call.operation))
      return this.send(cx, call.operation, call.completion, "ahead");
    const frame = call.frame!;
    call.frame = undefined;
    call.since = cx.now;
    numberPacket(frame, this.calls.sent(call));
    cx.send(conn, frame);
    this.#times.sent(cx.now);
  }

  watchServer(cx: Context): WatchServer {
    return {
      mayWatch: (path) => this.calls.mayWatch(path),
      forget: (path, serverPath, type, each) => this.send(cx, removeWatches(path, serverPath, type), each, "ahead"),
      setAgain: (serverPath, batches) => this.#setAgain(cx, serverPath, batches),
    };
  }

  transmit(cx: Context, conn: ConnId, packet: Writer): void {
    cx.send(conn, packet.bytes, 0, packet.length);
    released?.(packet.bytes, 0, packet.length);
    this.#times.sent(cx.now);
  }

  /** Whether the reply that is arriving is late, and longer than its call `EXPECTS`. */
  isOverrun(now: Millis, length: number): boolean {
    const call = this.calls.oldest();
    return length > (call?.operation.expectedBytes ?? Infinity) && now - call!.since > this.#times.timeout / 12;
  }

  onPacket(cx: Context, owned: boolean): void {
    const r = this.reader;
    const xid = r.int();
    const zxid = r.zxid();
    const err = r.int();
    if (r.failed) return this.#session.lose(cx, "a reply is shorter than its header");
    if (xid === Xids.notification) return this.#onNotification(cx, zxid);
    if (xid === Xids.ping) return;
    if (xid === Xids.auth) return this.#onAuthReply(cx, err);
    const call = this.calls.answered(xid);
    if (call === undefined) return this.#session.lose(cx, "replies are out of order");
    if (Number.isSafeInteger(zxid)) {
      // Later setWatches requests must still report the changes made since the last zxid that the application saw.
      if (call.xid === Xids.setWatches) this.#eventZxid = newer(this.#eventZxid, zxid);
      else this.#lastZxid = newer(this.#lastZxid, zxid);
      this.#session.onReply(zxid, err === Code.OK && isRepeatableWrite(call.operation));
    }
    this.#settle(cx, call, err, owned);
  }

  #settle(cx: Context, call: Call, err: number, owned: boolean): void {
    const { operation, completion } = call;
    if (err !== Code.OK) {
      const missing = err === Code.NONODE ? operation.whenMissing : undefined;
      if (missing !== undefined) {
        this.#onWatchSet(cx, call, true);
        completion.resolve(missing.value);
      } else {
        completion.reject(new ZooKeeperError(err, operation.path, causeOf(err, operation)));
      }
      if (call.xid === Xids.setWatches) this.#session.lose(cx, "the server did not set the watches again");
      // A read-only server cannot close a session, so the session is left to expire.
      if (operation.type === OpCode.closeSession) this.#session.onClosed(cx);
      return;
    }
    this.#reply.owned = owned;
    const value = operation.read(this.#reply);
    if (this.reader.failed) {
      completion.reject(new ZooKeeperError(Code.MARSHALLINGERROR, operation.path, "the reply does not decode", true));
      return this.#session.lose(cx, "a reply does not decode");
    }
    this.#onWatchSet(cx, call, false);
    if (value instanceof ZooKeeperError) completion.reject(value);
    else completion.resolve(value);
    if (operation.type === OpCode.closeSession) this.#session.onClosed(cx);
  }

  #onWatchSet(cx: Context, { operation, completion, covered }: Call, nodeMissing: boolean): void {
    if (operation.watch === undefined) return;
    const wanted = completion.withdrawn?.() !== true;
    const disturbed = this.watching.wasSet(operation, nodeMissing, wanted, covered);
    if (disturbed !== undefined) this.#setAgain(cx, disturbed, this.watching.batches(disturbed));
    else if (!wanted) this.watching.removeAborted(operation, this.watchServer(cx));
    else if (operation.watch.kind === "child") {
      // On 3.8 a recursive watch that is being set again replaces this child watch, so that is set again too. This
      // waits for the reply: had the call failed, the server would report the missing node as deleted.
      const path = this.#root.toServer(operation.path!);
      if (this.#renewals.displacesChildWatch(path)) this.#setAgain(cx, path, this.watching.batches(path, ["child"]));
    }
  }

  /** Sets a path's watches again, since a 3.8 server lets one watch replace another. On 3.9 it is needless. */
  #setAgain(cx: Context, serverPath: string, batches: readonly SetWatchesBatch[]): void {
    const seen = this.#lastZxid;
    const reject = (): void => this.#renewals.settled();
    const resolve = (): void => {
      this.#renewals.settled();
      if (this.lastZxidSeen > seen) this.watching.notifyGap(serverPath);
    };
    for (const batch of batches) {
      this.#renewals.sent(serverPath, batch);
      this.send(cx, setWatches(seen, batch), { resolve, reject }, "ahead", Xids.setWatches);
    }
  }

  /** An event's zxid is not used for setWatches, because other events of the same change may have been lost. */
  #onNotification(cx: Context, zxid: Zxid): void {
    const { type, path } = readWatcherEvent(this.reader);
    if (this.reader.failed || path === null) return this.#session.lose(cx, "a notification does not decode");
    if (Number.isSafeInteger(zxid)) this.#eventZxid = newer(this.#eventZxid, zxid);
    if (!this.#renewals.isRepeated(type, path, zxid > 0)) this.watching.notified(type, path, zxid);
  }

  #onAuthReply(cx: Context, err: number): void {
    if (err !== Code.OK) return this.#session.onRefused(cx);
    if (!this.credentials.accepted()) this.#session.lose(cx, "replies are out of order");
  }

  /** @internal */
  verify(audit: Audit, state: ClientState): void {
    const calls = this.calls.verify(audit, this.#session.connected() !== undefined);
    this.#renewals.verify(
      audit,
      calls.filter(({ xid, completion }) => xid === Xids.setWatches && completion !== IGNORED).length,
    );
    this.watching.verify(audit, state, calls.filter(({ operation }) => operation.type === OpCode.removeWatches).length);
    this.credentials.verify(audit, isFinal(state));
  }
}

function newer(a: Zxid, b: Zxid): Zxid {
  return a > b ? a : b;
}

/** What an error code means for this request, if that is more than its name says. */
function causeOf(err: number, { missing, watch }: Operation<unknown>): string | undefined {
  if (err === Code.NONODE) return missing;
  return err === Code.SYSTEMERROR && watch !== undefined ? WATCH_REFUSED : undefined;
}
