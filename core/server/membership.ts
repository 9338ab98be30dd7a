/**
 * Keeps this server's configuration consistent in memory, on disk and in /zookeeper/config (Java:
 * QuorumPeer.setQuorumVerifier, setLastSeenQuorumVerifier, processReconfig). With reconfiguration disabled,
 * configurations from other servers are ignored. Snapshots and logs may be copied from another ensemble, so a
 * configuration found in them is used ("counts") only if this ensemble proposed it (`isOwn`; own-members.ts decides).
 */
import type { Context } from "../actor.ts";
import type { ServerConfig } from "../config.ts";
import { invariant } from "../invariant.ts";
import type { Zxid } from "../base/zxid.ts";
import { epochOf, packZxid, ZXID_ZERO, zxidHex } from "../base/zxid.ts";
import { decodeUtf8, encodeUtf8 } from "../jute/utf8.ts";
import type { Bugs } from "../mutants.ts";
import { QuorumConfig } from "../quorum/config.ts";
import { QuorumView } from "../quorum/view.ts";
import type { DiskIo, DiskJob, DiskRunner } from "../storage/disk/disk-runner.ts";
import type { DataTree } from "../tree/data-tree.ts";
import { roleAfterReconfig } from "../zab/reconfig.ts";
import type { Role } from "../zab/role.ts";
import { DynamicConfigFiles } from "./dynamic-config.ts";
import type { FoundData } from "./own-members.ts";
import { OwnMembers } from "./own-members.ts";
import type { Audit } from "../verify.ts";

const NEWER_CONFIG_IN_DATA =
  "the data has a later configuration of this ensemble than the configuration files, and it counts";
const OTHER_CONFIG_IN_DATA =
  "the data comes from an ensemble with other members; those in the configuration files count";
const OTHER_CONFIG_AT_LEADER = "the configuration belongs to the history that is set aside; the leader's replaces it";

export class Membership {
  readonly view: QuorumView;
  /** Why this server cannot start, as one line for the operator. */
  readonly failure: string | undefined;
  readonly #enabled: boolean;
  readonly #files: DynamicConfigFiles;
  readonly #own: OwnMembers;
  readonly #bugs: Bugs;
  #replaced: QuorumConfig | undefined;

  constructor(config: ServerConfig, disk: DiskRunner, bugs: Bugs) {
    const { ensemble, serverId } = config;
    invariant(ensemble !== undefined, "a member has an ensemble");
    this.#enabled = config.reconfigEnabled;
    this.#own = new OwnMembers(disk, (...search) => this.#files.hasEarlier(...search));
    this.#files = new DynamicConfigFiles(config, disk, (cx, written) => this.#own.onWritten(cx, written));
    this.#bugs = bugs;
    const current = QuorumConfig.parse(ensemble.members);
    if ("error" in current) {
      this.failure = current.error;
      this.view = new QuorumView(serverId, QuorumConfig.EMPTY);
      return;
    }
    const proposed = this.#enabled ? parseOrNone(ensemble.proposedMembers) : undefined;
    const newer = proposed !== undefined && proposed.version > current.version ? proposed : current;
    this.view = new QuorumView(serverId, current, newer, bugs);
    if (!current.has(serverId)) this.failure = `myid is ${serverId}, but there is no line server.${serverId}`;
  }

  /** Whether the active configuration lists this server as an observer. A removed server follows, without a vote. */
  get isObserver(): boolean {
    return this.view.current.members.get(this.view.myId)?.role === "observer";
  }

  get isWriting(): boolean {
    return !this.#files.idle;
  }

  get ownFile(): OwnMembers["file"] {
    return this.#own.file;
  }

