/**
 * The interface between an actor and its host: the events that it receives ({@link Actor}) and the effects that it may
 * request ({@link Context}).
 *
 * A server is one actor, and so is a client session. Two hosts run them: `sim` and `net`. Only bytes, times and
 * outcomes cross the interface. The host contract is in docs/simulator/actors.md; `test/net/host/contract.test.ts` checks
 * both hosts against it.
 */
import type { BufferPool } from "./base/buffer-pool.ts";

/** A `T` that a plain `T` cannot be assigned to. The key is no symbol, so that `vivarium-client` has the same types. */
export type Brand<T, Name extends string> = T & { readonly "~brand": Name };

/** Names one connection. Given by the host (through the outbox), never reused within one run of an actor. */
export type ConnId = Brand<number, "ConnId">;
/** Names one asynchronous disk operation. Never reused within one run of an actor. */
export type DiskOp = Brand<number, "DiskOp">;
/** Milliseconds. Integers, so that a transcript never depends on float formatting. */
export type Millis = number;

/**
 * A file as a path relative to the volumes the host was given, parts joined by `/`: the first part is the volume,
 * `data` (ZooKeeper's dataDir), `log` (its dataLogDir; the same directory when dataLogDir is not set) or `conf` (where
 * the configuration file lies, for servers whose configuration changes). Example: `log/version-2/log.1`.
 * An actor of your own may begin a name with any directory: see docs/simulator/actors.md.
 */
export type FileName = Brand<string, "FileName">;
/** A directory, spelled like a {@link FileName}. The host makes a volume's `version-2` before a server starts. */
export type DirectoryName = Brand<string, "DirectoryName">;
/** `host:port`, IPv6 hosts in brackets. */
export type Address = Brand<string, "Address">;

/** Which listener a connection came in on. */
export type Port = "client" | "secureClient" | "quorum" | "election" | "admin";
/** Why a connection ended. */
export type CloseCause =
  /** The other side finished or closed. */
  | "peer"
  /** Nothing listens on that port. */
  | "refused"
  /** No route, no such host, or the attempt timed out. */
  | "unreachable"
  /** Cut in the middle. */
  | "reset"
  /** This actor closed it. */
  | "local";

/** `denied`: the process lacks the permission. */
export type DiskError = "missing" | "full" | "denied" | "io";
/** A file in a directory listing. */
export interface FileEntry {
  /** The last part of the name only. */
  readonly name: string;
  /** In bytes. */
  readonly size: number;
}
/** @internal A file that a start may read. It is `unknown` if it has appeared without the actor. */
export interface InspectedFile {
  readonly file: FileName;
  readonly state: "intact" | "removed" | "replaced" | "unknown";
  /** Another process has put this snapshot here, with the same contents. It is intact, and reported however old it is. */
  readonly isCopy?: boolean;
}
/** @internal What other processes have done to a server's files. */
export interface Inspection {
  readonly kind: "inspected";
  /** With the host's own files, such as its lock. Old snapshots and logs are left out while they are there. */
  readonly files: readonly InspectedFile[];
  /** The `version-2` directories that are gone, on another device, or replaced by one with a server's files. */
  readonly directories: readonly {
    readonly directory: DirectoryName;
    readonly state: "removed" | "remounted" | "replaced";
  }[];
}
/** The result of a disk operation. */
export type DiskOutcome =
  | { readonly kind: "synced" | "renamed" | "removed" | "truncated" }
  | { readonly kind: "listed"; readonly files: readonly FileEntry[] }
  /** `bytes` belongs to the actor from here on. Shorter than asked for only at the end of the file. */
  | { readonly kind: "read"; readonly bytes: Uint8Array; readonly endOfFile: boolean }
  | Inspection
  | { readonly kind: "failed"; readonly error: DiskError; readonly detail: string };

/** The events that an actor receives. */
export interface Actor {
  /** The first event of a run. */
  onStarted(cx: Context): void;
  /** `subject` is the distinguished name (RFC 2253) of a client certificate the host has verified. */
  onAccepted(cx: Context, conn: ConnId, port: Port, from: Address, subject?: string): void;
  /** A {@link Context.connect} succeeded. */
  onConnected(cx: Context, conn: ConnId): void;
  /** `bytes` is borrowed for this call only. Copy what must outlive it. */
  onReceived(cx: Context, conn: ConnId, bytes: Uint8Array): void;
  /** Everything sent on `conn` has been handed to the network, after {@link Context.queued} had passed the high-water mark. */
  onDrained(cx: Context, conn: ConnId): void;
  /**
   * The last event of a connection. Also comes, with cause "local", after the actor's own `close`. `detail` is the
   * system's error message.
   */
  onClosed(cx: Context, conn: ConnId, cause: CloseCause, detail?: string): void;
  /** A disk operation finished. */
  onDiskDone(cx: Context, op: DiskOp, outcome: DiskOutcome): void;
  /** The time that `deadline` returned has come. */
  onDeadline(cx: Context): void;
  /** The host wants the process to end (SIGTERM). The actor finishes pending work and calls {@link Context.halt}. */
  onStopRequested(cx: Context): void;
  /** The next instant at which `onDeadline` is wanted; Infinity when none is. */
  deadline(): Millis;
}

