/**
 * Checks each client's replies and watch events, connection by connection, against the state at their zxid. A read
 * returns exactly the state after a prefix of the history (invariant C4). A client gets the events for its watches and
 * no others, in history order, each before any reply that shows the change (the W invariants). A connection's `heard`
 * lists the packets that it received, and "rearmed" is the reply to setWatches.
 */
import { counterOf } from "../../../core/base/zxid.ts";
import type { Zxid } from "../../../core/base/zxid.ts";
import { Code, codeName } from "../../../core/protocol/codes.ts";
import type { Acl } from "../../../core/protocol/data.ts";
import { DefaultMap } from "../../base/default-map.ts";
import type { Micros } from "../../base/time.ts";
import { explainRead } from "../../model/reply-model.ts";
import type { Change, TreeModel } from "../../model/tree-model.ts";
import { formatEvent, WatchModel } from "../../model/watch-model.ts";
import type { Call, Connection, PingReply, ReceivedPacket, ReceivedEvent } from "../../workload/history.ts";
import { isWrite } from "../../workload/history.ts";
import type { Watch } from "../../workload/steps.ts";
import { covers, isPersistent, formatWatch, triggers, watchOf } from "../../workload/watches.ts";
import type { Count, HistoryOptions } from "./txns.ts";
import { hasClass } from "../../workload/steps.ts";
import type { Finding, Mention, ReportViolation } from "../../base/finding.ts";
import { finding } from "../../base/finding.ts";

interface ClientCursor {
  readonly client: string;
  readonly connections: Connection[];
  at: number;
  next: number;
  watches: WatchModel;
  /** Events received before the setWatches reply. */
  early: ReceivedEvent[];
}

/** A connection whose packets have all been checked, except for its replies to pings. */
interface Idle {
  readonly cursor: ClientCursor;
  /** Those that are still to be checked, the earliest last. */
  readonly pings: PingReply[];
}

export class ReadsAndWatches {
  readonly #cursors: readonly ClientCursor[];
  /** A client does not present the zxid of a ping to its next server, so these advance apart from its cursor. */
  #idle: Idle[] = [];
  readonly #model: TreeModel;
  readonly #options: HistoryOptions;
  readonly #report: ReportViolation;
  readonly #count: Count;

