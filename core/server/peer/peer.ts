/**
 * A member of an ensemble (Java: QuorumPeer), as its host and its client port see it. This class only joins the parts:
 *
 * - parts.ts has what outlives a role: the epochs, the configuration and the client port;
 * - lifecycle.ts decides what the member does next: recover, elect, lead or follow;
 * - events.ts routes each event to the election, the role or the client port;
 * - role-host.ts and election-host.ts are what the roles (zab/) and the election may call.
 */
import { requireKnownOptions } from "../../base/options.ts";
import type { Actor, Address, CloseCause, ConnId, Context, DiskOp, DiskOutcome, Millis, Port } from "../../actor.ts";
import { Prng } from "../../base/prng.ts";
import type { SessionId } from "../../base/ids.ts";
import type { EnsembleConfig, ServerConfig } from "../../config.ts";
import { EXIT_INVALID_INVOCATION } from "../../exit-codes.ts";
import type { Reader } from "../../jute/reader.ts";
import type { Bugs, Mutants } from "../../mutants.ts";
import { bugsOf } from "../../mutants.ts";
import type { InFlight, Request } from "../../pipeline/request.ts";
import { plantedEvents } from "../../planted/server-events.ts";
import type { Word } from "../../protocol/words.ts";
import type { QuorumView } from "../../quorum/view.ts";
import type { Epochs } from "../../storage/member/epochs.ts";
import type { SessionPasswords } from "../../zab/passwords.ts";
import type { RestoreRequest } from "../../zab/restore.ts";
import type { Role } from "../../zab/role.ts";
import type { ClientLink } from "../clients/connection.ts";
import type { PortServer, ServerMode } from "../clients/port.ts";
import type { WordAnswer } from "../clients/words.ts";
import type { Database } from "../database.ts";
import { waitForStorage, withRestore } from "../files/waits.ts";
import { writability } from "../files/writability.ts";
import type { Contacts } from "../../quorum/contacts.ts";
import { describeRefusals, isDenial, withRefusals } from "../contact-messages.ts";
import { PeerElectionHost } from "./election-host.ts";
import { PeerEvents } from "./events.ts";
import { PeerLifecycle } from "./lifecycle.ts";
import { PeerParts } from "./parts.ts";
import { PeerRoleHost } from "./role-host.ts";
import { whyNotServing } from "../role-waits.ts";
import type { Monitor, ServerFacts } from "../monitoring/monitor.ts";
import type { Waiting } from "../data-loss/wait-messages.ts";
import type { Audit } from "../../verify.ts";

export interface PeerOptions {
  /** Planted bugs: see mutants.ts. */
  readonly mutants?: Mutants;
  /** @internal The flags themselves, for the testing kit and `vivarium chaos`. */
  readonly planted?: Bugs;
}

export class Peer implements Actor, PortServer {
  readonly config: ServerConfig;
  readonly myId: number;
  readonly ensemble: EnsembleConfig;
  readonly epochs: Epochs;
  readonly #parts: PeerParts;
  readonly #life: PeerLifecycle;
  readonly #events: PeerEvents;
  #roleHost!: PeerRoleHost;
  #electionHost!: PeerElectionHost;

