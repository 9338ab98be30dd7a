/** Takes the specification's action for each transition (`fact`, `log`) and each durable write (`did`) of a server. */
import type { DiskOutcome } from "../../../core/actor.ts";
import { LOSS_ACCEPTED } from "../../../core/server/accepted-loss.ts";
import { EPOCH_NOT_WRITTEN } from "../../../core/storage/epochs.ts";
import { RESTORE_STORED } from "../../../core/storage/restore-files.ts";
import { formatZxid } from "../../base/names.ts";
import { majorityOf } from "../../ensemble/electorate.ts";
import type { FactListener } from "../../faults/simulator.ts";
import { accept, activate, commit, deliver, propose, serve } from "../../spec/broadcast.ts";
import { lead } from "../../spec/discovery.ts";
import { elect } from "../../spec/election.ts";
import { epochOf, previous, truncated } from "../../spec/histories.ts";
import type { Server, State, Term } from "../../spec/state.ts";
import { loadConfig, persist, restart, writeAcceptedEpoch, writeCurrentEpoch } from "../../spec/storage.ts";
import { establish } from "../../spec/synchronization.ts";
import type { DiskRequest } from "../../world/disk/disk.ts";
import type { FactName } from "../../world/host/facts.ts";
import { ROLE_CODES, SYNC_CODES } from "../../world/host/facts.ts";
import type { ZabSteps } from "./zab-steps.ts";
import { formatLink, formatServer } from "./zab-steps.ts";
import type { Peer } from "../../../core/server/peer.ts";
import type { ReportStep } from "./steps.ts";
import type { ReportViolation } from "../../base/report-violation.ts";
import { Steps } from "./steps.ts";

const SUBSCRIBED_EVENTS = [
  "promised",
  "adopted",
  "recovered",
  "role",
  "synced",
  "logged",
  "established",
  "proposed",
  "committed",
  "activated",
] as const;

/** Register it after the `DiskTruth`. */
export class ServerSteps implements FactListener {
  readonly hears: readonly FactName[] = SUBSCRIBED_EVENTS;
  readonly #steps: ZabSteps;
  /** Servers that have recovered since their last start. */
  readonly #running = new Set<string>();
  readonly #serving = new Set<string>();
  /** The last currentEpoch that each server has put in place. It is checked then, since it may be durable at once. */
  readonly #adopting = new Map<string, number>();
  /** The violation of such a write waits until the write has ended, so that a timeline shows it. */
  readonly #held = new Map<string, Parameters<ReportStep>>();
  /** The epoch files of each server that it has not replaced since a write failed. See {@link #onWriteFailed}. */
  readonly #uncertain = new Map<string, Set<string>>();

  constructor(steps: ZabSteps) {
    this.#steps = steps;
  }

