/**
 * The decisions of a reconfiguration: the leader's checks of a request, the next leader, and each server's role
 * afterwards (Java: PrepRequestProcessor, case reconfig; Leader.getDesignatedLeader; QuorumPeer.processReconfig).
 */
import type { Address, Context } from "../actor.ts";
import type { Zxid } from "../base/zxid.ts";
import type { Reader } from "../jute/reader.ts";
import { encodeUtf8, utf8Length } from "../jute/utf8.ts";
import type { Request } from "../pipeline/request.ts";
import type { ReconfigGate } from "../pipeline/state.ts";
import { Code } from "../protocol/codes.ts";
import { ELECTION_FRAME_MAX, NOTIFICATION_BYTES_MIN } from "../protocol/election-messages.ts";
import { OpCode } from "../protocol/op-codes.ts";
import { readReconfigRequest } from "../protocol/requests.ts";
import type { ReconfigRequest } from "../protocol/requests.ts";
import type { Txn } from "../protocol/txns.ts";
import type { AckSet } from "../quorum/ack-set.ts";
import { clientAddressesOf, QuorumConfig } from "../quorum/config.ts";
import type { Member } from "../quorum/config-text.ts";
import { readMember } from "../quorum/config-text.ts";
import type { QuorumView } from "../quorum/view.ts";
import { CONFIG_PATH } from "../tree/paths.ts";
import type { Role } from "./role.ts";

/** An election notification carries the whole configuration, so a longer one would make elections impossible. */
const TEXT_MAX: number = ELECTION_FRAME_MAX - NOTIFICATION_BYTES_MIN;

const FIRST_TLS_PORT =
  "refused a reconfig that puts the first TLS port in a member line, which older members cannot read; use secureClientPort";

/** The voting followers that are synchronized and have not timed out. */
export type SyncedFollowers = (cx: Context) => ReadonlySet<number>;

/** Validates reconfig requests on the leader, and turns them into txns. */
export class LeaderReconfigGate implements ReconfigGate {
  readonly #view: QuorumView;
  readonly #multiAddress: boolean;
  readonly #standaloneEnabled: boolean;
  readonly #syncedFollowers: SyncedFollowers;
  #hasWarned = false;

  constructor(view: QuorumView, standaloneEnabled: boolean, syncedFollowers: SyncedFollowers, multiAddress = false) {
    this.#multiAddress = multiAddress;
    this.#view = view;
    this.#standaloneEnabled = standaloneEnabled;
    this.#syncedFollowers = syncedFollowers;
  }

