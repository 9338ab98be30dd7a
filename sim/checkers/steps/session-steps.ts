/**
 * Takes the specification's action for each handshake of a client, and for each watch that it registers again. "Session
 * expired" needs a closeSession that was committed before it. At a standalone server a logged one is enough, and the
 * answer counts as unchecked if the server exits first, or if its disk has been full (limit: late-expiry).
 */
import type { DiskOutcome, Millis, RoleName } from "../../../core/actor.ts";
import type { SessionId } from "../../../core/base/ids.ts";
import type { ServerConfig } from "../../../core/config.ts";
import type { Reader } from "../../../core/jute/reader.ts";
import type { Acl } from "../../../core/protocol/data.ts";
import { Perms } from "../../../core/protocol/data.ts";
import type { ConnectRequest, ConnectResponse } from "../../../core/protocol/headers.ts";
import { EventType, Xids } from "../../../core/protocol/headers.ts";
import { OpCode } from "../../../core/protocol/op-codes.ts";
import type { SetWatchesRequest } from "../../../core/protocol/requests.ts";
import { readSetWatchesRequest } from "../../../core/protocol/requests.ts";
import { publicPassword } from "../../../core/session/password.ts";
import type { DataTree } from "../../../core/tree/data-tree.ts";
import { NO_NODE } from "../../../core/tree/node-table.ts";
import { DefaultMap } from "../../base/default-map.ts";
import type { Micros } from "../../base/time.ts";
import { MICROS_PER_MILLI } from "../../base/time.ts";
import { isCounterFull } from "../../model/counter-model.ts";
import { epochOf } from "../../spec/histories.ts";
import type { Answering, Hello, Passwords, Rewatch, Session, Sessions, WatchEvent } from "../../spec/sessions.ts";
import { grant, refuse, rewatch, settlingTimeOf } from "../../spec/sessions.ts";
import { ClientDecoder } from "../../wire/client-decoder.ts";
import type { TappedEnd } from "../../wire/tap.ts";
import { restoreNotedBy } from "../../workload/admin.ts";
import type { DiskRequest } from "../../world/disk/disk.ts";
import type { Contact } from "./contacts.ts";
import { Contacts, noteReply, noteRequest } from "./contacts.ts";
import { KeyFacts } from "./key-facts.ts";
import { PartialRequest } from "./partial-request.ts";
import type { ReportStep } from "./steps.ts";
import { Steps } from "./steps.ts";
import type { Observer } from "../../faults/fact-listener.ts";
import { finding } from "../../base/finding.ts";

/** The events that each kind of watch can get. */
const EVENTS: Readonly<Record<Rewatch["kind"], Readonly<Record<number, WatchEvent>>>> = {
  data: { [EventType.nodeDeleted]: "NodeDeleted", [EventType.nodeDataChanged]: "NodeDataChanged" },
  exists: { [EventType.nodeCreated]: "NodeCreated" },
  children: { [EventType.nodeDeleted]: "NodeDeleted", [EventType.nodeChildrenChanged]: "NodeChildrenChanged" },
};

const SYNC_CONNECTED = 3;
const UNPROVEN_EXPIRY = "the refusal of a session whose end its server could not commit";

export interface SessionSetup {
  readonly now: () => Micros;
  /** When the last fault has ended, or will end. */
  readonly faultsEndAt: () => Micros;
  /** A standalone server has no role, and counts as the leader of epoch 1. */
  readonly isStandalone: (host: string) => boolean;
  /** A member needs no other one for a quorum: it is the only voter, or has most of the weight. */
  readonly isQuorumAlone?: (host: string) => boolean;
  /** The sessions of the server's history, if the run has several histories. */
  readonly sessionsOf?: (host: string) => Sessions;
  /** Whether the server's history has the closeSession. No event reports one that is replayed from a log. */
  readonly hasClosed: (host: string, session: bigint) => boolean;
  readonly serverOf: (
    host: string,
  ) => { readonly tree: DataTree; readonly config: ServerConfig; readonly id?: number } | undefined;
}

