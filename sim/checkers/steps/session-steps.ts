/** Takes the specification's action for each handshake of a client, and for each watch that it registers again. */
import type { ServerConfig } from "../../../core/config.ts";
import type { Reader } from "../../../core/jute/reader.ts";
import type { ConnectRequest, ConnectResponse } from "../../../core/protocol/headers.ts";
import { EventType } from "../../../core/protocol/headers.ts";
import { OpCode } from "../../../core/protocol/op-codes.ts";
import type { SetWatchesRequest } from "../../../core/protocol/requests.ts";
import { readSetWatchesRequest } from "../../../core/protocol/requests.ts";
import { RESTORE_STORED } from "../../../core/storage/restore-files.ts";
import type { DataTree } from "../../../core/tree/data-tree.ts";
import { NO_NODE } from "../../../core/tree/node-table.ts";
import { formatSession, formatZxid } from "../../base/names.ts";
import type { Micros } from "../../base/time.ts";
import type { FactListener } from "../../faults/simulator.ts";
import { epochOf } from "../../spec/histories.ts";
import type { Answering, Hello, Rewatch, Session, Sessions, WatchEvent } from "../../spec/sessions.ts";
import { grant, refuse, rewatch } from "../../spec/sessions.ts";
import { ClientDecoder } from "../../wire/client-decoder.ts";
import type { FactName } from "../../world/host/facts.ts";
import { ROLE_CODES } from "../../world/host/facts.ts";
import type { ReportStep } from "./steps.ts";
import { Steps } from "./steps.ts";

/** The events that each kind of watch can get. */
const EVENTS: Readonly<Record<Rewatch["kind"], Readonly<Record<number, WatchEvent>>>> = {
  data: { [EventType.nodeDeleted]: "NodeDeleted", [EventType.nodeDataChanged]: "NodeDataChanged" },
  exists: { [EventType.nodeCreated]: "NodeCreated" },
  children: { [EventType.nodeDeleted]: "NodeDeleted", [EventType.nodeChildrenChanged]: "NodeChildrenChanged" },
};

export interface SessionSetup {
  readonly now: () => Micros;
  /** A standalone server has no role, and counts as the leader of epoch 1. */
  readonly isStandalone: (host: string) => boolean;
  /** The sessions of the server's history, if the run has several histories. */
  readonly sessionsOf?: (host: string) => Sessions;
  readonly serverOf: (host: string) => { readonly tree: DataTree; readonly config: ServerConfig } | undefined;
}

interface Serving {
  readonly epoch: number;
  readonly isReadOnly: boolean;
  /** Replies leave at the end of an event, in which the role may have ended. */
  until: Micros;
}

export class SessionSteps extends Steps<Sessions> implements FactListener {
  readonly hears: readonly FactName[] = ["role", "sessionOpened", "sessionClosed"];
  readonly #setup: SessionSetup;
  readonly #serving = new Map<string, Serving>();
  /** A restore brings back the sessions of its backup, so all that is known of earlier epochs is forgotten. */
  #restoredIn = 0;

  constructor(setup: SessionSetup, report: ReportStep) {
    super(new Map(), report);
    this.#setup = setup;
  }

