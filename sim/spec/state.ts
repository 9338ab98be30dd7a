/**
 * The variables of Zab (Junqueira, Reed and Serafini, DSN 2011) as Vivarium runs it. There are no message queues: a
 * message changes its link when it is sent, and the receiver may act on it at any later time, or never.
 */
import type { Action } from "./action.ts";

/** Names a txn, and also the history that ends with it. 0 is the empty history. */
export type Zxid = number;

export interface State {
  readonly servers: ReadonlyMap<string, Server>;
  /** The term that selected each epoch's initial history. */
  readonly epochs: Map<number, Term>;
  /** Every configuration that was proposed, and the newest one that is committed. */
  readonly configs: Config[];
  config: Config;
  /** The counter after which an ensemble's first txn comes. It is 0 except in tests of a rollover. */
  readonly firstCounter: number;
}

/** What a server loses when its process ends. */
export interface Process {
  isLooking: boolean;
  /** The round of its last vote in the present election. */
  round: number;
  /** What it was sent: votes, each candidate with a currentEpoch and a history, and the leaders of servers with a role. */
  readonly ballots: { readonly candidate: string; readonly round: number; readonly voters: Set<string> }[];
  readonly candidacies: Set<string>;
  readonly announced: Set<string>;
  /** Its leader, and the successor that this leader has named. */
  elected: string;
  designated: string;
  /** The lowest acceptedEpoch that each learner has sent it since it last chose an epoch. */
  readonly heardEpochs: Map<string, number>;
}

export interface Server extends Process {
  readonly name: string;
  /** Durable: it follows no earlier epoch (the paper's f.p), and it has adopted this epoch's history (f.a). */
  acceptedEpoch: number;
  currentEpoch: number;
  history: Zxid;
  /** The prefix of its history that survives a power loss. */
  durable: Zxid;
  /** Its history on disk cannot be read. `durable` is then what it had. */
  isDamaged: boolean;
  /** The history that it last showed to clients. */
  served: Zxid;
  /** Its active configuration. */
  config: Config;
  /** A server has at most one of these: it leads, or it is a learner (a follower or an observer). */
  term: Term | undefined;
  link: Link | undefined;
}

/** One attempt of a server to lead. */
export interface Term {
  readonly leader: string;
  /** The leader's acceptedEpoch, currentEpoch, history and newest configuration when the term began. */
  readonly acceptedEpoch: number;
  readonly currentEpoch: number;
  readonly base: Zxid;
  readonly config: Config;
  /** 0 until it is chosen. */
  epoch: number;
  phase: "discovery" | "synchronization" | "broadcast";
  /** The servers that have promised the epoch to this leader, and whether each has a more recent history. */
  readonly promises: Map<string, boolean>;
  /** The epoch's first txn; 0 while it has none. */
  first: Zxid;
  /** The history that the epoch begins with: `base`, followed by the txn of a restore if there is one. */
  initial: Zxid;
  history: Zxid;
  /** Until broadcast begins this is the initial history, which is not committed yet. */
  committed: Zxid;
  /** The learners that have acknowledged NEWLEADER on their present link, and the last txn that each has acknowledged. */
  readonly acks: Map<string, Zxid>;
  /** How many requests have needed a confirmation, and how many of them preceded each learner's last message. */
  requests: number;
  readonly confirmations: Map<string, number>;
}

/**
 * The paper's messages in their order, with SYNC for DIFF, TRUNC or SNAP. On the wire the first three are FOLLOWERINFO,
 * LEADERINFO and ACKEPOCH, and the last two ACK and UPTODATE.
 */
export const HANDSHAKE = ["CEPOCH", "NEWEPOCH", "ACK-E", "SYNC", "NEWLEADER", "ACK-LD", "COMMIT-LD"] as const;
export type Handshake = (typeof HANDSHAKE)[number];

/** One connection of a learner to a leader. */
export interface Link {
  readonly learner: Server;
  /** The learner is an observer that keeps no log. */
  readonly isLogless: boolean;
  /** From CEPOCH. */
  readonly acceptedEpoch: number;
  /** From NEWEPOCH on. */
  term: Term;
  last: Handshake;
  /** The history in ACK-E. Undefined if the learner reported none, to get a snapshot. */
  reported: Zxid | undefined;
  /** A TRUNC or SNAP that the learner has not carried out yet. */
  install: { readonly how: "TRUNC" | "SNAP"; readonly zxid: Zxid } | undefined;
  /** The history that NEWLEADER covers. */
  required: Zxid;
  /** How far the leader has sent proposals and commits. */
  proposed: Zxid;
  committed: Zxid;
  /** For each sync request without an answer: the leader's history when it was sent. */
  readonly syncs: Zxid[];
}

export interface Config {
  /** The zxid of its reconfig txn; 0 for the first configuration. */
  readonly version: Zxid;
  /** The configuration that it replaces. */
  readonly base: Config | undefined;
  readonly voters: readonly string[];
  readonly weightless?: readonly string[];
  /** Of a proposed configuration: its other members, and each member's id, addresses and role. */
  readonly observers?: readonly string[];
  readonly lines?: string | undefined;
  isQuorum(servers: ReadonlySet<string>): boolean;
}

/** An action of a server, of a leader in its term, and of either end of a link. */
export type ServerAction<Args = object> = Action<Args & { readonly server: Server }, State>;
export type LeaderAction<Args = object> = ServerAction<Args & { readonly term: Term }>;
export type LinkAction<Args = object> = Action<Args & { readonly link: Link }, State>;

export function newProcess(): Process {
  const heard = { ballots: [], candidacies: new Set<string>(), announced: new Set<string>(), heardEpochs: new Map() };
  return { isLooking: true, round: 0, elected: "", designated: "", ...heard };
}

export function initialState(names: readonly string[], config: Config, firstCounter = 0): State {
  const empty = { acceptedEpoch: 0, currentEpoch: 0, history: 0, durable: 0, isDamaged: false, served: 0 };
  const idle = { ...empty, config, term: undefined, link: undefined };
  const servers = new Map(names.map((name): [string, Server] => [name, { name, ...idle, ...newProcess() }]));
  return { servers, epochs: new Map(), configs: [config], config, firstCounter };
}

export function hasSent(link: Link, message: Handshake): boolean {
  return HANDSHAKE.indexOf(link.last) >= HANDSHAKE.indexOf(message);
}