  *load(io: DiskIo, found: FoundData): DiskJob {
    if (!this.#enabled) return;
    yield* this.#files.makeDurable(io);
    yield* this.#own.load(io, this.view.current, found, this.view.lastSeen);
  }

  repeatFailedWrite(io: DiskIo): DiskJob {
    return this.#files.repeatFailedWrite(io);
  }

  isOwn(version: Zxid): boolean {
    return this.#bugs.copiedConfigCounts || this.#own.counts(version);
  }

  /**
   * Called when `tree` becomes this server's data, at startup or from its leader. A newer configuration of this
   * ensemble in the tree is treated as proposed, even without a `.next` file or a NEWLEADER that announces it.
   */
  onRecovered(cx: Context, tree: DataTree): void {
    const logged = configIn(tree);
    const { current, lastSeen } = this.view;
    if (this.#enabled && logged !== undefined && logged.version > lastSeen.version) {
      const fields = { version: zxidHex(logged.version), members: logged.linesForFile().join(",") };
      const counts = this.isOwn(logged.version);
      if (counts) this.propose(cx, logged);
      if (!logged.sameMembers(current))
        cx.facts.log("warn", counts ? NEWER_CONFIG_IN_DATA : OTHER_CONFIG_IN_DATA, fields);
    }
    this.#initConfigNode(cx, tree);
  }

  /** A reconfig txn in this server's history replaces the configuration `text`. Only a committed one is ever replaced. */
  onReplaced(text: Uint8Array | undefined): void {
    this.#replaced = configFrom(text) ?? this.#replaced;
  }

  /**
   * At a start, the file of the pending configuration may have outlived its txn. The one in `tree` is then committed if
   * the same leader went on to propose the pending one, or if a later leader has continued the history. In that
   * case, and if the files list its members, an older one in the log is not needed.
   */
  onStarted(tree: DataTree, replacedInLog: Uint8Array | undefined): void {
    const config = configIn(tree);
    const [logged, pending] = [config?.version ?? Infinity, this.view.lastSeen.version];
    const epoch = epochOf(logged as Zxid);
    const isContinued = epoch < epochOf(tree.lastProcessedZxid);
    if (logged < pending && (epoch === epochOf(pending) || isContinued)) this.onReplaced(tree.configData());
    else if (!(isContinued && config?.sameMembers(this.view.current) === true)) this.onReplaced(replacedInLog);
  }

  /**
   * Called before an election. If this server has missed the activation of the replaced configuration, it could lead
   * with quorums of an older one and of the pending one, while a quorum of the replaced one elects another leader.
   * Returns true if the members change.
   */
  activateReplaced(cx: Context, tree: DataTree): boolean {
    const config = this.#replaced;
    this.#replaced = undefined;
    if (config === undefined || config.version >= this.view.lastSeen.version) return false;
    return this.isOwn(config.version) && this.adopt(cx, config, tree);
  }

  onServing(cx: Context, epoch: number, tree: DataTree): void {
    if (!this.#enabled) return;
    // A DIFF may have written another ensemble's configuration into the config node.
    const logged = configIn(tree)?.version ?? ZXID_ZERO;
    if (logged > this.view.lastSeen.version) this.#initConfigNode(cx, tree);
    this.#own.onServing(cx, packZxid(epoch, 0));
  }

  /** Drops the pending configuration at the operator's command, although the log contains it. */
  dropProposed(cx: Context, tree: DataTree): void {
    cx.facts.log("error", "a loss of data is accepted: dropping a configuration", {
      version: zxidHex(this.view.lastSeen.version),
    });
    this.withdraw(cx);
    this.#own.disown(cx);
    this.#initConfigNode(cx, tree);
  }

  /**
   * Called before this server's history is set aside for the tree `received`. Versions are zxids, so they do not order
   * the configurations of two histories. A pending one that the leader lacks is dropped. An active one that is newer than
   * the leader's, or has its version and other members, gets version 0, and the leader's is pending. Returns true if either happens.
   */
  dropDiverged(cx: Context, received: DataTree): boolean {
    const { view } = this;
    const theirs = configIn(received);
    if (!this.#enabled || theirs === undefined) return false;
    const differs = (own: QuorumConfig): boolean =>
      own.version > theirs.version || (own.version === theirs.version && !own.sameMembers(theirs));
    if (view.current.version > ZXID_ZERO && differs(view.current)) {
      cx.facts.log("warn", OTHER_CONFIG_AT_LEADER, { members: theirs.linesForFile().join(",") });
      [view.current, view.lastSeen] = [view.current.withVersion(ZXID_ZERO), theirs];
      this.#files.propose(cx, theirs);
      this.#files.activate(cx, view.current);
    } else if (view.pending && differs(view.lastSeen)) this.withdraw(cx);
    else return false;
    this.#replaced = undefined;
    return true;
  }

  /**
   * Writes the active configuration into the config node, since no txn carries the first one, or one learned in an
   * election. A newer, pending one in the node stays: a learner that gets this tree has no other way to learn it.
   * Another ensemble's must not stay, because an empty learner would take it for this ensemble's.
   */
  #initConfigNode(cx: Context, tree: DataTree): void {
    const { current, lastSeen } = this.view;
    const logged = this.#enabled ? configIn(tree) : undefined;
    const isNewer = logged !== undefined && logged.version > current.version;
    if (isNewer && (logged.text() === lastSeen.text() || this.isOwn(logged.version))) return;
    tree.fillConfig(encodeUtf8(current.text()), current.version, cx.wall);
  }

  propose(cx: Context, config: QuorumConfig): void {
    if (!this.#enabled || config.version <= this.view.lastSeen.version) return;
    this.view.lastSeen = config;
    this.#files.propose(cx, config);
  }

  /** Drops a pending configuration that was never committed. Its file is rewritten, or it would return on a restart. */
  withdraw(cx: Context): void {
    const { view } = this;
    if (!this.#enabled || !view.pending) return;
    view.lastSeen = view.current;
    this.#files.propose(cx, view.current);
  }

  /** Returns true if this server's role or its leader changes. */
  activate(
    cx: Context,
    config: QuorumConfig,
    designated: number | undefined,
    leader: number,
    kind: Role["kind"] | undefined,
    tree: DataTree,
  ): boolean {
    const before = this.view.current;
    if (!this.#enabled || config.version <= before.version) return false;
    this.#enforce(cx, config, tree);
    cx.facts.log("info", "a new configuration is active", { version: zxidHex(config.version) });
    return kind !== undefined && roleAfterReconfig(this.view.myId, kind, leader, before, config, designated).ends;
  }

  /** Adopts a configuration from an election message. Returns true if its members differ. */
  adopt(cx: Context, config: QuorumConfig, tree: DataTree): boolean {
    const before = this.view.current;
    if (!this.#enabled || config.version <= before.version) return false;
    this.#enforce(cx, config, tree);
    return !config.sameMembers(before);
  }

  #enforce(cx: Context, config: QuorumConfig, tree: DataTree): void {
    this.view.current = config;
    if (this.view.lastSeen.version <= config.version) this.view.lastSeen = config;
    this.#files.activate(cx, config);
    this.#initConfigNode(cx, tree);
    cx.facts.activated(config.version);
  }

  verify(audit: Audit): void {
    this.#files.verify(audit);
  }
}

export function configIn(tree: DataTree): QuorumConfig | undefined {
  return configFrom(tree.configData());
}

export function configFrom(data: Uint8Array | undefined): QuorumConfig | undefined {
  return data && parseOrNone(decodeUtf8(data, 0, data.length));
}

function parseOrNone(text: string | undefined): QuorumConfig | undefined {
  if (text === undefined) return undefined;
  const config = QuorumConfig.parse(text);
  return "error" in config ? undefined : config;
}
