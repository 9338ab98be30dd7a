/**
 * The steps of a run in which an operator replaces histories. Each server is on one branch (branch.ts), whose state its
 * steps are checked in. It changes branch in these cases:
 * - An operator empties or restores it, or configures it after it was standalone. Its epochs and last zxid are read
 *   from its disk, and its branch is empty, or a copy of the backup's.
 * - It starts, elects or leads with members that its branch lacks, or before it has served since an operator's step on
 *   it. It gets a copy of its branch with its own configurations, so LoadConfig and Select cannot find one missing.
 * - It ends discovery after any operator's step or accepted loss, or on another branch than the last leader. It gets a
 *   copy of its branch without its new epoch and later ones, so it may use an epoch again.
 * - It accepts a DIFF, or has carried out TRUNC or SNAP. It joins its leader's branch.
 *
 * These take effect unchecked. `uncheckedSteps` counts each kind, and the premise `unchecked steps` is their sum:
 * - Vote, AckE and WriteCurrentEpoch of a server without a usable history, from an accepted loss until it has one;
 * - a vote for a candidate on another branch, if its zxid is the start of an epoch;
 * - the writes with which an observer lowers its epochs after it has set its history aside;
 * - the activation of a configuration that no branch has any longer, and the use of one that the server's lacks;
 * - the comparison of a recovered tree with the model, if the server has mixed two histories, or has files that were
 *   backed up during TRUNC or SNAP.
 */
import type { QuorumConfig } from "../../../core/quorum/config.ts";
import type { Peer } from "../../../core/server/peer/peer.ts";
import { CONFIG_PATH } from "../../../core/tree/paths.ts";
import { majorityOf } from "../../ensemble/electorate.ts";
import type { Action } from "../../spec/action.ts";
import { activate } from "../../spec/broadcast.ts";
import { ackE, lead } from "../../spec/discovery.ts";
import { vote } from "../../spec/election.ts";
import { epochOf, isCommitted, zxidOf } from "../../spec/histories.ts";
import type { Config, Link, Server, State, Term } from "../../spec/state.ts";
import { writeAcceptedEpoch, writeCurrentEpoch } from "../../spec/storage.ts";
import type { Branch } from "./branch.ts";
import { fork, modelOf } from "./branch.ts";
import type { Describe, ReportStep } from "./steps.ts";
import type { ZabSetup } from "./zab-steps.ts";
import { ZabSteps } from "./zab-steps.ts";
import type { Observer } from "../../faults/fact-listener.ts";
import type { RoleName, SyncMode } from "../../../core/actor.ts";

const AFTER_LOSS = "the choice of the best copy after an accepted loss";
const LOWERING = "the lowering of an observer's epochs";

export interface BranchSetup extends ZabSetup {
  readonly nameOf: (id: number, host: string) => string;
  readonly isStandalone: (host: string) => boolean;
}

/** Register it before the `ServerSteps`. */
export class BranchSteps extends ZabSteps implements Observer {
  declare state: Branch;
  declare readonly setup: BranchSetup;
  /** How many steps took effect unchecked, by kind. */
  readonly skipped: Map<string, number> = new Map();
  override readonly hasOneHistory = false;
  readonly #empty: Branch;
  readonly #branches = new WeakMap<Server | Term, Branch>();
  /** The branch of the last leader to end discovery, unless an operator has acted since. Only there is an epoch unique. */
  #latest: Branch | undefined;
  /** Every branch that has had a leader. */
  readonly #led: Branch[] = [];
  /** Observers that were sent a SNAP of another history with an earlier epoch than theirs, until they serve. */
  readonly #aheadOfLeader = new Set<string>();
  /** Servers whose configurations need not be those of their history, until they serve. */
  readonly #reconfigured = new Set<string>();
  /** Servers that vote for the best copy after an accepted loss, as if they were empty. */
  readonly #proxies = new Set<string>();
  /** Servers that have continued one history with another, until a SNAP. H2 judges that. */
  readonly #mixed = new Set<string>();
  /** The SNAPs of servers that have restarted as damaged. Only a salvage shows whether they have stored the tree. */
  readonly #unreadSnaps = new Map<string, { readonly branch: Branch; readonly zxid: number }>();

