/** Translates between servers and the specification of Zab: zxids, configurations, and the steps that leave no trace. */
import { counterOf } from "../../../core/base/zxid.ts";
import type { Zxid } from "../../../core/base/zxid.ts";
import { Reader } from "../../../core/jute/reader.ts";
import { OpCode } from "../../../core/protocol/op-codes.ts";
import { readTxnHeader } from "../../../core/protocol/txns.ts";
import type { QuorumConfig } from "../../../core/quorum/config.ts";
import type { Peer } from "../../../core/server/peer/peer.ts";
import { DefaultMap } from "../../base/default-map.ts";
import { nameOf } from "../../base/names.ts";
import type { Electorate } from "../../ensemble/electorate.ts";
import { majorityOf } from "../../ensemble/electorate.ts";
import type { Micros } from "../../base/time.ts";
import type { ConfigText } from "../../model/config-model.ts";
import { configInTxn, formatMembers, readConfig } from "../../model/config-model.ts";
import { reconfigure } from "../../spec/broadcast.ts";
import { chooseEpoch, select } from "../../spec/discovery.ts";
import { contains, epochOf, truncated } from "../../spec/histories.ts";
import type { Config, Link, Server, State, Term } from "../../spec/state.ts";
import { hasSent, initialState } from "../../spec/state.ts";
import { install } from "../../spec/synchronization.ts";
import type { DiskTruth } from "../disk-truth.ts";
import type { ReportStep } from "./steps.ts";
import { Steps } from "./steps.ts";
import type { Finding, Mention } from "../../base/finding.ts";
import { finding } from "../../base/finding.ts";

/** In a serialized txn, after session, cxid and zxid. */
const TIME_AT = 20;

export interface ZabSetup {
  readonly names: readonly string[];
  readonly voters: Electorate;
  /** testingonly.initialZxid */
  readonly firstCounter: number;
  readonly disks: DiskTruth;
  readonly now: () => Micros;
  readonly faultsEndAt: () => Micros;
  readonly wallOf: (host: string) => number;
  /** The running server. Only its tree's zxid, its settings and its configurations are read. */
  readonly peerOf: (host: string) => Peer | undefined;
}

export class ZabSteps extends Steps<State> {
  readonly setup: ZabSetup;
  /** Learners that have begun a TRUNC or SNAP, with its zxid as the packet has it. */
  readonly installing: Map<string, number> = new Map();
  readonly serving: Set<string> = new Set();
  /** The last txn whose fsync each process knows of. Only an obligation follows from it. */
  readonly notifiedDurable: Map<string, number> = new Map();
  /** When each server last changed its role or its configuration. */
  readonly changedAt: Map<string, Micros> = new Map();
  /** For each process: the leaders that it has had, and the round before which its votes are old. */
  readonly pastLeaders: DefaultMap<string, Set<string>> = new DefaultMap(() => new Set());
  readonly lastRounds: Map<string, number> = new Map();
  /** Each leader's proposals whose bytes have not appeared yet, with the time on its wall clock. */
  readonly unseen: DefaultMap<string, Map<number, { term: Term; wall: number }>> = new DefaultMap(() => new Map());
  /** By leader and learner: how far the leader had committed at each ping that it holds for a learner that lags. */
  readonly heldPings: DefaultMap<string, DefaultMap<string, number[]>> = new DefaultMap(() => new DefaultMap(() => []));
  /** No operator replaces a history or a configuration. */
  readonly hasOneHistory: boolean = true;
  readonly #configs = new Map<string, Config>();
  /** Each server's term before its present one. Its last packets leave after the next term has begun. */
  readonly lastTerms: Map<string, Term> = new Map();

  constructor(setup: ZabSetup, report: ReportStep) {
    super(initialState(setup.names, { ...setup.voters, version: 0, base: undefined }, setup.firstCounter), report);
    this.setup = setup;
  }

  server(host: string): Server {
    return this.state.servers.get(host)!;
  }