  prepare(cx: Context, request: Request, body: Reader): Txn | number {
    const wanted = readReconfigRequest(body);
    if (body.failed) return Code.MARSHALLINGERROR;
    const next = nextConfig(wanted, {
      view: this.#view,
      multiAddress: this.#multiAddress,
      standaloneEnabled: this.#standaloneEnabled,
      syncedFollowers: this.#syncedFollowers(cx),
      zxid: request.zxid,
    });
    if (typeof next === "number") return next;
    // Apache 3.9 would stop serving. Only an active configuration with that form shows that none is a member.
    if (this.#addsFirstTlsPort(next)) {
      // Once, because the caller's permission is checked later.
      if (!this.#hasWarned) cx.facts.log("warn", FIRST_TLS_PORT, {});
      this.#hasWarned = true;
      return Code.BADARGUMENTS;
    }
    return { type: OpCode.reconfig, path: CONFIG_PATH, data: encodeUtf8(next.text()), version: -1 };
  }

  /** The configuration that `body` asks for, if only the lack of a quorum could make it fail. */
  wantedBy(body: Reader): QuorumConfig | undefined {
    const request = readReconfigRequest(body);
    const view = this.#view;
    const rules = { view, multiAddress: this.#multiAddress, standaloneEnabled: this.#standaloneEnabled };
    const next = body.failed ? Code.MARSHALLINGERROR : validConfig(request, { ...rules, zxid: view.lastSeen.version });
    return typeof next === "number" || this.#addsFirstTlsPort(next) ? undefined : next;
  }

  /** Whether `next` has no quorum yet, and would have one with the voters that are no members yet. */
  awaitsJoiners(cx: Context, next: QuorumConfig): boolean {
    const synced = syncedVoters(this.#view, this.#syncedFollowers(cx));
    const joiners = next.voters.filter((id) => !this.#view.has(id));
    return !next.containsQuorum(synced) && next.containsQuorum(synced.union(new Set(joiners)));
  }

  #addsFirstTlsPort(next: QuorumConfig): boolean {
    return next.listsTlsPort && !this.#view.current.listsTlsPort;
  }
}

export interface ReconfigContext {
  readonly view: QuorumView;
  readonly multiAddress?: boolean;
  readonly standaloneEnabled: boolean;
  /** May include the leader. */
  readonly syncedFollowers: ReadonlySet<number>;
  /** The request's zxid, which becomes the new configuration's version. */
  readonly zxid: Zxid;
}

/** The configuration that `request` makes, or the code of the first check that fails, in Java's order. */
export function nextConfig(request: ReconfigRequest, context: ReconfigContext): QuorumConfig | number {
  const next = validConfig(request, context);
  if (typeof next === "number") return next;
  return next.containsQuorum(syncedVoters(context.view, context.syncedFollowers)) ? next : Code.NEWCONFIGNOQUORUM;
}

function validConfig(
  request: ReconfigRequest,
  context: Omit<ReconfigContext, "syncedFollowers">,
): QuorumConfig | number {
  const { view, zxid } = context;
  const { current, lastSeen } = view;
  if (lastSeen.version !== current.version) return Code.RECONFIGINPROGRESS;
  // A version beyond 2^53 is inexact, but never equals a real one.
  if (request.curConfigId !== -1 && request.curConfigId !== lastSeen.version) return Code.BADVERSION;
  const wanted = request.newMembers === null ? changed(lastSeen, request) : QuorumConfig.parse(request.newMembers);
  if (wanted === undefined || "error" in wanted) return Code.BADARGUMENTS;
  // Without multiAddress.enabled no server could restart on such a configuration.
  for (const member of wanted.members.values())
    if (member.quorumAddresses.length > 1 && !context.multiAddress) return Code.BADARGUMENTS;
  if (wanted.voters.length < (context.standaloneEnabled ? 2 : 1)) return Code.BADARGUMENTS;
  const next = wanted.withVersion(zxid);
  if (utf8Length(next.text()) > TEXT_MAX) return Code.BADARGUMENTS;
  // Every server reads the configuration from this text, and the leader asserts that it can.
  return "error" in QuorumConfig.parse(next.text()) ? Code.BADARGUMENTS : next;
}

/**
 * A server that has just become an observer is about to reconnect, and will not acknowledge. If it counted, the change
 * might never commit, and no leader could be elected while it is pending.
 */
function syncedVoters({ current, myId }: QuorumView, followers: ReadonlySet<number>): Set<number> {
  return new Set([...followers].filter((id) => membershipOf(id, current) !== "observer")).add(myId);
}

/** Leaving servers first, then joining ones. Undefined: some part of the request is malformed. */
function changed(base: QuorumConfig, request: ReconfigRequest): QuorumConfig | undefined {
  if (base.isHierarchical) return undefined;
  const members = new Map(base.members);
  for (const leaving of listOf(request.leavingServers)) {
    if (!/^-?\d{1,15}$/.test(leaving)) return undefined;
    members.delete(Number(leaving));
  }
  for (const joining of listOf(request.joiningServers)) {
    // The manual allows "5=" for "server.5=".
    const match = /^(?:server\.)?(\d{1,15})\s*=\s*(.*)$/.exec(joining);
    if (match === null) return undefined;
    const member = readMember(Number(match[1]), match[2]!);
    // A joining server needs a client address.
    if (typeof member === "string" || clientAddressesOf(member).length === 0) return undefined;
    const own = addressesOf(member);
    for (const other of members.values()) {
      if (other.id !== member.id && addressesOf(other).some((place) => own.includes(place))) return undefined;
    }
    members.set(member.id, member);
  }
  return new QuorumConfig(members, base.version);
}

/** Java: StringUtils.split, which drops blank parts. */
function listOf(text: string | null): string[] {
  if (text === null) return [];
  return text
    .split(",")
    .map((part) => part.trim())
    .filter((part) => part !== "");
}

/** Its addresses, without wildcards and loopback (Java: QuorumServer.excludedSpecialAddresses). */
function addressesOf(member: Member): Address[] {
  const places = [...member.quorumAddresses, ...member.electionAddresses, ...clientAddressesOf(member)];
  return places.filter((place) => !isLocal(place.slice(0, place.lastIndexOf(":"))));
}

function isLocal(host: string): boolean {
  return /^(0\.0\.0\.0|127\.\d+\.\d+\.\d+|localhost|\[0:0:0:0:0:0:0:[01]\])$/i.test(host);
}

/**
 * The leader once `next` is active. The present one stays if it still votes at the same quorum addresses. Otherwise it
 * is the voter that acknowledged the reconfig and the most proposals after it, so that the fewest are lost.
 *
 * `later` are the ACKs of those proposals, in zxid order. Without another candidate, the present leader is returned.
 */
export function designatedLeader(
  leader: number,
  before: QuorumConfig,
  next: QuorumConfig,
  reconfigAcks: AckSet,
  later: Iterable<AckSet>,
): number {
  if (next.isVoter(leader) && sameAddresses(before.members.get(leader), next.members.get(leader))) return leader;
  let candidates = reconfigAcks.ids().filter((id) => id !== leader && next.isVoter(id) && next.weightOf(id) > 0);
  candidates.sort((a, b) => a - b);
  for (const acks of later) {
    if (candidates.length <= 1) break;
    const remaining = candidates.filter((id) => acks.has(id));
    if (remaining.length === 0) break;
    candidates = remaining;
  }
  return candidates[0] ?? leader;
}

/** A server that is not in the configuration is a participant without a vote. */
export type Membership = "participant" | "observer";

export function membershipOf(id: number, config: QuorumConfig): Membership {
  return config.members.get(id)?.role ?? "participant";
}

export interface RoleChange {
  readonly membership: Membership;
  /** Its role ends, because its membership or the leader changes. */
  readonly ends: boolean;
  /** The leader that the reconfig named. If undefined, and the role ends, an election decides. */
  readonly leader: number | undefined;
}

/**
 * The effect of the change from `before` to `after` on a server in role `kind` under `leader`. `designated` is
 * undefined if the configuration came with UPTODATE and not with a commit.
 */
export function roleAfterReconfig(
  myId: number,
  kind: Role["kind"],
  leader: number,
  before: QuorumConfig,
  after: QuorumConfig,
  designated: number | undefined,
): RoleChange {
  const membership = membershipOf(myId, after);
  const stays = { membership, ends: false, leader };
  if (after.version <= before.version || after.sameMembers(before)) return stays;
  const roleChanges = kind === "leading" ? false : (membership === "observer") !== (kind === "observing");
  const leaderChanges =
    designated === undefined
      ? !before.isVoter(leader) ||
        !after.isVoter(leader) ||
        !sameAddresses(before.members.get(leader), after.members.get(leader))
      : designated !== leader;
  if (!roleChanges && !leaderChanges) return stays;
  return { membership, ends: true, leader: designated };
}

function sameAddresses(before: Member | undefined, after: Member | undefined): boolean {
  return before !== undefined && after !== undefined && before.quorumAddresses.join() === after.quorumAddresses.join();
}
