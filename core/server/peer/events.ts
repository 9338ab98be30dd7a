/** Routes each event of an ensemble member to its owner: the election, the role or the client port. */
import type { Actor, Address, CloseCause, ConnId, Context, DiskOp, DiskOutcome, Millis, Port } from "../../actor.ts";
import type { Replies } from "../../pipeline/replies.ts";
import type { Restore } from "../../zab/restore.ts";
import type { Role, RoleHost } from "../../zab/role.ts";
import type { ClientPort } from "../clients/port.ts";
import type { PeerLifecycle } from "./lifecycle.ts";
import type { PeerParts } from "./parts.ts";
import type { Audit } from "../../verify.ts";
import type { InFlight } from "../../pipeline/request.ts";

export class PeerEvents implements Omit<Actor, "onStarted"> {
  readonly #host: RoleHost;
  readonly #life: PeerLifecycle;
  readonly #port: ClientPort;
  readonly #replies: Replies;
  readonly #restore: Restore;
  /** The owner of each open connection to another server. All others belong to the client port. */
  readonly #owners = new Map<ConnId, "election" | "role">();

  constructor({ port, replies, restore }: PeerParts, life: PeerLifecycle) {
    this.#host = life.hosts.role;
    this.#life = life;
    this.#port = port;
    this.#replies = replies;
    this.#restore = restore;
  }