  /** The member whose step is checked next; undefined if the steps of `host` are not checked. */
  actor(host: string): Server | undefined {
    return this.isOff ? undefined : this.state.servers.get(host);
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

  isQuorumAlone(host: string): boolean {
    return this.state.servers.get(host)?.config.isQuorum(new Set([host])) === true;
  }

  /** The history in the server's tree; -1 if it has none. */
  applied(host: string, peer: Peer | undefined = this.setup.peerOf(host), state: State = this.state): number {
    const zxid = peer?.database?.tree.lastProcessedZxid ?? -1;
    return zxid < 0 ? -1 : this.historyOf(zxid, state);
  }

  /** Whether the history in the server's tree has a closeSession of `session`. */
  hasClosed(host: string, session: bigint, txns: ReadonlyMap<number, Uint8Array>, state: State = this.state): boolean {
    const applied = this.applied(host, undefined, state);
    return [...txns].some(([zxid, txn]) => {
      const { type, clientId } = readTxnHeader(new Reader(txn));
      if (type !== OpCode.closeSession || clientId !== session) return false;
      // A standalone server's txns all count. Once the steps are unchecked, `state` lacks the later epochs.
      return applied < 0 || (this.isOff ? zxid <= applied : contains(state, applied, zxid));
    });
  }

  /** The leader `host` has sent or logged a txn. */
  onTxn(host: string, zxid: number, payload: Uint8Array): void {
    const wall = this.unseen.of(host).get(zxid)?.wall;
    if (wall === undefined) return;
    const time = new Reader(payload, TIME_AT).long();
    if (time !== wall)
      this.wrongField(
        host,
        finding`gives ${{ zxid }} the time ${time} at ${wall}`,
        "a txn has the time of its leader's clock",
      );
    this.onSeen(host, zxid, configInTxn(payload));
  }

  onSeen(host: string, zxid: number, config: ConfigText | undefined): void {
    const [server, term] = [this.server(host), this.unseen.of(host).get(zxid)?.term];
    if (!this.unseen.of(host).delete(zxid) || config === undefined) return;
    const voters = majorityOf(config.voters.map((id) => this.nameOf(id, host)));
    const observers = [...config.members.keys()].flatMap((id) =>
      config.voters.includes(id) ? [] : this.nameOf(id, host),
    );
    const args = { server, term: term!, zxid, members: { ...voters, observers, lines: formatMembers(config.members) } };
    const did = finding`proposes the configuration ${{ zxid: config.version }} as ${{ zxid }}`;
    this.enter(server);
    this.take(host, reconfigure, args, () => [did]);
    if (config.version !== zxid) this.wrongField(host, did, "a configuration's version is its zxid");
  }

  /** Undefined unless a leader has proposed it. A leader gives the first one the start of its epoch as a version. */
  configIn(text: string): Config | undefined {
    if (this.#configs.has(text)) return this.#configs.get(text);
    const { version, members, voters } = readConfig(text);
    const config = this.state.configs.find((one) => one.version === (counterOf(version as Zxid) === 0 ? 0 : version));
    if (config?.voters.join() !== voters.map(nameOf).join()) return undefined;
    if (config.lines !== undefined && config.lines !== formatMembers(members)) return undefined;
    this.#configs.set(text, config);
    return config;
  }

  /** The configuration that a server uses. `steps` reports one that it has made up. */
  configOf(host: string, used: QuorumConfig, steps: Steps<State> = this): Config {
    const config = this.configIn(used.text());
    if (config !== undefined) return config;
    const did = finding`uses the configuration ${{ zxid: used.version }} with ${formatMembers(readConfig(used.text()).members)}`;
    steps.wrongField(host, did, "a configuration is the first one, or a leader has proposed it");
    return this.state.configs[0]!;
  }

  /** A looking server has skipped 1,000 epochs on its disk. Only the steps of a procedure are checked beyond that. */
  acceptLoss(_server: Server): void {}

  /** A leader's choice of an epoch shows when it first uses one. */
  chooseEpoch(server: Server, term: Term, epoch: number): void {
    if (term.epoch > 0) return;
    this.take(server.name, chooseEpoch, { server, term, epoch }, () => [
      finding`leads epoch ${epoch}`,
      formatServer(server),
    ]);
  }

  /** The end of discovery shows when the leader first synchronizes a learner or itself. */
  select(term: Term, epoch: number, restores = false): void {
    if (term.phase !== "discovery" && !restores) return;
    const server = this.server(term.leader);
    this.chooseEpoch(server, term, epoch);
    this.take(server.name, select, { server, term, restores }, () => {
      const promises = Array.from(term.promises, ([name, isAhead]) => (isAhead ? `${name}, which is ahead` : name));
      return [
        finding`ends discovery in epoch ${epoch} with the history ${{ zxid: term.base }}`,
        finding`promised by ${{ hosts: [...term.promises.keys()], as: promises.join(" and ") }}`,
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
      finding`goes on after ${how ?? "a synchronization to"} ${{ zxid }}`,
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

export function mentionAll(hosts: readonly string[]): Mention {
  return { hosts, as: hosts.join(" and ") || "no server" };
}

export function formatServer({ acceptedEpoch, currentEpoch, history, durable }: Server): Finding {
  const epochs = finding`acceptedEpoch ${acceptedEpoch}, currentEpoch ${currentEpoch}`;
  return finding`it has ${epochs} and txns up to ${{ zxid: history }}${durable < history ? ", not all durable" : ""}`;
}

export function formatLink(link: Link): Finding {
  const { term, reported, proposed, committed } = link;
  const learner = hasSent(link, "SYNC")
    ? finding`was sent proposals up to ${{ zxid: proposed }} and commits up to ${{ zxid: committed }}`
    : finding`reported ${reported === undefined ? "no history" : { zxid: reported }}`;
  return finding`the learner ${learner}; the leader has committed ${{ zxid: term.committed }}`;
}