  constructor(connections: readonly Connection[], model: TreeModel, options: HistoryOptions, count: Count) {
    this.#model = model;
    this.#options = options;
    this.#report = options.report;
    this.#count = count;
    const views = new DefaultMap<string, Connection[]>(() => []);
    // A client that forgets its zxid begins another view (limit: new-session).
    for (const one of connections) views.of(`${one.client} ${one.forgotten ?? 0}`).push(one);
    this.#cursors = Array.from(views.values(), (own) => ({
      client: own[0]!.client,
      connections: own,
      at: 0,
      next: 0,
      watches: new WatchModel(options),
      early: [],
    }));
  }

  /** The txn `zxid` changed the model: queues the events that watchers must receive. */
  onChange(path: string, change: Change, zxid: number, acl: readonly Acl[], parentAcl: readonly Acl[]): void {
    for (const { watches } of this.#cursors) watches.onChange(path, change, zxid, acl, parentAcl);
    for (const { cursor } of this.#idle) cursor.watches.onChange(path, change, zxid, acl, parentAcl);
  }

  /** Checks all packets with a zxid below `limit`. The model must be in the state just before `limit`. */
  checkUntil(limit: number): void {
    for (const cursor of this.#cursors) {
      for (let heard = this.#peek(cursor); heard !== undefined && heard.zxid < limit; heard = this.#peek(cursor)) {
        cursor.next++;
        if (heard.kind === "reply") this.#onReply(cursor, heard);
        else if (heard.kind === "event") this.#onEvent(cursor, heard);
        else this.#onRearmed(cursor, heard);
      }
    }
    for (const { cursor, pings } of this.#idle) {
      for (let ping = pings.at(-1); ping !== undefined && ping.zxid < limit; ping = pings.at(-1)) {
        pings.pop();
        this.#checkNoneMissed(cursor, ping.zxid, "the reply to a ping", ping.at);
      }
    }
    this.#idle = this.#idle.filter(({ pings }) => pings.length > 0);
  }

  /** The client's next packet. A server drops watches and undelivered events when the connection ends. */
  #peek(cursor: ClientCursor): ReceivedPacket | undefined {
    while (cursor.at < cursor.connections.length) {
      const { heard, pings } = cursor.connections[cursor.at]!;
      if (cursor.next < heard.length) return heard[cursor.next];
      if (pings !== undefined) this.#idle.push({ cursor: { ...cursor }, pings: pings.toReversed() });
      cursor.at++;
      cursor.next = 0;
      cursor.watches = new WatchModel(this.#options);
      cursor.early = [];
    }
    return undefined;
  }

  #onReply(cursor: ClientCursor, { call, at }: ReceivedPacket & { readonly kind: "reply" }): void {
    this.#checkNoneMissed(cursor, call.zxid, finding`the reply to xid ${{ request: call }}`, at);
    const { watches } = cursor;
    if (call.request.op === "addAuth") watches.onAuthenticated(call.users);
    else watches.onReply(call.users);
    if (isWrite(call.request)) return;
    this.#checkRead(cursor, call);
    const { request, err } = call;
    const set = watchOf(call);
    if (set !== undefined) watches.add(set);
    // A throttled request was not executed.
    if (!hasClass(request, "watch") || err === Code.THROTTLEDOP) return;
    switch (request.op) {
      case "addWatch":
        return;
      case "removeWatches":
      case "checkWatches": {
        const { op, path, type } = request;
        this.#count("W7");
        const expected = watches.has(path, type) ? Code.OK : Code.NOWATCHER;
        if (err !== expected) {
          const found = finding`${{ host: cursor.client }}'s ${{ request: call, as: op }} ${{ watch: path }} (${type}) returned ${codeName(err)}`;
          this.#report(
            "W7",
            finding`${found}, expected ${codeName(expected)}${describeWatches(cursor, (watch) => watch.path === path)}`,
            at,
          );
        }
        if (op === "removeWatches" && err === Code.OK) watches.remove(path, type);
        return;
      }
      default:
        request satisfies never;
    }
  }

  #checkRead({ client }: ClientCursor, call: Call): void {
    const { request, zxid, server, err } = call;
    if (hasClass(request, "session") && request.op !== "sync" && request.op !== "whoAmI") return;
    if (hasClass(request, "read") ? isRefusedRead(call) : err !== Code.OK) return;
    if (request.op === "multiRead" && err === Code.MARSHALLINGERROR && this.#options.limitsMultiRead) return;
    this.#count("C4");
    const path = "path" in request ? request.path : "";
    const what = finding`${{ host: client }}'s ${{ request: call, as: request.op }} ${path && finding`${{ path }}`} at ${{ host: server }} as of ${{ zxid }}`;
    if (zxid !== this.#model.lastZxid && !this.#beginsEpoch(zxid)) {
      return this.#report("C4", finding`${what} read a state that is not in the history`, call.answered);
    }
    const wrong = explainRead(call, this.#model, this.#options);
    if (wrong !== undefined) this.#report("C4", finding`${what} ${wrong}`, call.answered);
  }

  /** Whether `zxid` is the start of an epoch instead of a txn. It names the epoch's initial state. */
  #beginsEpoch(zxid: number): boolean {
    const counter = counterOf(zxid as Zxid);
    return counter === 0 || counter === this.#options.firstCounter;
  }

  #onEvent(cursor: ClientCursor, event: ReceivedEvent): void {
    if (event.zxid === -1) return void cursor.early.push(event);
    this.#checkNoneMissed(cursor, event.zxid - 1, formatEvent(event), event.at);
    this.#matchEvent(cursor, event);
  }

  #onRearmed(
    cursor: ClientCursor,
    { at, zxid, watches, login, users }: ReceivedPacket & { readonly kind: "rearmed" },
  ): void {
    this.#checkNoneMissed(cursor, zxid, "the setWatches reply", at);
    cursor.watches.onReply(login === undefined ? undefined : [login]);
    cursor.watches.rearm(watches, this.#model, users);
    this.#count("W5", cursor.watches.pending.length);
    for (const event of cursor.early) this.#matchEvent(cursor, event);
    cursor.early = [];
    const [missed] = cursor.watches.pending;
    if (missed === undefined) return;
    const context = describeWatches(cursor, (watch) => !isPersistent(watch) && triggers(watch, missed));
    this.#report(
      "W5",
      finding`${{ host: cursor.client }} never received ${formatEvent(missed)}, which happened while it was disconnected${context}`,
      at,
    );
  }

  /** The events of one txn may come in any order: a closeSession deletes many nodes. */
  #matchEvent(cursor: ClientCursor, { at: when, zxid, type, path }: ReceivedEvent): void {
    const { client, watches } = cursor;
    this.#count("W10");
    const { pending } = watches;
    const at = pending.findIndex((one) => one.zxid === zxid && one.type === type && one.path === path);
    if (at >= 0) return void pending.splice(at, 1);
    const why =
      "but it has no such watch, may not read the node, already received the event, or the change did not happen";
    this.#report(
      "W10",
      finding`${{ host: client }} received ${formatEvent({ type, path, zxid })}, ${why}${describeWatches(cursor, (watch) => covers(watch, path))}`,
      when,
    );
  }

  #checkNoneMissed(cursor: ClientCursor, zxid: number, received: Finding | string, at: Micros): void {
    const { pending } = cursor.watches;
    while (pending[0]?.isOptional === true && pending[0].zxid <= zxid) pending.shift();
    const { client, watches } = cursor;
    const [first] = watches.pending;
    if (first === undefined || first.zxid > zxid) return;
    const context = describeWatches(cursor, (watch) => triggers(watch, first));
    this.#report(
      "W2",
      finding`${{ host: client }} received ${received} as of ${{ zxid }} before the event ${formatEvent(first)}${context}`,
      at,
    );
    watches.pending.length = 0;
  }
}

