/** Checks the steps of a procedure's servers against the specification. The operator tells it of each change to their files. */
import type { ServerConfig } from "../../../core/config.ts";
import { Peer } from "../../../core/server/peer/peer.ts";
import { CONFIG_PATH } from "../../../core/tree/paths.ts";
import type { AcceptedLosses } from "../../checkers/accepted-losses.ts";
import type { DiskTruth } from "../../checkers/disk-truth.ts";
import type { RecoveryCheck, Subject } from "../../checkers/recovery-check/recovery-check.ts";
import { BranchSteps } from "../../checkers/steps/branch-steps.ts";
import type { Branch } from "../../checkers/steps/branch.ts";
import { fork, modelOf } from "../../checkers/steps/branch.ts";
import { PeerSteps } from "../../checkers/steps/peer-steps.ts";
import { ServerSteps } from "../../checkers/steps/server-steps.ts";
import { SessionSteps } from "../../checkers/steps/session-steps.ts";
import { clocksOf, listen, STEP_PREMISE } from "../../checkers/steps/step-checker.ts";
import { majorityOf } from "../../ensemble/electorate.ts";
import type { TreeModel } from "../../model/tree-model.ts";
import type { Ensemble } from "../../ensemble/ensemble.ts";
import type { Disk } from "../../world/disk/disk.ts";
import type { Scenario } from "../../scenario/scenario.ts";
import type { Verdict } from "../verdict.ts";
import type { Server } from "./servers.ts";
import { databaseOf, treeAndConfigOf } from "./servers.ts";
import type { Observer } from "../../faults/fact-listener.ts";
import { finding } from "../../base/finding.ts";

/** The sum of the counts in `uncheckedSteps`. */
export const UNCHECKED_PREMISE = "unchecked steps";

interface Backup {
  readonly branch: Branch;
  readonly isDamaged: boolean;
}

/** What `Branches` needs of a run. Its `checkers` after `truth` are read only once the run has begun. */
interface Run {
  readonly scenario: Scenario;
  readonly ensemble: Ensemble;
  readonly verdict: Verdict;
  readonly processes: ReadonlyMap<string, Server>;
  readonly checkers: {
    readonly truth: DiskTruth;
    readonly losses: AcceptedLosses;
    readonly recoveries: RecoveryCheck<Server>;
  };
  isStandalone(host: string): boolean;
  nameOf(id: number, host: string): string;
  createServer(config: ServerConfig, seed: number, host: string, disk: Disk): Server;
}

export class Branches {
  /** Register them after the `DiskTruth`. */
  readonly observers: readonly Observer[];
  readonly #run: Run;
  readonly #zab: BranchSteps;
  readonly #servers: ServerSteps;
  readonly #sessions: SessionSteps;
  readonly #backups = new Map<string, Backup>();
  /** What each server had when its dataDir was unmounted. */
  readonly #unmounted = new Map<string, Backup>();
  /** Servers that were given damaged files, until they serve. */
  readonly #damaged = new Set<string>();
  /** The last txn that each server has recovered or reported as durable. */
  readonly #durable = new Map<string, number>();

