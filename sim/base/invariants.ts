/**
 * The invariants that the checkers enforce. Where an id comes from a paper or a specification, its checker cites it.
 *
 * - A3 is also violated when a learner reports `the leader skipped zxids`. The leader may then be correct, and the
 *   learner's own history may be wrong, for example after a failed TRUNC.
 * - L8 applies once all servers serve, and no fault has affected any host or link for `syncLimit` ticks. Only the phase
 *   `answers` checks it, because a slow `disk` or `network` can cause a timeout too. A client is excused if the leader,
 *   or the client's own server, still works on earlier requests in the last quarter of its wait. A removal of files
 *   gets no time of its own: L8 pauses only while a member is out of its role to write them again.
 * - F8 lets a member that keeps its role apply the others' commits, and say who leads. F5 does not order that member's
 *   snapshots and purges against its note, which covers only its small files.
 * - R5 counts a voter as damaged from a fault of its disk until a SNAP has replaced its files. A member decides from
 *   messages, so a voter counts as running if it has run since that member's start. In a procedure, H4 checks which
 *   writes survive.
 * - W2 counts the reply to a ping too, so it also finds a missing event of an idle client.
 * - L9 is checked in the phase `aftermath`. The connection throttle may still refuse a client, and a slow reader may
 *   still be closed.
 * - L11 and L12 are checked in the phase `load`, from when all servers serve until the first fault that is no short delay.
 * - S2 and L13 are checked in all runs of an ensemble that have no procedure. held-connections.md lists the cases in
 *   which L13 lets a connection close.
 * - V1 is checked after a sample of the events, and at the end of every run. A violation does not end the run, and is
 *   the verdict only if no other check fails.
 * - K1 also covers the fields that the library chooses: its session, zxids, xids, credentials and the watches that it
 *   sets again. With `retry`, the library may send a write again only if no earlier attempt is applied. The result of a
 *   call must be the result of its last attempt, and no call overtakes one that is being retried. No request precedes
 *   the SASL login.
 * - K2 also compares the library's listeners with the watches that its packets have set, after each reply. On one
 *   connection, no event reaches a listener ahead of the result of an earlier reply.
 * - K3 also covers the library's deadlines. The library sends a ping after a third of the session timeout. While it
 *   connects, each server gets an equal share of that timeout. A request timeout ends the connection on time. The close
 *   of an earlier connection changes no state, and no connection is left open. The library leaves a read-only server
 *   when it finds one with a quorum.
 * - H6 is checked in all runs of an ensemble that have no procedure.
 * - P1 is checked by the probes. Each probe is described in its file in sim/probes.
 */
export interface Invariant {
  readonly id: InvariantId;
  readonly name: string;
  /** The rule as a sentence. */
  readonly holds: string;
}