  fact(host: string, fact: FactName, a: number | bigint, b: number): void {
    const server = this.#steps.state.servers.get(host);
    if (server === undefined || this.#steps.isOff) return;
    const [name, value] = [fact as (typeof SUBSCRIBED_EVENTS)[number], Number(a)];
    switch (name) {
      case "promised":
        // A running server's write is taken from its disk.
        if (!this.#running.has(host)) this.#onEpochs(this.#steps, server, value, server.currentEpoch, "restarts with");
        return;
      case "adopted":
        return this.#reportHeld(host);
      case "recovered":
        return this.#onRecovered(server);
      case "role":
        return this.#onRole(server, value, b);
      case "synced":
        return void (value !== SYNC_CODES.diff && this.#steps.installing.set(host, b));
      case "logged":
        return this.#accept(server, value);
      case "established":
        return this.#onEstablished(server, server.term!, value);
      case "proposed":
        return this.#onProposed(server, server.term!, value);
      case "committed":
        return server.term === undefined ? this.#deliver(server, value) : this.#commit(server, server.term, value);
      case "activated":
        return this.#onActivated(server, value);
      default:
        name satisfies never;
    }
  }

  log(host: string, _level: string, message: string, fields: Readonly<Record<string, unknown>> = {}): void {
    const steps = this.#steps;
    const server = steps.state.servers.get(host);
    if (server === undefined) return;
    if (message === "a leader is elected") {
      const [candidate, round] = [steps.nameOf(Number(fields["leader"]), host), Number(fields["round"])];
      steps.readConfigs(server, steps.setup.peerOf(host)!);
      steps.take(host, elect, { server, candidate, round }, () => [`elects ${candidate} in round ${round}`]);
    } else if (message === RESTORE_STORED) steps.select(server.term!, epochOf(Number(fields["zxid"])), true);
    else if (message === EPOCH_NOT_WRITTEN) this.#onWriteFailed(server);
    else if (message === LOSS_ACCEPTED) steps.acceptLoss(server);
  }

  did(host: string, { verb, name, otherName }: DiskRequest, outcome: DiskOutcome): void {
    if (outcome.kind === "failed" || !this.#running.has(host) || this.#steps.isOff) return;
    const server = this.#steps.server(host);
    if (verb === "rename" && otherName.endsWith("/currentEpoch")) this.#onAdopting(server);
    const { disks } = this.#steps.setup;
    const uncertain = this.#uncertain.get(host);
    if (verb === "rename") uncertain?.delete(otherName.slice(otherName.lastIndexOf("/") + 1));
    if (verb === "syncDirectory") {
      const epochIn = (file: "acceptedEpoch" | "currentEpoch"): number =>
        uncertain?.has(file) === true ? server[file] : disks.epochOf(host, file);
      this.#onEpochs(this.#steps, server, epochIn("acceptedEpoch"), epochIn("currentEpoch"), "writes");
    }
    if (verb === "syncDirectory" || (verb === "sync" && name.includes("/log."))) this.#persist(server);
  }

  ended(host: string): void {
    this.#reportHeld(host);
    this.#running.delete(host);
    this.#uncertain.delete(host);
    this.#serving.delete(host);
  }

  /** Checks a server that has started on a copy of the disk of `host`. It need not find the txns after `least`. */
  checkRestart(host: string, copy: Peer, did: string, least: number | undefined, report: ReportViolation): void {
    const steps = this.#steps;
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

  #reportHeld(host: string): void {
    const [invariant, what] = this.#held.get(host) ?? [];
    if (this.#held.delete(host)) this.#steps.fail(invariant!, what!);
  }

  #onRecovered(server: Server): void {
    const peer = this.#steps.setup.peerOf(server.name)!;
    this.#steps.endInstall(server, peer);
    this.#steps.beforeRestart(server, peer);
    this.#restart(this.#steps, server, peer, "restarts");
    this.#running.add(server.name);
  }

  #historyOf({ database }: Peer): number | undefined {
    const zxid = database!.tree.lastProcessedZxid;
    return zxid < 0 ? undefined : this.#steps.historyOf(zxid);
  }

  #restart(steps: Steps<State>, server: Server, peer: Peer, did: string): void {
    const history = this.#historyOf(peer);
    steps.take(server.name, restart, { server, history }, () => [
      `${did} with txns up to ${formatZxid(history!)}`,
      `it had txns up to ${formatZxid(server.history)}, durable up to ${formatZxid(server.durable)}`,
    ]);
    this.#onEpochs(steps, server, peer.epochs.accepted, peer.epochs.current, `${did} with`);
    const { current, lastSeen } = peer.view;
    const [active, newest] = [this.#steps.configOf(current.version), this.#steps.configOf(lastSeen.version)];
    const configs = `the active configuration ${formatZxid(current.version)} and the newest ${formatZxid(lastSeen.version)}`;
    steps.take(server.name, loadConfig, { server, active, newest }, () => [
      `${did} with ${configs}`,
      formatServer(server),
    ]);
  }

  #onEpochs(steps: Steps<State>, server: Server, acceptedEpoch: number, currentEpoch: number, did: string): void {
    const { name } = server;
    if (acceptedEpoch !== server.acceptedEpoch) {
      steps.take(name, writeAcceptedEpoch, { server, epoch: acceptedEpoch }, () => [
        `${did} acceptedEpoch ${acceptedEpoch}`,
        formatServer(server),
      ]);
    }
    if (currentEpoch === server.currentEpoch) return;
    const args = { server, epoch: currentEpoch };
    const isChecked = currentEpoch > server.currentEpoch && currentEpoch === this.#adopting.get(name);
    if (isChecked) writeCurrentEpoch.effect!(args, steps.state);
    else steps.take(name, writeCurrentEpoch, args, () => [`${did} currentEpoch ${currentEpoch}`, formatServer(server)]);
  }

  /** A failed write may reach the disk anyway. No peer has heard of it, so it is a step only if a restart finds it. */
  #onWriteFailed(server: Server): void {
    const { accepted, current } = this.#steps.setup.peerOf(server.name)!.epochs;
    server.acceptedEpoch = Math.min(server.acceptedEpoch, accepted);
    server.currentEpoch = Math.min(server.currentEpoch, current);
    this.#uncertain.set(server.name, new Set(["acceptedEpoch", "currentEpoch"]));
  }

  #onAdopting(server: Server): void {
    const steps = this.#steps;
    const epoch = steps.setup.disks.writtenEpochOf(server.name, "currentEpoch");
    const violation = steps.firstViolationOf(() => {
      if (server.link !== undefined) steps.finishInstall(server.link);
      if (server.term !== undefined) steps.select(server.term, epoch);
      steps.check(server.name, writeCurrentEpoch, { server, epoch }, () => [
        `writes currentEpoch ${epoch}`,
        formatServer(server),
      ]);
    });
    if (violation !== undefined) this.#held.set(server.name, violation);
    this.#adopting.set(server.name, epoch);
  }