  constructor(setup: BranchSetup, report: ReportStep) {
    super(setup, report);
    this.#empty = this.state = fork((this as ZabSteps).state);
    for (const host of setup.names) this.restart(host);
  }

  branchOf(host: string): Branch {
    return this.#branches.get(this.server(host)) ?? this.#empty;
  }

  /** The branch of the files that the server writes. During a SNAP that is its leader's. Undefined if it has mixed two. */
  branchWrittenBy(host: string): Branch | undefined {
    const { link } = this.server(host);
    if (this.installing.has(host) && link?.install?.how === "SNAP") return this.#branches.get(link.term);
    return this.isPure(host) ? this.branchOf(host) : undefined;
  }

  /** An operator has changed the server's configuration files or its data. */
  reconfigure(host: string): void {
    this.#latest = undefined;
    this.#reconfigured.add(host);
  }

  /** Reads the variables of a stopped server from its disk, which has a history of `from`. */
  restart(host: string, from?: Branch, isDamaged = false): void {
    const { disks } = this.setup;
    const server = this.server(host);
    this.#move(server, fork(from ?? this.#empty));
    server.history = server.durable = isDamaged ? 0 : this.historyOf(disks.lastOf(host));
    for (const file of ["acceptedEpoch", "currentEpoch"] as const) server[file] = disks.writtenEpochOf(host, file) || 0;
    server.isDamaged = isDamaged;
    this.installing.delete(host);
    this.#unreadSnaps.delete(host);
    for (const servers of [this.#mixed, this.#proxies, this.#aheadOfLeader]) servers.delete(host);
    this.reconfigure(host);
  }

  /** A standalone server may use all remaining zxids of the last epoch in its directory. */
  onRecovered(host: string): void {
    if (!this.setup.isStandalone(host)) return;
    const branch = fork(this.branchOf(host));
    for (const [epoch, term] of branch.epochs)
      branch.epochs.set(epoch, { ...term, first: term.first || zxidOf(epoch, 1), history: zxidOf(epoch + 1, 0) - 1 });
    this.#move(this.server(host), branch);
  }

  /** Whether the server's tree has to equal the model of its branch. */
  isPure(host: string): boolean {
    return !this.#mixed.has(host);
  }

  onSynced(host: string, how: SyncMode): void {
    const server = this.actor(host);
    if (server === undefined) return;
    const { term, reported } = server.link!;
    const isEarlier = term.epoch < server.currentEpoch && this.#branches.get(term) !== this.state;
    if (how === "snap" && isEarlier) this.#aheadOfLeader.add(host);
    if (how === "diff") this.#join(server, reported);
  }

  onRole(host: string, role: RoleName, epoch: number): void {
    if (epoch === 0 || role === "readonly") return;
    for (const servers of [this.#reconfigured, this.#aheadOfLeader, this.#proxies]) servers.delete(host);
  }

  override actor(host: string): Server | undefined {
    const server = super.actor(host);
    if (server !== undefined) this.enter(server);
    return this.setup.isStandalone(host) ? undefined : server;
  }

  override enter(actor: Server | Term): void {
    this.state = this.#branches.get(actor) ?? this.branchOf("leader" in actor ? actor.leader : actor.name);
  }

  override nameOf(id: number, host: string): string {
    return this.setup.nameOf(id, host);
  }

  override configOf(_host: string, { version }: QuorumConfig): Config {
    return configAt(this.state, version);
  }

  override copyOf(host: string): Server {
    const copy = super.copyOf(host);
    this.#move(copy, this.branchOf(host));
    return copy;
  }

  /** A damaged server that has the best copy goes on with the readable part. */
  override acceptLoss(server: Server): void {
    // A server that leaves its role may be stopping, and then finishes its SNAP at the next start.
    if (server.isDamaged && this.changedAt.get(server.name) !== this.setup.now())
      this.endInstall(server, this.setup.peerOf(server.name)!);
    this.reconfigure(server.name);
    this.#proxies.add(server.name);
    if (server.isDamaged) server.durable = 0;
  }

  /** The epochs are read anew if the server was salvaging its files, or lowering its epochs. */
  override beforeRestart(server: Server, peer: Peer): void {
    const { name } = server;
    const { accepted, current } = peer.epochs;
    const isProxy = this.#proxies.has(name);
    const isLowered = accepted < server.acceptedEpoch || current < server.currentEpoch;
    if (isProxy ? current !== server.currentEpoch : isLowered && this.#aheadOfLeader.has(name)) {
      this.skip(isProxy ? AFTER_LOSS : LOWERING);
      server.currentEpoch = current;
      if (!isProxy) server.acceptedEpoch = accepted;
    }
    if (server === this.server(name)) this.#proxies.delete(name);
    this.readConfigs(server, peer);
  }

  /** The configurations start anew from the server's if an operator may have chosen those. */
  override readConfigs(server: Server, { view: { current, lastSeen } }: Peer): void {
    const { name } = server;
    // Until a joiner activates a configuration, it restarts with its operator's, beside the one that its leader sent.
    const isJoining = current.version === 0 && lastSeen.version > 0;
    const areKnown = (isJoining || this.#isKnown(current, name)) && this.#isKnown(lastSeen, name);
    if (!this.#reconfigured.has(name) && areKnown) return;
    if (!this.#reconfigured.has(name)) this.skip("configurations that the server's history lacks");
    const config: Config = { ...majorityOf(this.#votersOf(current, name)), version: 0, base: undefined };
    const pending: Config = { ...majorityOf(this.#votersOf(lastSeen, name)), version: lastSeen.version, base: config };
    const configs = lastSeen.sameMembers(current) ? [config] : [config, pending];
    this.#move(server, { ...fork(this.state), config, configs });
    server.config = config;
  }

  override select(term: Term, epoch: number, restores = false): void {
    if (term.phase === "discovery" && this.state !== this.#latest) {
      const branch = (this.#latest = fork(this.state));
      this.#led.push(branch);
      for (const used of branch.epochs.keys()) if (used >= epoch) branch.epochs.delete(used);
      if (this.#mixed.has(term.leader)) branch.txns.clear();
      this.#branches.set(term, branch);
      this.#move(this.server(term.leader), branch);
    }
    super.select(term, epoch, restores);
  }

  override finishInstall(link: Link): void {
    const pending = this.installing.has(link.learner.name) ? link.install : undefined;
    super.finishInstall(link);
    if (pending !== undefined) this.#onInstalled(link.learner, pending);
  }

  override install(learner: Server): void {
    const pending = learner.link!.install!;
    super.install(learner);
    this.#onInstalled(learner, pending);
  }

  override endInstall(server: Server, peer: Peer): void {
    const { name, link } = server;
    const theirs = this.installing.has(name) && link?.install?.how === "SNAP" && this.#branches.get(link.term);
    super.endInstall(server, peer);
    if (this.applied(name, peer) < 0)
      return void (theirs && this.#unreadSnaps.set(name, { branch: theirs, zxid: link.install!.zxid }));
    const unread = this.#unreadSnaps.get(name);
    this.#unreadSnaps.delete(name);
    if (unread === undefined || this.applied(name, peer, unread.branch) !== unread.zxid) return;
    const hasTreeOf = (branch: Branch): boolean => {
      const model = modelOf(branch, unread.zxid);
      return model !== undefined && model.difference(peer.database!.tree, CONFIG_PATH) === undefined;
    };
    if (hasTreeOf(unread.branch) && !hasTreeOf(this.state)) this.#move(server, unread.branch);
  }

  /** A SNAP of another history may have the zxid that the server had before. */
  override hasInstalled(server: Server, peer: Peer): boolean {
    const { name, link } = server;
    const theirs = link && this.#branches.get(link.term);
    if (link?.install?.how !== "SNAP" || theirs === undefined || theirs === this.state)
      return super.hasInstalled(server, peer);
    if (this.applied(name, peer, theirs) !== link.install.zxid) return false;
    if (server.isDamaged || this.applied(name, peer) !== server.history) return true;
    const { tree, sessions } = peer.database!;
    const isFuzzy = this.setup.disks.mayBeFuzzy(name, tree.lastProcessedZxid);
    const model = modelOf(theirs, link.install.zxid);
    return (
      isFuzzy || (model?.difference(tree, CONFIG_PATH) ?? model?.sessionDifference(sessions.committed())) === undefined
    );
  }

  override take<Args>(host: string, action: Action<Args, State>, args: NoInfer<Args>, describe: Describe): void {
    if ((action as unknown) === activate && this.server(host).isLooking)
      return this.#activateHeard(this.server(host), describe);
    super.take(host, action, args, describe);
    if ((action as unknown) === lead) this.#branches.set(this.server(host).term!, this.state);
  }

  override check<Args>(host: string, action: Action<Args, State>, args: NoInfer<Args>, describe: Describe): void {
    const kind = this.#whyUnchecked(this.server(host), action, args);
    if (kind === undefined) super.check(host, action, args, describe);
    else this.skip(kind);
  }

  skip(kind: string): void {
    if (!this.isOff) this.skipped.set(kind, (this.skipped.get(kind) ?? 0) + 1);
  }

  #whyUnchecked(server: Server, action: unknown, args: unknown): string | undefined {
    const { name } = server;
    if (this.#proxies.has(name) && (action === vote || action === ackE || action === writeCurrentEpoch))
      return AFTER_LOSS;
    if (action === vote) {
      // Only the candidate's branch knows which history the start of an epoch names.
      const { candidate, zxid } = args as { candidate: string; zxid: number };
      const isEpochStart = zxid > 0 && zxid === zxidOf(epochOf(zxid), 0);
      return isEpochStart && this.branchOf(candidate) !== this.state ? "votes across histories" : undefined;
    }
    if (action === writeAcceptedEpoch || action === writeCurrentEpoch) {
      const present = action === writeAcceptedEpoch ? server.acceptedEpoch : server.currentEpoch;
      const isLowered = this.#aheadOfLeader.has(name) && (args as { epoch: number }).epoch < present;
      return isLowered ? LOWERING : undefined;
    }
    return undefined;
  }

  /** An election message may bring the configuration of another branch. Some branch must have committed it. */
  #activateHeard(server: Server, describe: Describe): void {
    const { name } = server;
    const { current } = this.setup.peerOf(name)!.view;
    const own = this.state;
    const knowing = [own, ...this.#led, ...this.setup.names.map((host) => this.branchOf(host))].filter((branch) =>
      this.#isKnown(current, name, branch),
    );
    const branch = knowing.find((one) => isCommitted(one, configAt(one, current.version))) ?? knowing[0];
    if (branch !== own) this.#reconfigured.add(name);
    server.config = { ...majorityOf(this.#votersOf(current, name)), version: 0, base: undefined };
    if (branch === undefined) return this.skip("configurations of a history that is gone");
    this.state = branch;
    super.take(name, activate, { server, config: configAt(branch, current.version), applied: undefined }, describe);
    this.state = own;
  }

  #votersOf({ voters }: QuorumConfig, host: string): string[] {
    return voters.map((id) => this.nameOf(id, host)).sort((a, b) => (a < b ? -1 : 1));
  }

  #isKnown(config: QuorumConfig, host: string, branch: Branch = this.state): boolean {
    return configAt(branch, config.version).voters.toSorted().join() === this.#votersOf(config, host).join();
  }

  #move(server: Server, branch: Branch): void {
    this.#branches.set(server, (this.state = branch));
  }

  #onInstalled(learner: Server, { how, zxid }: NonNullable<Link["install"]>): void {
    if (how === "TRUNC") return this.#join(learner, learner.history === zxid ? zxid : undefined);
    this.#move(learner, this.#branches.get(learner.link!.term)!);
    if (learner !== this.server(learner.name)) return;
    this.#mixed.delete(learner.name);
    this.#proxies.delete(learner.name);
  }

  /** The learner goes on from `history`, as its leader's branch names it. */
  #join(learner: Server, history: number | undefined): void {
    const theirs = this.#branches.get(learner.link!.term)!;
    if (theirs === this.state || history === undefined) return;
    if (String(this.state.txns.get(learner.history)) !== String(theirs.txns.get(history)))
      this.#mixed.add(learner.name);
    if (learner.history !== history) learner.history = learner.durable = history;
    this.#move(learner, theirs);
  }
}

/** A branch's first configuration has whatever version its operator's files had. */
function configAt({ configs }: State, version: number): Config {
  return configs.find((config) => config.version === version) ?? configs[0]!;
}