interface Serving {
  readonly epoch: number;
  readonly isReadOnly: boolean;
  readonly leads: boolean;
  /** Replies leave at the end of an event, in which the role may have ended. */
  until: Micros;
}

export class SessionSteps extends Steps<Sessions> implements Observer {
  readonly contacts: Contacts = new Contacts();
  /** Whether the packets between servers are still being decoded. */
  seesLinks: () => boolean = () => false;
  readonly keys: KeyFacts = new KeyFacts();
  readonly #setup: SessionSetup;
  readonly #serving = new Map<string, Serving>();
  /** A restore brings back the sessions of its backup, so all that is known of earlier epochs is forgotten. */
  #restoredIn = 0;
  /** The last txn that was logged in each epoch. */
  readonly #logged = new Map<number, number>();
  /** A session expires before its closeSession is committed. So a standalone server's refusal is a step once it has applied all that was logged then. */
  readonly #refusals = new DefaultMap<string, { readonly after: number; readonly take: () => void }[]>(() => []);
  /** Standalone servers whose disk has been full. Sessions then expire without a txn. */
  readonly #cannotLog = new Set<string>();
  /** When a server last started or changed its role. A new leader begins a change of passwords anew. */
  #rolesChangedAt: Micros = 0;

  constructor(setup: SessionSetup, report: ReportStep) {
    super(new Map(), report);
    this.#setup = setup;
  }