  /** No data is loaded before {@link onStarted}. `seed` decides every random choice. */
  constructor(config: ServerConfig, seed: number, options: PeerOptions = {}) {
    requireKnownOptions("Peer", options, { mutants: true, planted: true });
    const prng = new Prng(seed);
    this.config = config;
    this.myId = config.serverId;
    const bugs = options.planted ?? bugsOf(options.mutants);
    this.#parts = new PeerParts(config, bugs, prng, this, () => this.#describe());
    this.ensemble = this.#parts.ensemble;
    this.epochs = this.#parts.epochs;
    this.#life = new PeerLifecycle(this.#parts, prng, (life) => {
      this.#roleHost = new PeerRoleHost(this.#parts, life);
      this.#electionHost = new PeerElectionHost(this.#parts, life);
      return { role: this.#roleHost, election: this.#electionHost };
    });
    this.#events = plantedEvents(this.#parts, this.#life) ?? new PeerEvents(this.#parts, this.#life);
  }

  /** @internal */
  get roleHost(): PeerRoleHost {
    return this.#roleHost;
  }
  /** @internal */
  get electionHost(): PeerElectionHost {
    return this.#electionHost;
  }
  /** @internal The layers below this class add to it too: the host's TLS, and quorum SASL. */
  get contacts(): Contacts {
    return this.#parts.contacts;
  }
  get view(): QuorumView {
    return this.#parts.view;
  }
  /** Undefined while recovering. */
  get database(): Database | undefined {
    return this.#life.database;
  }
  get role(): Role | undefined {
    return this.#life.role;
  }

  /** Why this member has no leader, or another does not join it, and what the operator can do. The status has all other reasons too. */
  get waiting(): Waiting | undefined {
    return this.#life.loss.waiting;
  }

  /** Replaces the data of the whole ensemble with a backup. The restore begins at the next deadline. */
  requestRestore(request: RestoreRequest): void {
    this.#parts.restore.request(request, this.epochs.accepted);
  }

  takeSnapshot(cx: Context): void {
    this.#roleHost.takeSnapshot(cx);
  }

  // Actor

  onStarted(cx: Context): void {
    cx.facts.role("looking", 0);
    if (!this.#parts.start(cx)) return;
    const { failure } = this.#parts.membership;
    if (failure !== undefined) return cx.halt(EXIT_INVALID_INVOCATION, failure);
    this.#life.recover(cx);
  }

  onAccepted(cx: Context, conn: ConnId, port: Port, from: Address, subject?: string): void {
    this.#events.onAccepted(cx, conn, port, from, subject);
  }
  onConnected(cx: Context, conn: ConnId): void {
    this.#events.onConnected(cx, conn);
  }
  onReceived(cx: Context, conn: ConnId, bytes: Uint8Array): void {
    this.#events.onReceived(cx, conn, bytes);
  }
  onDrained(cx: Context, conn: ConnId): void {
    this.#events.onDrained(cx, conn);
  }
  onClosed(cx: Context, conn: ConnId, cause: CloseCause): void {
    this.#events.onClosed(cx, conn, cause);
  }
  onDiskDone(cx: Context, op: DiskOp, outcome: DiskOutcome): void {
    this.#events.onDiskDone(cx, op, outcome);
  }
  onStopRequested(cx: Context): void {
    this.#events.onStopRequested(cx);
  }
  deadline(): Millis {
    return this.#events.deadline();
  }
  onDeadline(cx: Context): void {
    this.#events.onDeadline(cx);
  }

  /** @internal */
  verify(audit: Audit): void {
    const inFlight: InFlight = { requests: [], unsynced: [], revalidations: [] };
    this.#events.verify(audit, inFlight);
    this.#parts.verify(audit, inFlight);
  }

  // PortServer

  get mode(): ServerMode {
    const kind = this.role?.kind;
    if (kind === undefined) return this.#life.phase.kind === "read-only" ? "read-only" : "follower";
    return kind === "leading" ? "leader" : kind === "observing" ? "observer" : "follower";
  }
  get serving(): boolean {
    return this.#life.active?.kind === "serving" || this.#life.phase.kind === "read-only";
  }
  get passwords(): SessionPasswords {
    return this.#parts.passwords;
  }
  get refusingWrites(): boolean {
    return false;
  }
  submitWrite(cx: Context, request: Request, body: Reader): void {
    this.#life.inRole.role.submitWrite(cx, request, body);
  }
  submitCreateSession(cx: Context, request: Request, timeout: Millis): void {
    this.#life.inRole.role.submitCreateSession(cx, request, timeout);
  }
  submitSync(cx: Context, request: Request): void {
    this.#life.inRole.role.submitSync(cx, request);
  }
  revalidate(cx: Context, session: SessionId, timeout: Millis, answer: (cx: Context, valid: boolean) => void): void {
    this.#life.inRole.role.revalidate(cx, session, timeout, answer);
  }
  confirmedAt(now: Millis): Millis {
    return this.role?.confirmedAt(now) ?? now;
  }

  get monitor(): Monitor {
    return this.#parts.monitor;
  }
  answerWord(cx: Context, link: ClientLink, word: Word, rest: Uint8Array): WordAnswer {
    this.contacts.expire(cx.now);
    return this.monitor.answer(cx, link, word, rest);
  }
  #describe(): ServerFacts {
    const { active, state, phase, isServing, isStopping, lastRole, backoff, files } = this.#life;
    const { diskError, accepted } = this.#parts.epochs;
    const facts = {
      phase: phase.kind,
      isStopping,
      failedRoles: backoff.failedRoles,
      lastRole,
      diskError,
      acceptedEpoch: accepted,
      denials: this.contacts.refusals.filter(isDenial),
    };
    const forFiles = waitForStorage(writability(files.phase, this.database?.log), true);
    const { contacts } = this;
    let waiting = forFiles ?? (isServing ? this.waiting : whyNotServing(this.waiting, facts));
    if (!isServing && contacts.refusals.length > 0) waiting = withRefusals(waiting!, this.#life.loss.awaited, contacts);
    return {
      state: this.serving ? state : undefined,
      mode: this.mode,
      role: active?.role.describe(),
      view: this.view,
      waiting: withRestore(waiting, files.restored, this.config.description),
      refused: isServing ? describeRefusals(contacts.refusals.filter(({ kind }) => kind !== "protocol")) : undefined,
      acceptedLoss: this.#parts.lineage.loss,
      passwords: isServing ? this.passwords.report(active!.role.describe().leader!, (id) => this.view.has(id)) : [],
      unprotected: this.#life.election.links.admission.record.report(this.config.description),
      hasPublicPasswords: this.passwords.state?.isSecret === false,
      lacksFiles: files.isSuspended,
      acceptedEpoch: accepted,
      servingSince: active?.kind === "serving" ? active.since : undefined,
    };
  }
}