  get #role(): Role | undefined {
    return this.#life.active?.role;
  }

  onAccepted(cx: Context, conn: ConnId, port: Port, from: Address, subject?: string): void {
    this.#port.begin(cx);
    if (port === "election") {
      this.#owners.set(conn, "election");
      this.#life.election.links.onAccepted(cx, conn, from);
    } else if (port === "quorum") {
      this.#owners.set(conn, "role");
      this.#onLearner(cx, conn, from);
    } else this.#port.onAccepted(cx, conn, from, subject, port === "secureClient");
    this.#endEvent(cx);
  }

  #onLearner(cx: Context, conn: ConnId, from: Address): void {
    const { isElecting, phase, earlyLearners } = this.#life;
    if (this.#role?.kind === "leading") return this.#role.onAccepted(cx, conn, from);
    if (this.#restore.expectsLead)
      earlyLearners.keep(cx, conn, from, this.#host.ensemble.initLimit * this.#host.config.tickTime);
    else if (isElecting && phase.kind !== "abstaining") earlyLearners.keep(cx, conn, from);
    else cx.close(conn);
  }

  onConnected(cx: Context, conn: ConnId): void {
    this.#port.begin(cx);
    const owner = this.#life.election.links.onConnected(cx, conn) ? "election" : "role";
    this.#owners.set(conn, owner);
    if (owner === "role") this.#role?.onConnected(cx, conn);
    this.#endEvent(cx);
  }

  onReceived(cx: Context, conn: ConnId, bytes: Uint8Array): void {
    const isStopping = this.#life.active === undefined && this.#life.isStopping;
    if (isStopping && this.#life.phase.kind === "stopped") return;
    this.#port.begin(cx);
    const owner = this.#ownerOf(conn);
    if (owner !== this.#port || !isStopping) owner?.onReceived(cx, conn, bytes);
    this.#endEvent(cx);
  }

  onDrained(cx: Context, conn: ConnId): void {
    this.#port.begin(cx);
    this.#ownerOf(conn)?.onDrained(cx, conn);
    this.#endEvent(cx);
  }

  #ownerOf(conn: ConnId): Pick<Actor, "onReceived" | "onDrained"> | undefined {
    const owner = this.#owners.get(conn);
    if (owner === undefined) return this.#port;
    return owner === "role" ? this.#role : this.#life.election.links;
  }

  /** A failed attempt to connect has no recorded owner, so each part is asked. */
  onClosed(cx: Context, conn: ConnId, cause: CloseCause): void {
    this.#port.begin(cx);
    this.#owners.delete(conn);
    if (!this.#life.earlyLearners.onClosed(conn) && !(this.#role?.onClosed(cx, conn, cause) ?? false)) {
      if (!this.#life.election.links.onClosed(cx, conn, cause)) this.#port.onClosed(cx, conn, cause);
    }
    this.#endEvent(cx);
  }

  onDiskDone(cx: Context, op: DiskOp, outcome: DiskOutcome): void {
    this.#port.begin(cx);
    this.#life.onDiskDone(cx, op, outcome);
    this.#endEvent(cx);
  }

  onStopRequested(cx: Context): void {
    this.#port.begin(cx);
    this.#life.stop(cx);
    this.#endEvent(cx);
  }

  deadline(): Millis {
    if (this.#restore.isNew) return 0;
    const { active, election, earlyLearners, files, writesAt } = this.#life;
    let at = Math.min(election.deadline(), earlyLearners.deadline(), files.deadline(), writesAt);
    if (active === undefined) return Math.min(at, this.#deadlineWithoutRole());
    at = Math.min(at, active.role.deadline(), this.#port.deadline(), this.#life.loss.checkAt);
    if (active.kind !== "serving") return at;
    return Math.min(at, active.roleState.nextExpiry(), active.roleState.snapshots.deadline());
  }

  #deadlineWithoutRole(): Millis {
    const { isStopping, lookAt, readOnlyAt } = this.#life;
    if (isStopping) return this.#restore.giveUpAt;
    return Math.min(this.#restore.giveUpAt, lookAt, readOnlyAt, this.#port.deadline(), this.#life.loss.checkAt);
  }

  /** Any step may change the phase, so each one reads it again. */
  onDeadline(cx: Context): void {
    const life = this.#life;
    this.#port.begin(cx);
    if (cx.now >= life.lookAt) life.lookForLeader(cx);
    life.earlyLearners.onDeadline(cx);
    life.files.onDeadline(cx);
    if (cx.now >= life.writesAt) life.onWritesDue(cx);
    if (!life.isStopping) life.loss.onDeadline(cx);
    if (this.#restore.isNew) this.requestLead(cx);
    else if (life.active === undefined) this.#restore.onDeadline(cx);
    life.election.onDeadline(cx);
    if (life.active !== undefined && life.active.role.deadline() <= cx.now) life.active.role.onDeadline(cx);
    if (life.active?.kind === "serving") {
      const { role, roleState } = life.active;
      roleState.expire(cx);
      roleState.snapshots.onDeadline(cx, life.files.restored, role.logNeededAfter);
    }
    if (!life.isStopping) this.#port.onDeadline(cx);
    if (cx.now >= life.readOnlyAt) life.serveReadOnly(cx);
    this.#port.resumeHeld(cx);
    this.#endEvent(cx);
  }

  /** A restore begins with a handover, because only the leader of a new epoch may replace the history. */
  protected requestLead(cx: Context): void {
    const { active } = this.#life;
    const reason = active?.kind === "serving" ? active.role.requestLead(cx) : "this server has no quorum";
    if (reason === undefined) this.#restore.asked();
    else this.#restore.end(cx, { kind: "refused", reason });
  }

  #endEvent(cx: Context): void {
    const life = this.#life;
    life.active?.role.flush(cx);
    if (life.active?.kind === "serving") {
      const { joined } = life.rejoin;
      joined.retry(cx);
      this.#host.passwords.file.retry(cx);
      if (joined.hasHeardNews && life.active.role.kind === "leading") joined.hasNews = true;
      joined.hasHeardNews = false;
      if (joined.hasNews) {
        joined.hasNews = false;
        life.election.announceReport(cx);
      } else if (joined.isIncomplete) life.election.keepLinkToLeader(cx);
    }
    this.#replies.flush(cx);
  }

  /** Adds the role's requests to `inFlight`. */
  verify(audit: Audit, inFlight: InFlight): void {
    const { active, phase, database, election, earlyLearners, files } = this.#life;
    for (const conn of this.#owners.keys())
      audit.holds(audit.willClose(conn), "a connection with an owner has not ended");
    audit.holds(active === ("role" in phase ? phase : undefined), "the active role is that of the phase");
    const waitsForDisk = phase.kind === "recovering" || (phase.kind === "settling" && !files.isPending);
    audit.holds(!waitsForDisk || audit.diskOperations > 0, "a member that recovers or settles waits for the disk");
    audit.holds(!election.looking || this.#life.isElecting, "the election looks for a leader only between roles");
    if (phase.kind === "settling") phase.snapshots?.verify(audit);
    files.verify(audit);
    this.#host.epochs.verify(audit);
    this.#restore.verify(audit, active !== undefined);
    election.verify(audit);
    earlyLearners.verify(audit);
    active?.role.verify(audit, inFlight);
    active?.roleState.verify(audit);
    database?.verify(audit);
  }
}
