/** Takes the specification's action for each transition and each durable write of a server. */
import type { DiskOutcome, RoleName, ServerMark, SyncMode } from "../../../core/actor.ts";
import { ACCEPT_LOSS_REQUEST } from "../../../core/server/loss-request.ts";
import { LOSS_EPOCH_JUMP } from "../../../core/storage/member/epochs.ts";
import { readConfig } from "../../model/config-model.ts";
import { accept, activate, commit, deliver, propose, serve } from "../../spec/broadcast.ts";
import { lead } from "../../spec/discovery.ts";
import { elect, look, stop } from "../../spec/election.ts";
import { configIn, deciding, epochOf, previous, TXNS_MAX, truncated } from "../../spec/histories.ts";
import type { Server, State, Term } from "../../spec/state.ts";
import { loadConfig, persist, restart } from "../../spec/storage.ts";
import { establish } from "../../spec/synchronization.ts";
import type { DiskRequest } from "../../world/disk/disk.ts";
import { restoreNotedBy } from "../../workload/admin.ts";
import type { ZabSteps } from "./zab-steps.ts";
import { formatLink, formatServer, mentionAll } from "./zab-steps.ts";
import type { Peer } from "../../../core/server/peer/peer.ts";
import { EpochSteps } from "./epoch-steps.ts";
import { Steps } from "./steps.ts";
import type { Observer } from "../../faults/fact-listener.ts";
import type { Fault } from "../../faults/table.ts";
import type { Finding, ReportViolation } from "../../base/finding.ts";
import { finding } from "../../base/finding.ts";

/** Register it after the `DiskTruth`. */
export class ServerSteps implements Observer {
  readonly #steps: ZabSteps;
  readonly #recovered = new WeakSet<Peer>();
  /** Servers that have recovered since their last start. */
  readonly #running = new Set<string>();
  readonly #epochs: EpochSteps;
  /** An operator has allowed a loss of data, with a command or a setting. */
  #isLossAllowed = false;
  /** For a server whose disk is ahead of what it knows to be durable: the last txn that it knows of. */
  readonly #knownDurable = new Map<string, number>();
  /** Servers from which a fault has removed logs since their last recovery. */
  readonly #withoutLogs = new Set<string>();

  constructor(steps: ZabSteps) {
    this.#steps = steps;
    this.#epochs = new EpochSteps(steps);
  }

