/** Translates between servers and the specification of Zab: zxids, configurations, and the steps that leave no trace. */
import { counterOf } from "../../../core/base/zxid.ts";
import type { Zxid } from "../../../core/base/zxid.ts";
import type { Peer } from "../../../core/server/peer.ts";
import { formatZxid, nameOf } from "../../base/names.ts";
import type { Electorate } from "../../ensemble/electorate.ts";
import { chooseEpoch, select } from "../../spec/discovery.ts";
import { epochOf, truncated } from "../../spec/histories.ts";
import type { Config, Link, Server, State, Term } from "../../spec/state.ts";
import { hasSent, initialState } from "../../spec/state.ts";
import { install } from "../../spec/synchronization.ts";
import type { DiskTruth } from "../disk-truth.ts";
import type { ReportStep } from "./steps.ts";
import { Steps } from "./steps.ts";

export interface ZabSetup {
  readonly names: readonly string[];
  readonly voters: Electorate;
  /** testingonly.initialZxid */
  readonly firstCounter: number;
  readonly disks: DiskTruth;
  /** The running server. Only its tree's zxid, its settings and its configurations are read. */
  readonly peerOf: (host: string) => Peer | undefined;
}

export class ZabSteps extends Steps<State> {
  readonly setup: ZabSetup;
  /** Learners that have begun a TRUNC or SNAP, with its zxid as the packet has it. */
  readonly installing: Map<string, number> = new Map();
  /** Servers that are in an election, or about to begin one. */
  readonly looking: Set<string> = new Set();
  /** Each server's term before its present one. Its last packets leave after the next term has begun. */
  readonly lastTerms: Map<string, Term> = new Map();

  constructor(setup: ZabSetup, report: ReportStep) {
    super(initialState(setup.names, { ...setup.voters, version: 0, base: undefined }), report);
    this.setup = setup;
  }

  server(host: string): Server {
    return this.state.servers.get(host)!;
  }

  /** The next steps are this server's, or this term's. A run with one history has one state for all of them. */
  enter(_actor: Server | Term): void {}

  /** The next step reads the configurations of `peer`. */
  readConfigs(_server: Server, _peer: Peer): void {}

  /** The next step is the Restart of `_peer`. */
  beforeRestart(_server: Server, _peer: Peer): void {}

  /** The variables of a server that starts on a copy of the disk of `host`. */
  copyOf(host: string): Server {
    return { ...this.server(host) };
  }

  /** The server that `_host` knows by `id`. */
  nameOf(id: number, _host: string): string {
    return nameOf(id);
  }

  /** Servers also name a history by the start of the epoch that began with it. */
  historyOf(zxid: number, { epochs }: State = this.state): number {
    const counter = counterOf(zxid as Zxid);
    if (counter !== 0 && counter !== this.setup.firstCounter) return zxid;
    const term = epochs.get(epochOf(zxid));
    return term !== undefined && (term.first === 0 || zxid < term.first) ? term.base : zxid;
  }

  /** The history in the server's tree; -1 if it has none. */
  applied(host: string, peer: Peer | undefined = this.setup.peerOf(host), state: State = this.state): number {
    const zxid = peer?.database?.tree.lastProcessedZxid ?? -1;
    return zxid < 0 ? -1 : this.historyOf(zxid, state);
  }

  /** The first leader gives the initial configuration the start of its epoch as a version. */
  configOf(version: number, { configs }: State = this.state): Config {
    return configs.find((config) => config.version === version) ?? configs[0]!;
  }

  /** Zab ends where a loss of committed txns is accepted. */
  acceptLoss({ name }: Server): void {
    this.stopAfter(`${name} accepted a loss of data`);
  }

  /** A leader's choice of an epoch shows when it first uses one. */
  chooseEpoch(server: Server, term: Term, epoch: number): void {
    if (term.epoch > 0) return;
    this.take(server.name, chooseEpoch, { server, term, epoch }, () => [`leads epoch ${epoch}`, formatServer(server)]);
  }

  /** The end of discovery shows when the leader first synchronizes a learner or itself. */
  select(term: Term, epoch: number, restores = false): void {
    if (term.phase !== "discovery" && !restores) return;
    const server = this.server(term.leader);
    this.chooseEpoch(server, term, epoch);
    this.take(server.name, select, { server, term, restores }, () => {
      const promises = Array.from(term.promises, ([name, isAhead]) => (isAhead ? `${name}, which is ahead` : name));
      return [
        `ends discovery in epoch ${epoch} with the history ${formatZxid(term.base)}`,
        `promised by ${promises.join(" and ")}`,
      ];
    });
    // Only a server that has lost data can have txns of its new epoch, and the histories would then form a cycle.
    if (epochOf(term.base) >= term.epoch) this.stopAfter(`${server.name} led an epoch of which it had txns already`);
  }

  /** The learner goes on with its leader's txns, so a TRUNC or SNAP that it began is done. */
  finishInstall(link: Link): void {
    const { name, history } = link.learner;
    const zxid = this.installing.get(name);
    if (zxid === undefined) return;
    this.installing.delete(name);
    const { disks } = this.setup;
    const how = link.install?.how;
    const isDurable = how === "SNAP" ? disks.snapshotOf(name) >= zxid : history <= zxid || !disks.logged(name, history);
    this.take(name, install, { link, isDurable }, () => [
      `goes on after ${how} ${formatZxid(zxid)}`,
      formatServer(link.learner),
    ]);
  }

  /** The server's link is over. Its tree shows whether it carried out a TRUNC or SNAP. */
  endInstall(server: Server, peer: Peer): void {
    if (this.installing.delete(server.name) && this.hasInstalled(server, peer)) this.install(server);
  }

  install(learner: Server): void {
    const { link } = learner;
    install.effect!({ link: link!.learner === learner ? link! : { ...link!, learner }, isDurable: true }, this.state);
  }

  hasInstalled({ name, link, history: before, isDamaged }: Server, peer: Peer): boolean {
    const history = this.applied(name, peer);
    if (link?.install === undefined || (history === before && !isDamaged)) return false;
    const { how, zxid } = link.install;
    return history === (how === "SNAP" ? zxid : truncated(this.state, before, zxid));
  }
}

export function formatServer({ acceptedEpoch, currentEpoch, history, durable }: Server): string {
  const epochs = `acceptedEpoch ${acceptedEpoch}, currentEpoch ${currentEpoch}`;
  return `it has ${epochs} and txns up to ${formatZxid(history)}${durable < history ? ", not all durable" : ""}`;
}

export function formatLink(link: Link): string {
  const { term, reported, proposed, committed } = link;
  const learner = hasSent(link, "SYNC")
    ? `was sent proposals up to ${formatZxid(proposed)} and commits up to ${formatZxid(committed)}`
    : `reported ${reported === undefined ? "no history" : formatZxid(reported)}`;
  return `the learner ${learner}; the leader has committed ${formatZxid(term.committed)}`;
}