/** Whether a read has failed for a reason that does not depend on the tree (limit: refused-requests). */
function isRefusedRead({ request, err }: Call): boolean {
  if (err !== Code.BADARGUMENTS) return err === Code.THROTTLEDOP;
  return request.op === "multiRead" || (request.op === "exists" && request.path.includes("\0"));
}

/** For a violation: the session's matching watches, and its reconnects since it last set one of them. */
function describeWatches({ connections, at, next }: ClientCursor, matches: (watch: Watch) => boolean): Mention {
  const watches = new Set<string>();
  let reconnects: Connection[] = [];
  for (const [i, connection] of connections.slice(0, at + 1).entries()) {
    const { session, heard } = connection;
    if (session !== connections[at]!.session) continue;
    reconnects.push(connection);
    for (const one of i === at ? heard.slice(0, next) : heard) {
      const watch = one.kind === "reply" ? watchOf(one.call) : undefined;
      if (watch === undefined || !matches(watch)) continue;
      watches.add(formatWatch(watch));
      reconnects = [];
    }
  }
  if (watches.size === 0) return { as: " (the session set no watch there)" };
  const moves = reconnects.map(({ server, began }) => `to ${server} at ${Math.floor(began / 1000)} ms`).join(", ");
  const since = moves === "" ? "no reconnect since" : `reconnected ${moves}`;
  return { hosts: reconnects.map(({ server }) => server), as: ` (${[...watches].join(", ")}; ${since})` };
}