  onPromised(host: string, epoch: number): void {
    const server = this.#steps.actor(host);
    if (server === undefined) return;
    // A running server's write is taken from its disk.
    if (this.#running.has(host)) this.#epochs.relies(server, "acceptedEpoch");
    else this.#epochs.take(this.#steps, server, epoch, server.currentEpoch, "restarts with");
  }

  onMark(host: string, mark: ServerMark, learner?: string): void {
    const term = mark === "pingHeld" ? this.#steps.actor(host)?.term : undefined;
    if (term !== undefined)
      this.#steps.heldPings
        .of(host)
        .of(this.#steps.nameOf(Number(learner), host))
        .push(term.committed);
  }

  onAdopted(host: string): void {
    const server = this.#steps.actor(host);
    if (server !== undefined) this.#epochs.relies(server, "currentEpoch");
  }

  onSynced(host: string, how: SyncMode, zxid: number): void {
    if (how !== "diff") this.#knownDurable.delete(host);
    if (how !== "diff" && !this.#steps.isOff) this.#steps.installing.set(host, zxid);
  }

  onDurable(host: string, zxid: number): void {
    this.#steps.notifiedDurable.set(host, zxid);
    this.#knownDurable.delete(host);
  }

  onAcknowledged(host: string, zxid: number): void {
    if (zxid > (this.#knownDurable.get(host) ?? zxid)) this.#knownDurable.set(host, zxid);
  }

  onFault(fault: Fault): void {
    if (fault.kind === "loseFiles" && (fault.files === "logs" || fault.files === "newestLog"))
      this.#withoutLogs.add(fault.host);
  }

  onDiskOp(host: string, request: DiskRequest, outcome: DiskOutcome): void {
    const [server, { verb, name }] = [this.#steps.actor(host), request];
    if (server === undefined || !this.#running.has(host)) return;
    this.#epochs.onDiskOp(server, request, outcome);
    const restored = restoreNotedBy(request);
    if (restored !== undefined) this.#steps.select(this.#termOf(server), epochOf(restored), true);
    if (outcome.kind === "failed") return;
    this.#isLossAllowed ||= name === ACCEPT_LOSS_REQUEST;
    if (verb === "syncDirectory" || (verb === "sync" && name.includes("/log."))) this.#persist(server);
    this.#noteLoss(server);
  }

  onExit(host: string): void {
    const steps = this.#steps;
    if (!steps.state.servers.has(host)) return;
    this.#epochs.onExit(host);
    stop.effect!({ server: steps.server(host) }, steps.state);
    for (const table of [this.#running, steps.serving, steps.lastTerms, steps.pastLeaders, steps.lastRounds])
      table.delete(host);
  }

  /** Checks a server that has started on a copy of the disk of `host`. It need not find the txns after `least`. */
  checkRestart(host: string, copy: Peer, did: Finding, least: number | undefined, report: ReportViolation): void {
    const steps = this.#steps;
    this.#readProposedConfig(host, copy);
    const server = steps.copyOf(host);
    server.durable = truncated(
      steps.state,
      server.durable,
      Math.min(steps.historyOf(least ?? server.durable), server.durable),
    );
    if (steps.installing.has(host) && steps.hasInstalled(server, copy)) steps.install(server);
    steps.beforeRestart(server, copy);
    if (!steps.isOff)
      this.#restart(new Steps(steps.state, (invariant, what) => report(invariant, what)), server, copy, did);
  }

  /** A server that accepts a loss skips many epochs, without a leader that has asked for them. */
  #noteLoss(server: Server): void {
    if (this.#isLossAllowed && server.isLooking && server.acceptedEpoch >= server.currentEpoch + LOSS_EPOCH_JUMP)
      this.#steps.acceptLoss(server);
  }

  /** The file of a proposed configuration may be all that is left of its txn. */
  #readProposedConfig(host: string, { ensemble }: Peer): void {
    const config = readConfig(ensemble.proposedMembers ?? "");
    this.#steps.onSeen(host, config.version, config);
  }

  onElected(host: string, leader: number): void {
    const [steps, server] = [this.#steps, this.#steps.actor(host)];
    if (server === undefined) return;
    const candidate = steps.nameOf(leader, host);
    const peer = steps.setup.peerOf(server.name)!;
    steps.readConfigs(server, peer);
    const newest = steps.configOf(server.name, peer.view.lastSeen);
    steps.take(server.name, elect, { server, candidate, newest }, () => [
      finding`elects ${{ host: candidate }} in round ${server.round}`,
    ]);
  }

  onRecovered(host: string): void {
    const server = this.#steps.actor(host);
    if (server === undefined) return;
    const peer = this.#steps.setup.peerOf(server.name)!;
    this.#readProposedConfig(server.name, peer);
    this.#steps.unseen.delete(server.name);
    this.#dropUnmarkedLog(server);
    this.#steps.endInstall(server, peer);
    this.#steps.beforeRestart(server, peer);
    this.#restart(this.#steps, server, peer, "restarts");
    this.#running.add(server.name);
    this.#isLossAllowed ||= peer.ensemble.recoverFromBestCopy === true;
    this.#noteLoss(server);
  }

  #historyOf({ database }: Peer): number | undefined {
    const zxid = database!.tree.lastProcessedZxid;
    return zxid < 0 ? undefined : this.#steps.historyOf(zxid);
  }

  #restart(steps: Steps<State>, server: Server, peer: Peer, did: Finding | string): void {
    const history = this.#historyOf(peer);
    steps.take(server.name, restart, { server, history }, () => [
      finding`${did} with txns up to ${{ zxid: history! }}`,
      finding`it had txns up to ${{ zxid: server.history }}, durable up to ${{ zxid: server.durable }}`,
    ]);
    this.#epochs.take(steps, server, peer.epochs.accepted, peer.epochs.current, finding`${did} with`);
    const { current, lastSeen } = peer.view;
    const active = this.#steps.configOf(server.name, current, steps);
    const newest = this.#steps.configOf(server.name, lastSeen, steps);
    const configs = finding`the active configuration ${{ zxid: current.version }} and the newest ${{ zxid: lastSeen.version }}`;
    // A process reads its configuration files once. It may have replaced them when it recovers again, after a salvage.
    const stored = this.#recovered.has(peer) ? 0 : readConfig(peer.ensemble.members).version;
    this.#recovered.add(peer);
    steps.take(server.name, loadConfig, { server, active, newest, isStored: current.version >= stored }, () => [
      finding`${did} with ${configs}`,
      formatServer(server),
    ]);
  }

  /**
   * A new log is synced, then marked, and only then acknowledged. If a fault removes it before its mark, the disk is
   * that of a server that never logged its txns. No start can notice that, and no quorum has counted them.
   */
  #dropUnmarkedLog(server: Server): void {
    const { state, setup } = this.#steps;
    const known = this.#knownDurable.get(server.name) ?? server.durable;
    this.#knownDurable.delete(server.name);
    if (!this.#withoutLogs.delete(server.name)) return;
    while (server.durable > known && !setup.disks.holds(server.name, server.durable))
      server.durable = previous(state, server.durable);
  }

  /** The durable part ends before the first txn that a power loss could take. */
  #persist(server: Server): void {
    const steps = this.#steps;
    if (steps.isOff || steps.installing.has(server.name)) return;
    let zxid = server.history;
    for (let at = zxid, left = TXNS_MAX; at > server.durable; left--) {
      if (left === 0) return steps.fail("D5", finding`${{ server: server.name }} has txns that no leader has proposed`);
      const isDurable = steps.setup.disks.holds(server.name, at);
      at = previous(steps.state, at);
      if (!isDurable) zxid = at;
    }
    if (zxid <= server.durable) return;
    if (!this.#knownDurable.has(server.name)) this.#knownDurable.set(server.name, server.durable);
    steps.take(server.name, persist, { server, zxid }, () => [finding`has made ${{ zxid }} durable`]);
  }

  onRole(name: string, role: RoleName, epoch: number): void {
    const [steps, server] = [this.#steps, this.#steps.actor(name)];
    if (server === undefined || role === "readonly") return;
    steps.serving.delete(name);
    steps.changedAt.set(name, steps.setup.now());
    if (role === "looking") {
      // A server that is stopping may still finish an installation, at its next start.
      const peer = steps.setup.peerOf(name)!;
      if (this.#running.has(name) && steps.hasInstalled(server, peer)) steps.endInstall(server, peer);
      if (server.term !== undefined) steps.lastTerms.set(name, server.term);
      steps.pastLeaders.of(name).add(server.elected).add(server.designated);
      // Votes of the election before this role may still wait for a connection.
      const round = steps.lastRounds.get(name);
      if (!server.isLooking && round !== undefined) steps.lastRounds.set(name, round + 1);
      look.effect!({ server }, steps.state);
      return this.#running.has(name) ? this.#noteLoss(server) : undefined;
    }
    server.isLooking = false;
    if (epoch > 0) {
      steps.serving.add(name);
      const history = steps.applied(name);
      steps.take(name, serve, { server, history }, () => [
        finding`serves in epoch ${epoch} with ${{ zxid: history }}`,
        server.link && formatLink(server.link),
      ]);
    } else if (role === "leading") {
      steps.installing.delete(name);
      steps.notifiedDurable.delete(name);
      const peer = steps.setup.peerOf(name)!;
      steps.readConfigs(server, peer);
      const config = steps.configOf(name, peer.view.lastSeen);
      steps.take(name, lead, { server, config }, () => ["begins to lead"]);
    }
  }

  onLogged(name: string, zxid: number): void {
    const { link, history = 0 } = this.#steps.actor(name) ?? {};
    if (link === undefined) return;
    const isInstalling = this.#steps.installing.has(name);
    if (isInstalling) this.#steps.finishInstall(link);
    // A learner applies a txn before it logs it if it has to check the digest first, and a logless one only applies.
    if (zxid <= (isInstalling ? link.learner.history : history)) return;
    this.#steps.take(name, accept, { link, zxid }, () => [finding`accepts ${{ zxid }}`, formatServer(link.learner)]);
  }

  onEstablished(host: string, epoch: number): void {
    const server = this.#steps.actor(host);
    if (server === undefined) return;
    const term = this.#termOf(server);
    this.#steps.select(term, epoch);
    this.#steps.take(server.name, establish, { server, term }, () => [
      finding`establishes epoch ${epoch}`,
      formatAcks(server, term, 0),
    ]);
  }

  onProposed(host: string, zxid: number): void {
    const server = this.#steps.actor(host);
    if (server === undefined) return;
    const term = this.#termOf(server);
    this.#steps.unseen.of(server.name).set(zxid, { term, wall: this.#steps.setup.wallOf(server.name) });
    this.#steps.take(server.name, propose, { server, term, zxid }, () => [
      finding`proposes ${{ zxid }} after ${{ zxid: term.history }}`,
    ]);
  }

  onCommitted(host: string, zxid: number): void {
    const server = this.#steps.actor(host);
    if (server === undefined) return;
    const [{ link }, term] = [server, this.#termOf(server)];
    if (link !== undefined) {
      this.onLogged(host, zxid);
      return this.#steps.take(host, deliver, { link, zxid }, () => [finding`applies ${{ zxid }}`, formatLink(link)]);
    }
    this.#steps.take(server.name, commit, { server, term, zxid }, () => [
      finding`commits ${{ zxid }}`,
      finding`${formatAcks(server, term, zxid)}${formatPending(this.#steps.state, term, zxid)}`,
    ]);
  }

  #termOf({ name, term }: Server): Term {
    return term ?? this.#steps.lastTerms.get(name)!;
  }

  onActivated(host: string): void {
    const [steps, server] = [this.#steps, this.#steps.actor(host)];
    if (server === undefined) return;
    const { current } = steps.setup.peerOf(server.name)!.view;
    steps.changedAt.set(server.name, steps.setup.now());
    const applied = steps.serving.has(server.name) ? steps.applied(server.name) : undefined;
    // Versions do not order the configurations of two histories.
    const mayBeOlder = !this.#running.has(server.name) || !steps.hasOneHistory;
    const args = { server, config: steps.configOf(server.name, current), applied, mayBeOlder };
    steps.take(server.name, activate, args, () => [
      finding`activates configuration ${{ zxid: current.version }}`,
      formatServer(server),
    ]);
  }
}

function formatPending(state: State, { config }: Term, zxid: number): string {
  const voters = deciding(state, configIn(state, zxid, config)).map((one) => `{${one.voters.join(", ")}}`);
  return voters.length > 1 ? `; a reconfiguration needs quorums of both ${voters.join(" and ")}` : "";
}

function formatAcks({ name, durable }: Server, { acks }: Term, zxid: number): Finding {
  const names = [[name, durable] as const, ...acks].flatMap(([one, last]) => (last >= zxid ? [one] : []));
  return finding`acknowledged by ${mentionAll(names)}`;
}