/** The effects that an actor may request, and the current time. Valid during one event only. */
export interface Context {
  /** Monotonic; constant during one event. */
  readonly now: Millis;
  /** Wall clock since 1970; may jump. Used only for stat times and for display. */
  readonly wall: Millis;

  /** Starts to connect. `onConnected` or `onClosed` follows. */
  connect(to: Address): ConnId;
  /** Copies `bytes[start..end)`, so encoders may reuse one scratch buffer. Ignored when `conn` has closed. */
  send(conn: ConnId, bytes: Uint8Array, start?: number, end?: number): void;
  /** Bytes accepted by `send` on `conn` and not yet handed to the network, this event's included. */
  queued(conn: ConnId): number;
  /**
   * Nothing is received any more. What was sent before still goes out, on TCP for up to 60 seconds, unless the close
   * comes before `onConnected`. With `within`, the connection is reset after so long instead, and what has not left this
   * machine by then is discarded. `Infinity` sets no limit.
   */
  close(conn: ConnId, within?: Millis): void;
  /** Stops delivering bytes from `conn`, as backpressure. */
  pause(conn: ConnId): void;
  /** Undoes `pause`. */
  resume(conn: ConnId): void;

  /**
   * Appends after what was appended before (a new file starts empty). A failure surfaces at the next `sync`; what was
   * asked to be appended before that outcome was delivered is dropped, so that no gap opens. Copies.
   */
  append(file: FileName, bytes: Uint8Array, start?: number, end?: number): void;
  /** Makes the file at least `length` bytes long, the new part zero, without moving the place where appends go. */
  reserve(file: FileName, length: number): void;
  /** Makes the bytes of `file` durable: not its name, see {@link syncDirectory}. */
  sync(file: FileName): DiskOp;
  /** Makes names durable: files created in, renamed within or removed from `directory` before the call. */
  syncDirectory(directory: DirectoryName): DiskOp;
  /** Reads up to `length` bytes. Fails as `io` if that would return more than 2 GiB. */
  readAt(file: FileName, offset: number, length: number): DiskOp;
  /** Names in code-unit order. A missing directory is empty. */
  list(directory: DirectoryName): DiskOp;
  /** Makes the directory of `to` if it is missing. */
  rename(from: FileName, to: FileName): DiskOp;
  /** Deletes a file. */
  remove(file: FileName): DiskOp;
  /** Cuts a file to `length` bytes. */
  truncate(file: FileName, length: number): DiskOp;
  /** @internal Compares the files with those that the actor has found and written. It delays no write. */
  inspect?(): DiskOp;
  /** @internal Of what the last inspection missed, makes the directories and the host's files again, and forgets the rest. */
  reclaim?(): DiskOp;

  /**
   * Stop the process: exit code 0 means it was asked to; others are ZooKeeper's (org.apache.zookeeper.server.ExitCode).
   * No further event is delivered. What was sent before still goes out if the code is 0, but bytes that
   * {@link queued} still counts may be dropped. On TCP, so may those that the peer has not read within 2 seconds, or
   * by the time of a requested stop.
   */
  halt(code: number, reason: string): void;
  /** Receives log lines and protocol events. */
  readonly facts: Facts;
  /** @internal Keeps large txns, which `send` and `append` then need not copy. A host need not have one. */
  readonly pool?: BufferPool | undefined;
  /** @internal The simulator's source of secrets. Without it, a server calls `crypto.getRandomValues`. */
  readonly randomBytes?: ((count: number) => Uint8Array) | undefined;
}

/**
 * What the protocol decided, for logs, metrics and checkers. Observations, not effects: they are delivered at once and
 * also count when the event is later dropped. A host that does not care gives `NO_FACTS`.
 */