  constructor(run: Run) {
    const { scenario, ensemble, processes, verdict } = (this.#run = run);
    const { names, world } = ensemble;
    const disks = run.checkers.truth;
    const zab = (this.#zab = new BranchSteps(
      {
        names,
        voters: majorityOf([]),
        firstCounter: scenario.ensemble.initialCounter ?? 0,
        disks,
        ...clocksOf(() => world),
        peerOf: (host) => processes.get(host) as Peer | undefined,
        nameOf: (id, host) => run.nameOf(id, host),
        isStandalone: this.#isStandalone,
      },
      verdict.reportStep,
    ));
    this.#servers = new ServerSteps(zab);
    this.#sessions = new SessionSteps(
      {
        ...clocksOf(() => world),
        isStandalone: this.#isStandalone,
        isQuorumAlone: (host) => zab.isQuorumAlone(host),
        serverOf: (host) => treeAndConfigOf(processes.get(host)),
        hasClosed: (host, session) => zab.hasClosed(host, session, zab.branchOf(host).txns, zab.branchOf(host)),
        sessionsOf: (host) => zab.branchOf(host).sessions,
      },
      verdict.reportStep,
    );
    disks.onAppended = (host, zxid, txn) => {
      zab.branchOf(host).txns.set(zxid, txn);
      zab.onTxn(host, zxid, txn);
    };
    const members: Observer = {
      onRecovered: (host, zxid) => void this.#durable.set(host, zxid),
      onDurable: (host, zxid) => void this.#durable.set(host, zxid),
      onRole: (host, _role, epoch) => void (epoch > 0 && this.#damaged.delete(host)),
    };
    this.observers = [members, zab, this.#servers, this.#sessions];
    listen(world.network, this.#sessions, new PeerSteps(zab, this.#sessions));
  }

  get premises(): Record<string, number> {
    const skipped = [...this.#zab.skipped.values()].reduce((sum, count) => sum + count, 0);
    return {
      [STEP_PREMISE]: this.#zab.premises + this.#sessions.premises,
      ...(skipped > 0 && { [UNCHECKED_PREMISE]: skipped }),
    };
  }

  get unchecked(): string[] {
    const { skipped, unchecked } = this.#zab;
    return [
      ...Array.from(skipped, ([kind, count]) => `${kind} (${count})`),
      ...(unchecked === undefined ? [] : [unchecked]),
    ];
  }

  stop(): void {
    this.#zab.isOff = this.#sessions.isOff = true;
  }

  /** Undefined if the server has mixed two histories, or a txn of its history is unknown. */
  modelAt(host: string, zxid: number): TreeModel | undefined {
    const branch = this.#zab.isOff ? undefined : this.#zab.branchWrittenBy(host);
    return branch && modelOf(branch, this.#zab.historyOf(zxid, branch));
  }

  txnOf(host: string, zxid: number): Uint8Array | undefined {
    return this.#zab.branchWrittenBy(host)?.txns.get(zxid);
  }

  /** The operator has given the server damaged files, and it has not served since. */
  mayBeDamaged(host: string): boolean {
    return this.#damaged.has(host);
  }

  configured(server: string): void {
    if (this.#isStandalone(server)) this.#zab.restart(server, this.#zab.branchOf(server));
    else this.#zab.reconfigure(server);
  }

  backedUp(server: string): void {
    this.#backups.set(server, this.#backupOf(server));
  }

  /** The files of a server that is replacing its history may have either history, or neither. */
  #backupOf(server: string): Backup {
    const zab = this.#zab;
    const branch = fork(zab.branchOf(server));
    const isReplacing = zab.installing.has(server);
    if (isReplacing || !zab.isPure(server)) branch.txns.clear();
    const isDamaged = isReplacing || zab.server(server).isDamaged || this.#damaged.has(server);
    return { branch, isDamaged };
  }

  /** The server's disk has the last backup of `from`, or is empty. */
  replaced(server: string, from?: string): void {
    this.#replace(server, from === undefined ? undefined : this.#backups.get(from));
  }

  dataUnmounted(server: string): void {
    const backup = this.#backupOf(server);
    this.#unmounted.set(server, backup);
    this.#replace(server, { ...backup, isDamaged: true });
  }

  /** The server's history may now end before txns that were durable. */
  logsReplaced(server: string): void {
    this.#replace(server, { ...this.#backupOf(server), isDamaged: true });
  }

  dataMounted(server: string): void {
    this.#replace(server, this.#unmounted.get(server));
  }

  #replace(server: string, backup: Backup | undefined): void {
    const { branch, isDamaged = false } = backup ?? {};
    this.#zab.restart(server, branch, isDamaged);
    this.#run.checkers.recoveries.forget(server);
    this.#run.checkers.losses.noteDamage(server);
    if (isDamaged) this.#damaged.add(server);
    else this.#damaged.delete(server);
    this.#durable.delete(server);
  }

  damaged(server: string): void {
    this.#zab.reconfigure(server);
    this.#run.checkers.losses.noteDamage(server);
    this.#damaged.add(server);
  }

  readonly #isStandalone = (host: string): boolean => this.#run.isStandalone(host);

  /** What a copy of a server's disk has to recover. */
  recovery(): Subject<Server> {
    const zab = this.#zab;
    const report = this.#run.verdict.reportWrongStep;
    return {
      // A procedure is short, and consists mostly of starts and synchronizations.
      rarity: 2,
      isStandalone: this.#isStandalone,
      boot: (config, host, disk) => this.#run.createServer(config, 0, host, disk),
      mayBeDamaged: (host) => this.#damaged.has(host),
      isReplacingHistory: (host) => zab.installing.has(host),
      wrongNode: () => undefined,
      check: (host, copy, did, least) => {
        const { tree, sessions } = databaseOf(copy)!;
        const zxid = tree.lastProcessedZxid;
        const found = finding`${{ server: host }} ${did} at ${{ zxid }}`;
        if (copy instanceof Peer) {
          this.#servers.checkRestart(host, copy, did, least, report);
          // A snapshot may be ahead of the log, until a leader has sent the rest.
          if (zxid < 0 || zab.setup.disks.mayBeFuzzy(host, zxid)) return;
        } else {
          const durable = this.#durable.get(host) ?? 0;
          if (zxid < durable) return report("D4", finding`${found}, but ${{ zxid: durable }} was durable`);
          zab.enter(zab.server(host));
        }
        const model = zab.isPure(host) ? modelOf(zab.state, zab.historyOf(zxid)) : undefined;
        if (model === undefined) return zab.skip("recovered trees of an unknown history");
        const difference = model.difference(tree, CONFIG_PATH) ?? model.sessionDifference(sessions.committed());
        if (difference !== undefined) report("D6", finding`${found}, but ${difference}`);
      },
    };
  }
}