  /** The durable part ends before the first txn that a power loss could take. */
  #persist(server: Server): void {
    const steps = this.#steps;
    if (steps.installing.has(server.name)) return;
    let zxid = server.history;
    for (let at = zxid; at > server.durable;) {
      const isDurable = steps.setup.disks.holds(server.name, at);
      at = previous(steps.state, at);
      if (!isDurable) zxid = at;
    }
    if (zxid > server.durable)
      steps.take(server.name, persist, { server, zxid }, () => [`has made ${formatZxid(zxid)} durable`]);
  }

  #onRole(server: Server, role: number, epoch: number): void {
    const steps = this.#steps;
    const { name } = server;
    if (role === ROLE_CODES.readonly) return;
    this.#serving.delete(name);
    if (role === ROLE_CODES.looking) {
      // A server that is stopping may still finish an installation, at its next start.
      const peer = steps.setup.peerOf(name)!;
      if (this.#running.has(name) && steps.hasInstalled(server, peer)) steps.endInstall(server, peer);
      return void steps.looking.add(name);
    }
    steps.looking.delete(name);
    if (epoch > 0) {
      this.#serving.add(name);
      const history = steps.applied(name);
      steps.take(name, serve, { server, history }, () => [
        `serves in epoch ${epoch} with ${formatZxid(history)}`,
        server.link && formatLink(server.link),
      ]);
    } else if (role === ROLE_CODES.leading) {
      steps.installing.delete(name);
      if (server.term !== undefined) steps.lastTerms.set(name, server.term);
      const peer = steps.setup.peerOf(name)!;
      steps.readConfigs(server, peer);
      const config = steps.configOf(peer.view.lastSeen.version);
      steps.take(name, lead, { server, config }, () => ["begins to lead"]);
    }
  }

  #accept({ name, link, history }: Server, zxid: number): void {
    if (link === undefined) return;
    const isInstalling = this.#steps.installing.has(name);
    if (isInstalling) this.#steps.finishInstall(link);
    // A learner applies a txn before it logs it if it has to check the digest first, and a logless one only applies.
    if (zxid <= (isInstalling ? link.learner.history : history)) return;
    this.#steps.take(name, accept, { link, zxid }, () => [`accepts ${formatZxid(zxid)}`, formatServer(link.learner)]);
  }

  #deliver(server: Server, zxid: number): void {
    this.#accept(server, zxid);
    const link = server.link!;
    this.#steps.take(server.name, deliver, { link, zxid }, () => [`applies ${formatZxid(zxid)}`, formatLink(link)]);
  }

  #onEstablished(server: Server, term: Term, epoch: number): void {
    this.#steps.select(term, epoch);
    this.#steps.take(server.name, establish, { server, term }, () => [
      `establishes epoch ${epoch}`,
      formatAcks(server, term, 0),
    ]);
  }

  #onProposed(server: Server, term: Term, zxid: number): void {
    const { lastSeen } = this.#steps.setup.peerOf(server.name)!.view;
    const members =
      lastSeen.version === zxid
        ? majorityOf(lastSeen.voters.map((id) => this.#steps.nameOf(id, server.name)))
        : undefined;
    this.#steps.take(server.name, propose, { server, term, zxid, members }, () => [
      `proposes ${formatZxid(zxid)} after ${formatZxid(term.history)}`,
    ]);
  }

  #commit(server: Server, term: Term, zxid: number): void {
    this.#steps.take(server.name, commit, { server, term, zxid }, () => [
      `commits ${formatZxid(zxid)}`,
      formatAcks(server, term, zxid),
    ]);
  }

  #onActivated(server: Server, version: number): void {
    const steps = this.#steps;
    const applied = this.#serving.has(server.name) ? steps.applied(server.name) : undefined;
    const args = { server, config: steps.configOf(version), applied };
    steps.take(server.name, activate, args, () => [
      `activates configuration ${formatZxid(version)}`,
      formatServer(server),
    ]);
  }
}

function formatAcks({ name, durable }: Server, { acks }: Term, zxid: number): string {
  const names = [[name, durable] as const, ...acks].flatMap(([one, last]) => (last >= zxid ? [one] : []));
  return `acknowledged by ${names.join(" and ") || "no server"}`;
}