export interface Facts {
  /** A log line. `fields` are printed as they are. */
  log(level: "debug" | "info" | "warn" | "error", message: string, fields?: Readonly<Record<string, unknown>>): void;
  /** The txn was handed to the log (not yet durable). */
  logged(zxid: number): void;
  /** Everything up to and including `zxid` is durable here. */
  durable(zxid: number): void;
  /** `digest` is the tree digest after applying, modulo 2^53. */
  applied(zxid: number, digest: number): void;
  /** A session was created. */
  sessionOpened(session: bigint, timeout: Millis): void;
  /** A session was closed or expired. */
  sessionClosed(session: bigint): void;
  /** Recovery ended; the server may serve. */
  recovered(zxid: number, digest: number): void;

  /** A member's role changed. `epoch` is 0 while it looks for a leader. */
  role(role: RoleName, epoch: number): void;
  /** An election ended here, with this vote. */
  elected(leader: number, epoch: number): void;
  /** acceptedEpoch is durable: no leader of an earlier epoch will be accepted any more. */
  promised(epoch: number): void;
  /** currentEpoch is durable: this server has adopted the history of this epoch's leader. */
  adopted(epoch: number): void;
  /** A quorum has acknowledged NEWLEADER: this server leads `epoch`, and its history up to `zxid` is committed. */
  established(epoch: number, zxid: number): void;
  /** On a learner: the leader has chosen DIFF, TRUNC or SNAP. `zxid` is that packet's. */
  synced(how: SyncMode, zxid: number): void;
  /** A leader proposed a txn. */
  proposed(zxid: number): void;
  /** A learner sent the ACK of a txn, or (counter 0) of NEWLEADER. */
  acknowledged(zxid: number): void;
  /** A leader has a quorum for a txn, or a learner received its COMMIT. */
  committed(zxid: number): void;
  /** A configuration took effect here. */
  activated(version: number): void;

  /** A member stops leading, following or observing, and goes on running. `reason` is for people. */
  leftRole?(role: RoleName, reason: string): void;
  /** The server closes the connection of a session, given in hexadecimal, and goes on serving. `reason` is for people. */
  droppedClient?(session: string, reason: string): void;
  /** A leader closes a learner's connection. `reason` is for people. */
  droppedLearner?(learner: number, reason: string): void;
  /** The server has reached a rare branch. `detail` is the session of an expiry, the learner of a held ping, and otherwise for people. */
  mark?(mark: ServerMark, detail?: string): void;
  /** The server has refused a file or a message, or a write has failed, and it goes on without. */
  refused?(what: Refusal, detail: string, zxid?: number): void;
}

/** The rare branches that a server reports, for the simulator's coverage and timelines. Later releases may add more. */
export type ServerMark =
  | "partialEntryIgnored"
  | "tornTailCut"
  | "emptyLogRemoved"
  | "snapshotFailed"
  | "snapshotSkipped"
  | "rewriteResumed"
  | "filesChecked"
  | "filesLost"
  | "filesRewritten"
  | "repairStarted"
  | "repairOfSeeded"
  | "repairFinished"
  | "lossAccepted"
  | "historySetAside"
  | "restored"
  | "diffFromDisk"
  | "pingHeld"
  | "logSyncHung"
  | "snapshotRequested"
  | "snapshotForced"
  | "quorumLost"
  | "laterEpochAccepted"
  | "zxidsExhausted"
  | "syncLimitPassed"
  | "initLimitPassed"
  | "newerClientRefused"
  | "sessionExpired"
  | "localSessionExpired"
  | "connectionsKept"
  | "keptSessionsReported"
  | "submittedAgain"
  | "reconfigHeld"
  | "passwordsOutdated"
  | "publicPasswords"
  | "lostKeyTaken"
  | "foreignKeyReplaced"
  | "loginBehindRead"
  | "forkedAtRecord"
  | "startKept"
  | "logBehindRecord";

/** `order`: proposals or commits out of order. `digest`: a tree that lacks the digest of its txn. */
export type Refusal = "file" | "message" | "order" | "digest" | "write";

/** A server's role in its ensemble. */
export type RoleName = "looking" | "leading" | "following" | "observing" | "readonly";
/** How a leader brings a learner up to date. */
export type SyncMode = "diff" | "trunc" | "snap";

/** Discards all facts. */
export const NO_FACTS: Required<Facts> = {
  log() {},
  logged() {},
  durable() {},
  applied() {},
  sessionOpened() {},
  sessionClosed() {},
  recovered() {},
  role() {},
  elected() {},
  promised() {},
  adopted() {},
  established() {},
  synced() {},
  proposed() {},
  acknowledged() {},
  committed() {},
  activated() {},
  leftRole() {},
  droppedClient() {},
  droppedLearner() {},
  mark() {},
  refused() {},
};