  /** Only a server that is serving applies nothing but committed txns. */
  fact(host: string, name: FactName, a: number | bigint, b: number): void {
    if (name === "role") {
      const isReadOnly = a === ROLE_CODES.readonly;
      if (b > 0 || isReadOnly) this.#serving.set(host, { epoch: isReadOnly ? 0 : b, isReadOnly, until: Infinity });
      else this.ended(host);
      return;
    }
    const { epoch = 0, until } = this.#servingOf(host) ?? {};
    if (until !== Infinity || (epoch < this.#restoredIn && !this.#setup.isStandalone(host))) return;
    this.#enter(host);
    const session = this.#sessionOf(BigInt(a));
    if (name === "sessionClosed") session.status = "closed";
    else session.openedIn = Math.min(session.openedIn, epoch);
  }

  log(host: string, _level: string, message: string, fields: Readonly<Record<string, unknown>> = {}): void {
    if (message.endsWith("session expired") && fields["session"] !== undefined)
      this.#onClosing(host, BigInt.asIntN(64, BigInt(fields["session"] as string)));
    if (message !== RESTORE_STORED) return;
    this.#restoredIn = epochOf(Number(fields["zxid"]));
    this.state.clear();
  }

  ended(host: string): void {
    const serving = this.#serving.get(host);
    if (serving?.until === Infinity) serving.until = this.#setup.now();
  }

  /** The decoder of one connection of `client` to the server `host`. */
  decoderOf(client: string, host: string): ClientDecoder {
    let hello: Hello;
    let [session, restoredIn] = [0n, 0];
    const requests: (SetWatchesRequest & { readonly xid: number })[] = [];
    let events: { readonly type: number; readonly path: string | null }[] = [];
    return new ClientDecoder({
      connectRequest: (request) => ([hello, restoredIn] = [this.#helloOf(host, request), this.#restoredIn]),
      connectResponse: (response) => {
        session = response.sessionId;
        if (hello !== undefined && restoredIn === this.#restoredIn) this.#onAnswer(client, host, hello, response);
      },
      request: ({ xid, type }, body: Reader) => {
        if (type === OpCode.closeSession) this.#onClosing(host, session || hello.session);
        if (type === OpCode.setWatches || type === OpCode.setWatches2)
          requests.push({ ...readSetWatchesRequest(body), xid });
      },
      notification: (event, { zxid }) => void (zxid < 0 && events.push(event)),
      reply: ({ xid, zxid, err }) => {
        if (xid !== requests[0]?.xid) return;
        const request = requests.shift()!;
        const tree = this.#setup.serverOf(host)?.tree;
        // The server may have applied more txns in the same event.
        if (err === 0 && tree?.shownZxid === zxid) this.#onRewatched(client, host, request, tree, events);
        events = [];
      },
    });
  }

  #enter(host: string): void {
    this.state = this.#setup.sessionsOf?.(host) ?? this.state;
  }

  #helloOf(host: string, { sessionId, passwd, lastZxidSeen, timeOut, readOnly }: ConnectRequest): Hello {
    this.#enter(host);
    const known = this.state.get(sessionId);
    return {
      session: sessionId,
      password: String(passwd),
      lastZxidSeen,
      timeout: timeOut,
      allowsReadOnly: readOnly,
      before: known && { ...known },
    };
  }

  #onAnswer(client: string, host: string, hello: Hello, { sessionId, passwd, timeOut }: ConnectResponse): void {
    const found = this.#setup.serverOf(host);
    if (found === undefined) return;
    this.#enter(host);
    const { epoch = 0, isReadOnly = false } = this.#servingOf(host) ?? {};
    const { minSessionTimeout, maxSessionTimeout } = found.config;
    const server: Answering = {
      lastZxid: found.tree.shownZxid,
      epoch,
      isReadOnly,
      timeouts: [minSessionTimeout, maxSessionTimeout],
    };
    if (timeOut <= 0)
      return this.take(host, refuse, { hello, server }, () => [
        `tells ${client} that session ${formatSession(hello.session)} has expired`,
      ]);
    this.take(host, grant, { hello, server, session: sessionId, password: String(passwd), timeout: timeOut }, () => [
      `grants ${client} session ${formatSession(sessionId)} for ${timeOut} ms`,
      `the client has seen ${formatZxid(hello.lastZxidSeen)} and asks for ${hello.timeout} ms; the server has ${formatZxid(server.lastZxid)}`,
    ]);
  }

  #onRewatched(
    client: string,
    host: string,
    { relativeZxid: lastZxidSeen, dataWatches: data, existWatches: exists, childWatches: children }: SetWatchesRequest,
    tree: DataTree,
    sent: readonly { readonly type: number; readonly path: string | null }[],
  ): void {
    for (const [kind, paths] of Object.entries({ data, exists, children }) as [Rewatch["kind"], typeof data][]) {
      for (const path of paths ?? []) {
        const n = tree.find(path!);
        const node = n === NO_NODE ? undefined : { mzxid: tree.mzxid(n), pzxid: tree.pzxid(n) };
        const events = sent.flatMap((event) => (event.path === path && EVENTS[kind][event.type]) || []);
        this.take(host, rewatch, { kind, lastZxidSeen, node, events }, () => [
          `answers the ${kind} watch of ${client} on ${path} with ${events.join(" and ") || "no event"}`,
          `the client has seen ${formatZxid(lastZxidSeen)}; the node ${node ? `has mzxid ${formatZxid(node.mzxid)} and pzxid ${formatZxid(node.pzxid)}` : "is missing"}`,
        ]);
      }
    }
  }

  #onClosing(host: string, id: bigint): void {
    this.#enter(host);
    const session = this.#sessionOf(id);
    if (session.status === "open") session.status = "closing";
  }

  #sessionOf(id: bigint): Session {
    const session = this.state.get(id) ?? { password: undefined, openedIn: Infinity, status: "open" };
    this.state.set(id, session);
    return session;
  }

  #servingOf(host: string): Serving | undefined {
    if (this.#setup.isStandalone(host)) return { epoch: 1, isReadOnly: false, until: Infinity };
    const serving = this.#serving.get(host);
    return serving !== undefined && serving.until >= this.#setup.now() ? serving : undefined;
  }
}