  onRole(host: string, role: RoleName, epoch: number): void {
    const isReadOnly = role === "readonly";
    this.#rolesChangedAt = this.#setup.now();
    if (role === "leading") this.keys.onLeading(host, this.#setup.isQuorumAlone?.(host) === true);
    if (epoch > 0 && !isReadOnly) this.keys.onServing(host, epoch);
    else if (role !== "leading") this.keys.onRoleEnded(host);
    if (epoch === 0 && !isReadOnly) return this.#stopServing(host);
    this.#serving.set(host, { epoch: isReadOnly ? 0 : epoch, isReadOnly, leads: role === "leading", until: Infinity });
  }

  onRecovered(host: string): void {
    const server = this.#setup.serverOf(host);
    this.#rolesChangedAt = this.#setup.now();
    this.keys.onStarted(host, server?.config.secretSessionPasswords === false, server?.id);
    if (!this.#setup.isStandalone(host)) return;
    this.keys.onLeading(host, true);
    this.keys.onServing(host, 1);
  }

  onSynced(host: string): void {
    this.keys.onSynced(host);
  }

  onAdopted(host: string): void {
    this.keys.onAdopted(host);
  }

  onLogged(host: string, zxid: number): void {
    const epoch = this.#trustedIn(host);
    if (epoch !== undefined) this.#logged.set(epoch, Math.max(zxid, this.#logged.get(epoch) ?? 0));
  }

  onApplied(host: string, zxid: number): void {
    if (this.#trustedIn(host) === undefined) return;
    for (const due = this.#refusals.of(host); zxid >= (due[0]?.after ?? Infinity);) due.shift()!.take();
  }

  onSessionOpened(host: string, id: bigint, timeout: Millis): void {
    const epoch = this.#trustedIn(host);
    if (epoch === undefined) return;
    const session = this.#sessionOf(id);
    // A local session that becomes global in this millisecond has been renewed in it already. It counts as global
    // from the first server that applies its createSession, which may be another server than its own.
    for (const contacts of session.openedIn === Infinity ? this.contacts.values() : [this.contacts.of(host)])
      for (const one of contacts) if (one.session === id) one.reportedAt = this.#setup.now();
    [session.openedIn, session.timeout] = [Math.min(session.openedIn, epoch), timeout];
  }

  onSessionClosed(host: string, id: bigint): void {
    const epoch = this.#trustedIn(host);
    if (epoch === undefined) return;
    const session = this.#sessionOf(id);
    session.status = "closed";
    session.closedIn = Math.min(session.closedIn ?? epoch, epoch);
  }

  /** The epoch of a server that is serving, and so applies nothing but committed txns. Its sessions become the state. */
  #trustedIn(host: string): number | undefined {
    const { epoch = 0, until } = this.#servingOf(host) ?? {};
    if (until !== Infinity || (epoch < this.#restoredIn && !this.#setup.isStandalone(host))) return undefined;
    this.#enter(host);
    return epoch;
  }

  onDiskOp(host: string, request: DiskRequest, outcome: DiskOutcome): void {
    this.keys.onDiskOp(host, request, outcome);
    if (outcome.kind === "failed" && outcome.error === "full" && this.#setup.isStandalone(host)) {
      this.#stopServing(host);
      this.#cannotLog.add(host);
    }
    const zxid = restoreNotedBy(request);
    if (zxid === undefined) return;
    this.#restoredIn = epochOf(zxid);
    this.state.clear();
    this.#refusals.clear();
  }

  onExit(host: string): void {
    this.keys.onRoleEnded(host);
    this.#stopServing(host);
  }

  #stopServing(host: string): void {
    if (this.#refusals.of(host).splice(0).length > 0) this.unchecked ??= UNPROVEN_EXPIRY;
    this.#cannotLog.delete(host);
    const serving = this.#serving.get(host);
    if (serving?.until === Infinity) serving.until = this.#setup.now();
  }

  /** The decoder of one connection of `client` to the server `host`. */
  decoderOf(client: string, host: string, serverEnd: TappedEnd): ClientDecoder {
    let hello: Hello;
    let contact: Contact;
    const wrong = (rule: string): void => this.wrongField(host, finding`answers ${{ host: client }}`, rule);
    let [session, restoredIn] = [0n, 0];
    let hasLogin = false;
    const requests: (SetWatchesRequest & { readonly xid: number })[] = [];
    let events: { readonly type: number; readonly path: string | null }[] = [];
    const decoder: ClientDecoder = new ClientDecoder({
      connectRequest: (request) => {
        [hello, restoredIn] = [this.#helloOf(host, request), this.#restoredIn];
        const partial = new PartialRequest(decoder, serverEnd, this.#setup.now);
        contact = this.contacts.open(host, hello, partial, serverEnd, this.#setup.now());
      },
      connectResponse: (response) => {
        if (hello === undefined) return;
        session = response.sessionId;
        contact.session ||= session;
        contact.isGranted = response.timeOut > 0 && !response.readOnly;
        [contact.unanswered, contact.answeredAt] = [contact.unanswered - 1, this.#setup.now()];
        if (
          response.protocolVersion !== 0 ||
          response.passwd?.length !== 16 ||
          (session === 0n) !== (response.timeOut === 0)
        )
          wrong("a ConnectResponse has the version 0, a password, and a session unless its timeout is 0");
        if (restoredIn === this.#restoredIn) this.#onAnswer(client, host, hello, response, contact);
      },
      request: ({ xid, type }, body: Reader) => {
        noteRequest(contact, xid, type, body.remaining, this.#setup.now());
        const renews =
          xid > 0 ? type !== OpCode.sasl && type !== OpCode.auth : xid === Xids.ping && contact.unanswered === 1;
        // A server renews a session once in a millisecond of its clock.
        const isNews = this.#setup.now() > contact.reportedAt + 2 * MICROS_PER_MILLI;
        if (renews && isNews && contact.unreported === undefined && this.#isGlobal(host, session))
          contact.unreported = { xid, answeredAt: Infinity };
        hasLogin ||= type === OpCode.auth || type === OpCode.sasl;
        if (type === OpCode.closeSession) this.#onClosing(host, session || hello.session);
        if (type === OpCode.setWatches || type === OpCode.setWatches2)
          requests.push({ ...readSetWatchesRequest(body), xid });
      },
      notification: (event, { zxid, err }) => {
        if (err !== 0 || event.state !== SYNC_CONNECTED)
          wrong("a watch event has no error, and the state SyncConnected");
        if (hello !== undefined) contact.packets++;
        if (zxid < 0) events.push(event);
      },
      reply: ({ xid, zxid, err }, body) => {
        if (hello === undefined) return;
        noteReply(contact, xid, this.#setup.now());
        if (contact.unanswered < 0) wrong("a request has one reply");
        if (xid < 0 && body.remaining > 0) wrong("the reply to a ping, an auth packet or setWatches has no body");
        if (
          xid === Xids.ping &&
          err === 0 &&
          (zxid < hello.lastZxidSeen || zxid > (this.#setup.serverOf(host)?.tree.shownZxid ?? zxid))
        )
          wrong("the reply to a ping has a zxid that the server has applied, and that is not behind the client");
        if (xid !== requests[0]?.xid) return;
        const request = requests.shift()!;
        const server = this.#setup.serverOf(host);
        // The server may have applied more txns in the same event.
        if (err === 0 && server?.tree.shownZxid === zxid) {
          const access = (acl: readonly Acl[]) => (server.config.skipAcl ? "granted" : accessBy(acl, hasLogin));
          this.#onRewatched(client, host, request, server.tree, access, events);
        }
        events = [];
      },
    });
    return decoder;
  }

  #enter(host: string): void {
    this.state = this.#setup.sessionsOf?.(host) ?? this.state;
  }

  #isGlobal(host: string, session: bigint): boolean {
    this.#enter(host);
    return (this.state.get(session)?.openedIn ?? Infinity) < Infinity;
  }

  #helloOf(host: string, { sessionId, passwd, lastZxidSeen, timeOut, readOnly, hasReadOnly }: ConnectRequest): Hello {
    this.#enter(host);
    const known = this.state.get(sessionId);
    return {
      session: sessionId,
      password: String(passwd),
      lastZxidSeen,
      timeout: timeOut,
      allowsReadOnly: hasReadOnly ? readOnly : undefined,
      before: known && { ...known },
    };
  }

  #onAnswer(client: string, host: string, hello: Hello, response: ConnectResponse, { isValidated }: Contact): void {
    const { sessionId, passwd, timeOut, readOnly, hasReadOnly } = response;
    const found = this.#setup.serverOf(host);
    if (found === undefined) return;
    this.#enter(host);
    const { epoch = 0, isReadOnly = false, leads = true } = this.#servingOf(host) ?? {};
    const { minSessionTimeout, maxSessionTimeout } = found.config;
    const server: Answering = {
      lastZxid: found.tree.shownZxid,
      epoch,
      isReadOnly,
      isLearner: !leads && !isReadOnly,
      timeouts: [minSessionTimeout, maxSessionTimeout],
    };
    const passwords: Passwords = {
      derived: String(publicPassword((sessionId || hello.session) as SessionId)),
      hasObstacle: this.keys.hasObstacle(leads && !found.config.reconfigEnabled ? epoch : undefined),
      keyLosses: { now: this.keys.losses, beforeEpoch: this.keys.lossesBefore(epoch) },
      isMarkLost: this.keys.isMarkLost,
      isSettled: this.#isSettled(found.config),
      now: this.#setup.now() / MICROS_PER_MILLI,
    };
    if (timeOut <= 0) {
      const did = finding`told ${{ host: client }} that session ${{ session: hello.session }} has expired`;
      const take = (): void => {
        if (this.#setup.hasClosed(host, hello.session)) this.#onClosing(host, hello.session);
        this.take(host, refuse, { hello, server, passwords }, () => [did]);
      };
      if (!this.#setup.isStandalone(host)) return take();
      if (this.firstViolationOf(take) === undefined) return;
      if (this.#servingOf(host)?.until !== Infinity || this.#cannotLog.has(host))
        return void (this.unchecked ??= UNPROVEN_EXPIRY);
      const after = this.#logged.get(epoch) ?? 0;
      return found.tree.lastProcessedZxid >= after ? take() : void this.#refusals.of(host).push({ after, take });
    }
    const wrong = (rule: string): void =>
      this.wrongField(host, finding`grants ${{ host: client }} session ${{ session: sessionId }}`, rule);
    if (hasReadOnly !== (hello.allowsReadOnly !== undefined) || readOnly !== isReadOnly)
      wrong("a ConnectResponse says whether the server is read-only, if the request has that field");
    if (hello.session === 0n && Number(BigInt.asUintN(8, sessionId >> 56n)) !== found.config.serverId % 256)
      wrong("a new session's id begins with its server's");
    if (hello.session === 0n && timeOut !== (this.state.get(sessionId)?.timeout ?? timeOut))
      wrong("createSession has the timeout that the client is told");
    if (!leads && !isValidated && (hello.before?.openedIn ?? Infinity) <= epoch && this.seesLinks())
      wrong("a learner resumes a global session only after its leader has called it valid");
    const granted = { session: sessionId, password: String(passwd), timeout: timeOut };
    this.take(host, grant, { hello, server, passwords, ...granted }, () => [
      finding`grants ${{ host: client }} session ${{ session: sessionId }} for ${timeOut} ms`,
      finding`the client has seen ${{ zxid: hello.lastZxidSeen }} and asks for ${hello.timeout} ms; the server has ${{ zxid: server.lastZxid }}`,
    ]);
  }

  #isSettled({ maxSessionTimeout, tickTime }: ServerConfig): boolean {
    const before = this.#setup.now() - settlingTimeOf(maxSessionTimeout, tickTime) * MICROS_PER_MILLI;
    return this.#rolesChangedAt < before && this.#setup.faultsEndAt() < before;
  }

  #onRewatched(
    client: string,
    host: string,
    { relativeZxid: lastZxidSeen, dataWatches: data, existWatches: exists, childWatches: children }: SetWatchesRequest,
    tree: DataTree,
    accessTo: (acl: readonly Acl[]) => Rewatch["access"],
    sent: readonly { readonly type: number; readonly path: string | null }[],
  ): void {
    for (const [kind, paths] of Object.entries({ data, exists, children }) as [Rewatch["kind"], typeof data][]) {
      for (const path of paths ?? []) {
        const n = tree.find(path!);
        const node =
          n === NO_NODE
            ? undefined
            : { mzxid: tree.mzxid(n), pzxid: tree.pzxid(n), isCounterFull: isCounterFull(tree.cversion(n)) };
        const events = sent.flatMap((event) => (event.path === path && EVENTS[kind][event.type]) || []);
        const access = n === NO_NODE ? "granted" : accessTo(tree.acl(n));
        this.take(host, rewatch, { kind, lastZxidSeen, node, events, access }, () => [
          finding`answers the ${kind} watch of ${{ host: client }} on ${{ watch: path! }} with ${events.join(" and ") || "no event"}`,
          finding`the client has seen ${{ zxid: lastZxidSeen }}; the node ${node ? finding`has mzxid ${{ zxid: node.mzxid }} and pzxid ${{ zxid: node.pzxid }}` : "is missing"}`,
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
    if (this.#setup.isStandalone(host)) return { epoch: 1, isReadOnly: false, leads: true, until: Infinity };
    const serving = this.#serving.get(host);
    return serving !== undefined && serving.until >= this.#setup.now() ? serving : undefined;
  }
}

function accessBy(acl: readonly Acl[], hasLogin: boolean): Rewatch["access"] {
  const readers = acl.filter(({ perms }) => (perms & Perms.READ) !== 0).map(({ scheme }) => scheme);
  if (acl.length === 0 || readers.includes("world")) return "granted";
  return hasLogin || readers.some((scheme) => scheme !== "digest" && scheme !== "sasl") ? "unknown" : "denied";
}
