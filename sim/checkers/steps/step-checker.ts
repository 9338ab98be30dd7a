/** Checks that each message, durable write and transition of a server is an enabled action of the specification. */
import type { ReportStep } from "./steps.ts";
import type { Simulator } from "../../faults/simulator.ts";
import type { Tappable, TappedEnd } from "../../wire/tap.ts";
import { isInitiator, serverAt } from "../../wire/tap.ts";
import { PeerSteps } from "./peer-steps.ts";
import { ServerSteps } from "./server-steps.ts";
import { SessionSteps } from "./session-steps.ts";
import type { ZabSetup } from "./zab-steps.ts";
import { ZabSteps } from "./zab-steps.ts";
import type { DiskTruth } from "../disk-truth.ts";
import type { Ensemble } from "../../ensemble/ensemble.ts";
import type { Peer } from "../../../core/server/peer/peer.ts";
import { majorityOf } from "../../ensemble/electorate.ts";
import type { Observer } from "../../faults/fact-listener.ts";

/** The invariants that only the steps are checked for. */
export const STEP_PREMISE = "Z1 D2 D3 Q1 Q2";

interface Decoder {
  accept(bytes: Uint8Array): void;
}

export class StepChecker {
  /** Register them after the `DiskTruth`. */
  readonly listeners: readonly Observer[];
  readonly zab: ZabSteps;
  readonly servers: ServerSteps;
  readonly sessions: SessionSteps;
  /** A server has run with another's id, which excuses violations of Z1. */
  hasTwin = false;

  constructor(setup: ZabSetup, report: ReportStep) {
    const { now, faultsEndAt } = setup;
    this.zab = new ZabSteps(setup, report);
    setup.disks.onAppended = (host, zxid, txn) => this.zab.onTxn(host, zxid, txn);
    this.servers = new ServerSteps(this.zab);
    const serverOf = (host: string) => {
      const peer = setup.peerOf(host);
      return peer?.database && { tree: peer.database.tree, config: peer.config, id: peer.myId };
    };
    const hasClosed = (host: string, session: bigint): boolean =>
      this.zab.hasClosed(host, session, setup.disks.payloads);
    const isQuorumAlone = (host: string): boolean => this.zab.isQuorumAlone(host);
    this.sessions = new SessionSteps(
      { now, faultsEndAt, isStandalone: () => false, isQuorumAlone, serverOf, hasClosed },
      report,
    );
    const twins: Observer = { onFault: ({ kind }) => void (this.hasTwin ||= kind === "twin") };
    this.listeners = [this.servers, this.sessions, twins];
  }

  get premises(): number {
    return this.zab.premises + this.sessions.premises;
  }

  /** The parts of the run that were not checked, because the specification does not describe them. */
  get unchecked(): string[] {
    const twin = this.hasTwin ? "the guards of Z1, once a server ran with another's id" : undefined;
    return [twin, this.zab.unchecked ?? this.sessions.unchecked].filter((part) => part !== undefined);
  }

  /** Call it before the servers start. */
  listen(network: Tappable): void {
    listen(network, this.sessions, new PeerSteps(this.zab, this.sessions));
  }

  /** For an ensemble without SASL between its servers, which have not started. `disks` must be listening already. */
  static attach(ensemble: Ensemble, disks: DiskTruth, report: ReportStep): void {
    const { names, voters, world } = ensemble;
    const peerOf = (host: string): Peer | undefined => ensemble.host(host).actor as Peer | undefined;
    const firstCounter = ensemble.configOf(names[0]!, world.host(names[0]!).disk).ensemble!.initialCounter;
    const checker = new StepChecker(
      { names, voters: majorityOf(voters), firstCounter, disks, peerOf, ...clocksOf(() => world) },
      report,
    );
    for (const listener of checker.listeners) world.hear(listener);
    checker.listen(world.network);
  }

  stop(): void {
    this.zab.isOff = this.sessions.isOff = true;
  }
}

export function clocksOf(world: () => Simulator): Pick<ZabSetup, "now" | "faultsEndAt" | "wallOf"> {
  return {
    now: () => world().now,
    faultsEndAt: () => world().faultLog.endsAt,
    wallOf: (host) => world().host(host).clock.wall(world().now),
  };
}

/** Gives the bytes of each connection to its decoder. */
export function listen(network: Tappable, sessions: SessionSteps, peers?: PeerSteps): void {
  const decoders = new WeakMap<TappedEnd, Decoder | undefined>();
  const decoderOf = (end: TappedEnd, to: string): Decoder | undefined => {
    if (serverAt(end.to, "client") === undefined) return peers?.decoderOf(end, to);
    if (!isInitiator(end) || end.peer === undefined) return undefined;
    const decoder = sessions.decoderOf(end.host.name, to, end.peer);
    decoders.set(end.peer, { accept: (bytes) => decoder.received(bytes) });
    return { accept: (bytes) => decoder.sent(bytes) };
  };
  network.overhear((end, to, bytes, start, stop) => {
    if (sessions.isOff && peers?.isOff !== false) return;
    if (!decoders.has(end)) decoders.set(end, decoderOf(end, to));
    decoders.get(end)?.accept(bytes.subarray(start, stop));
  });
}