/** Name and rule by id: replication first, then the guarantees to clients. */
const TABLE = {
  Z1: [
    "steps follow the specification",
    "Every message, durable write and transition of a server is an enabled action of the specification.",
  ],
  I1: ["only the leader proposes", "Only the leader of an epoch proposes transactions in it."],
  I2: ["one leader per epoch", "An epoch has at most one leader, ever."],
  I4: ["zxids are unique", "A zxid identifies the same transaction on every server."],
  I6: ["total order", "All servers apply the same transactions in the same order."],
  I9: ["learners synchronize before serving", "A learner serves no client before it has its leader's initial history."],
  A3: ["in-order broadcast", "A leader sends proposals and commits to a learner in order."],
  Q1: [
    "commits need a quorum",
    "A transaction is committed only when it is durable on a quorum of voters, and in order.",
  ],
  Q2: [
    "epochs need a quorum",
    "An epoch is adopted only after a quorum accepted it, and established only after a quorum adopted it.",
  ],
  Q4: [
    "only members join",
    "A server at an address that no member lists gets no epoch and no data, and its votes and configuration count nowhere.",
  ],
  D1: [
    "committed writes survive",
    "A committed transaction is in every later leader's history, and always durable on a quorum.",
  ],
  D2: [
    "acknowledged writes are durable",
    "A server acknowledges a transaction, or adopts an epoch, only when the history up to it would survive a power loss. A truncation or snapshot that synchronizes it is on disk before it continues.",
  ],
  D3: ["epochs are monotonic and durable", "Epochs never decrease, and are durable before a server announces them."],
  D4: ["crash recovery is exact", "After a crash a server has everything that was durable, and nothing it never had."],
  D5: ["logs are ordered", "Zxids increase in every log, and a leader assigns them without gaps."],
  D6: ["replicas agree", "Servers at the same zxid have the same nodes and sessions."],
  D8: ["truncation keeps commits", "A server truncates only uncommitted transactions."],
  D9: [
    "log corruption is detected",
    "A server with a corrupt log reports it instead of starting from the readable part.",
  ],
  R1: [
    "damaged servers abstain",
    "A server whose history is damaged does not vote, lead or serve until it is repaired.",
  ],
  R2: ["no repair without damage", "A server asks for a repair only if a fault has damaged its disk."],
  R3: ["repair needs no operator", "A member with a damaged log or snapshot starts, unless autoRepair is off."],
  R4: [
    "wiped members abstain",
    "Every voter records which voters have joined. A voter that returns with an empty disk does not act as a new member.",
  ],
  R5: [
    "accepted losses keep the best copy",
    "With recoverFromBestCopy, a member accepts a loss only if every voter has run and the undamaged voters are no quorum. It never continues from a copy whose logs are all missing. Every committed write on an undamaged voter survives, the servers agree afterwards, and each has a record of the loss.",
  ],
  B1: [
    "restores take effect once",
    "A restore takes effect at most once, consistently with its reply, and undoes no write that was sent after it had ended.",
  ],
  H1: [
    "no history is deleted",
    "An acknowledged write that a server's disk held is served, or can be recovered from files on that disk.",
  ],
  H2: ["histories never mix", "Every tree, served or set aside, has the writes of exactly one history."],
  H3: ["clones are isolated", "A clone never contacts its source, and the source keeps its leader."],
  H4: [
    "procedures keep writes",
    "A procedure that loses no data keeps every acknowledged write, and a recovery serves the best surviving copy.",
  ],
  H5: [
    "procedures never get stuck",
    "A procedure ends with a leader, or each server states why it waits and the stated command ends the wait.",
  ],
  H6: [
    "files are not set aside needlessly",
    "Without a loss of data or a restore, a server sets its files aside only for a snapshot that was never committed.",
  ],
  F1: ["autopurge keeps needed files", "Autopurge keeps the newest snapshots and the logs that continue them."],
  F2: ["obsolete files are removed", "Autopurge removes all older snapshots and logs."],
  F3: ["snapshots are taken", "A server takes a snapshot at least every snapCount transactions."],
  F4: [
    "a new history replaces the old",
    "After SNAP or a restore the new snapshot is the only snapshot, and no older log is left.",
  ],
  F5: ["disk operations are ordered", "What a disk operation or a start relies on is durable before it."],
  F6: [
    "files are written correctly",
    "Every file that a server writes has its format, and the values that the history gives it.",
  ],
  F7: [
    "snapshots need no earlier log",
    "A periodic snapshot and the logs that begin after its zxid recover the whole tree.",
  ],
  F8: [
    "removed files are noticed",
    "A server notices a removal within 10 s, neither acknowledges nor votes until its repair, and raises no false alarm while it can inspect its files.",
  ],
  F9: [
    "syncs are not late",
    "A sync begins within flushDelay of a transaction, unless the server is paused, waits for its disk, or still collects a DIFF in memory.",
  ],
  F10: [
    "snapshots are not early",
    "No periodic snapshot begins before half of snapCount or half of snapSizeLimit has been logged since the last one.",
  ],
  E1: ["closed sessions are cleaned up", "A closed session makes no more changes and leaves no ephemeral nodes."],
  E2: [
    "sessions expire on time",
    "A global session expires when the current leader has not heard of it for its timeout, and not before.",
  ],
  E3: [
    "only moved sessions are refused",
    "A request gets SESSIONMOVED only if its session may have moved to another connection. The old connection is then closed.",
  ],
  E4: [
    "passwords are secret",
    "A session's password does not follow from its id, unless a server asks for that, cannot check another, or has lost both the key and the record that there was one. After a change to secret passwords has settled, the old password resumes no session.",
  ],
  S1: [
    "dead sessions are not served",
    "Soon after a session has ended, its client receives nothing more in it, unless its server is delayed or still follows a deposed leader.",
  ],
  S2: [
    "holds are silent and bounded",
    "Between two epochs a member sends its clients nothing, and keeps a connection for at most electionHoldTime and half of its remaining lease.",
  ],
  C1: ["linearizable writes", "Writes take effect one at a time, each between its request and its reply."],
  C2: [
    "FIFO client order",
    "A connection's reads and writes are executed and answered in the order sent. A session's writes keep their order across connections.",
  ],
  C3: ["monotonic reads", "A session never sees an older state than before, even on another server."],
  C4: ["consistent reads", "A read returns the state after some prefix of the history."],
  C6: ["sync catches up", "After a successful sync a session sees every write acknowledged before the sync was sent."],
  C7: [
    "write replies are accurate",
    "A write's reply matches the history; a write without a reply takes effect at most once.",
  ],
  C8: [
    "bounded staleness",
    "A server that is partitioned from the current leader stops serving reads within its own timeout, plus that of a deposed leader that it follows.",
  ],
  "data model": [
    "writes follow ZooKeeper's rules",
    "A write has the result that ZooKeeper specifies for the current tree.",
  ],
  P1: [
    "probes get the specified reply",
    "A healthy server accepts valid input, refuses invalid input, and keeps its configured limits.",
  ],
  W2: [
    "events precede data",
    "On one connection, a client that may read a node receives its watch event before any reply that shows the change.",
  ],
  W5: [
    "watches survive reconnects",
    "After a reconnect, a one-shot watch fires if its node differs from what the client last saw, unless the client may not read it.",
  ],
  W7: ["watch removal", "Removing a watch succeeds if and only if the watch exists."],
  W10: ["no spurious events", "Every watch event is a real change that the client watches, delivered once."],
  W11: ["prompt events", "A watch event is delivered promptly, even to an idle client."],
  K1: [
    "library calls settle accurately",
    "The client library sends calls once and in order, and settles each with its reply or with an accurate outcomeUnknown.",
  ],
  K2: [
    "library listeners miss nothing",
    "A listener gets exactly the changes of its watch, each before any later result. Otherwise it is told of a gap, a removal or the session's end.",
  ],
  K3: [
    "library states are accurate",
    "The client library reports a session as expired only if a server said so, or after 4/3 of its timeout without a packet.",
  ],
  L1: [
    "recovery after faults",
    "Once all faults heal, one server soon leads, the others follow, and clients are served.",
  ],
  L3: [
    "a healthy quorum has a leader",
    "A healthy quorum elects and keeps a leader, whatever is wrong with the other servers.",
  ],
  L4: ["no read errors without a fault", "A server reports an unreadable file or message only if a fault explains it."],
  L5: ["roles are stable", "While no server or link fails, no server leaves its role."],
  L6: ["no busy waiting", "A server that is woken at its deadline does something, or moves the deadline."],
  L7: [
    "a healthy quorum commits",
    "A leader with a healthy quorum commits promptly, whatever is wrong with the other servers.",
  ],
  L8: ["a healthy ensemble answers", "While nothing fails, no client's connection times out."],
  L9: [
    "misbehaviour harms no other client",
    "After a client's misbehaviour, a healthy server keeps its other connections, and serves new ones up to its limits.",
  ],
  L10: [
    "a member says why it does not serve",
    "A member that does not serve states a reason in its status and its metric, and reports no progress while its roles keep failing.",
  ],
  L11: [
    "load alone costs nothing",
    "Under load, and delays below every lease and timeout, there is no election, dropped learner or expired session, and only a documented limit closes a connection.",
  ],
  L12: [
    "writes in flight are bounded",
    "The writes that a leader has proposed, and has not both committed and synced, stay within a bound in bytes for each member.",
  ],
  L13: [
    "members keep their clients",
    "A member that serves the next epoch in time keeps its clients' connections, except in the documented cases.",
  ],
  V1: [
    "derived state is exact",
    "Between events, every counter, index, cache and flag of a server or a client agrees with the state that it is derived from.",
  ],
  L2: ["no unexpected exit", "No server exits on its own, whatever it receives."],
} as const;

/** The id of an invariant. `unexpected result` is a reply that a step of the scenario does not expect. */
export type InvariantId = keyof typeof TABLE | "unexpected result";

export const INVARIANTS: readonly Invariant[] = Object.entries(TABLE).map(([id, [name, holds]]) => ({
  id: id as InvariantId,
  name,
  holds,
}));

export function invariantOf(id: string): Invariant | undefined {
  return INVARIANTS.find((invariant) => invariant.id === id);
}

/** "D2 (acknowledged writes are durable)". A user's own property is returned as it is. */
export function labelOf(id: string): string {
  const name = invariantOf(id)?.name;
  return name === undefined ? id : `${id} (${name})`;
}
