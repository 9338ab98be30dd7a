/**
 * The guarantees to clients, with their invariants and limits, from which the manual is printed. Where a checker
 * tolerates something that a client can observe, its comment names a limit of this table, as in "(limit: ID)".
 */
import { linkTo } from "../../core/base/manual.ts";
import type { InvariantId } from "./invariants.ts";

export interface Limit {
  readonly id: string;
  readonly title: string;
  /** What a client can observe, and what to do about it. In Markdown. */
  readonly text: string;
  /** No checker tolerates it, because generated scenarios do not have its cause. */
  readonly isNotGenerated?: true;
}

export interface Guarantee {
  readonly name: string;
  readonly promise: string;
  readonly invariants: readonly InvariantId[];
  readonly limits: readonly Limit[];
}

/** Each of these can break several guarantees. */
export const COMMON_LIMITS: readonly Limit[] = [
  {
    id: "lost-data",
    title: "Disks that lose data",
    text: `Disks must keep what was synced to them. An ensemble repairs the damage that it detects, but [some losses go undetected](${linkTo("undetectedLosses")}), and \`forceSync=no\` does not sync the log. Acknowledged writes can then disappear, and servers can disagree. Keep [backups](${linkTo("saveBackup")}).`,
  },
  {
    id: "rollback",
    title: "Restores and accepted losses",
    text: `A [restore](${linkTo("restoreBackup")}) undoes acknowledged writes, and so can an [accepted loss](${linkTo("lostQuorum")}), also with \`recoverFromBestCopy\`. Watches do not report that. Later sessions end, and ended sessions can return. Restart clients that cache data or hold locks.`,
  },
  {
    id: "corrupt-messages",
    title: "Corrupt messages",
    text: `ZooKeeper's protocols have no checksums, so a server or client can take a corrupt message for a valid one. [TLS](${linkTo("security")}) prevents that.`,
  },
  {
    id: "read-only-server",
    title: "Read-only servers",
    text: "With `readonlymode.enabled`, a server without a quorum serves the clients that allow it. Its data can be of any age, and can include writes that were never committed and later disappear. It refuses `sync`, and its sessions end when it rejoins. Do not allow read-only servers in a client that takes locks.",
  },
];

export const GUARANTEES: readonly Guarantee[] = [
  {
    name: "Linearizable writes",
    promise: "Writes take effect one at a time, each after its request and before any reply to it.",
    invariants: ["C1"],
    limits: [
      {
        id: "quotas",
        title: "Quotas that are nested or edited",
        text: "A hard quota goes by the usage in its `zookeeper_stats` node, as on Apache. That number can be wrong if another quota is below it, if a client writes the node, or if the node is older than `zookeeper_limits`. Use the shell's `setquota` and `delquota`, which avoid all three. In a scenario, a wrong number is a violation.",
        isNotGenerated: true,
      },
    ],
  },
  {
    name: "Atomicity",
    promise:
      "A write takes effect completely or not at all, and its reply says which. Without a reply, it takes effect at most once.",
    invariants: ["C7", "data model"],
    limits: [],
  },
  {
    name: "Client order",
    promise:
      "The reads and writes of one connection are executed and answered in the order in which the client sent them.",
    invariants: ["C2"],
    limits: [
      {
        id: "unanswered-write",
        title: "A write that loses its connection",
        text: "If the session is local, or a member runs Apache or an earlier release, the write can take effect after a read on the session's next connection. So call `sync` before you check its outcome. It cannot take effect after a later write of the session, unless it closes the session or a member runs Apache.",
      },
      {
        id: "auth-order",
        title: "New credentials",
        text: "A server answers `addAuth` at once, ahead of earlier requests. Wait for their replies first if the order matters.",
      },
    ],
  },
  {
    name: "A single system image",
    promise:
      "All servers apply the committed writes in the same order. A session never sees an older state than before, even on another server.",
    invariants: ["I6", "C3", "C4"],
    limits: [
      {
        id: "new-session",
        title: "A new session",
        text: "A client's new session can see an older state than its previous one. Begin with a `sync`, or pass the old client's `lastZxidSeen` to `connect`.",
      },
    ],
  },
  {
    name: "Durability",
    promise: "An acknowledged write survives crashes, power losses and changes of leader.",
    invariants: ["D1"],
    limits: [],
  },
  {
    name: "Linearizable reads",
    promise:
      "A read that follows a successful `sync` of its session shows every write that was acknowledged, or that any client had read, before the `sync` was sent.",
    invariants: ["C6"],
    limits: [
      {
        id: "unconfirmed-sync",
        title: "A leader that runs Apache",
        text: "Such a leader answers `sync` without asking a quorum. If it has been replaced, the read can be stale, also at its followers and observers. While a member runs Apache, use a write in place of `sync`.",
        isNotGenerated: true,
      },
    ],
  },
  {
    name: "Timeliness",
    promise:
      "A server stops serving reads after about `syncLimit` ticks without contact with its leader. A leader steps down when its quorum has timed out.",
    invariants: ["C8"],
    limits: [
      {
        id: "deposed-leader",
        title: "A leader that has been replaced",
        text: "The old leader can take `syncLimit` + 1 ticks to step down, and its followers and observers `syncLimit` more to notice. Their reads can therefore be stale by 2 × `syncLimit` + 1 ticks. A follower that was cut off while it synchronized adds up to `initLimit` ticks. Use `sync` where a read must be fresh.",
      },
      {
        id: "slow-server",
        title: "Slow servers and links",
        text: "The timeouts measure silence, not lag. A pause, a slow clock, or a slow process, disk or link adds its delay to the age of a read.",
      },
    ],
  },
  {
    name: "Ordered watches",
    promise:
      "While a client stays connected and may read a watched node, it receives the watch's event before any reply that shows the change. It receives no event for a node that it does not watch.",
    invariants: ["W2", "W5", "W7", "W10", "W11"],
    limits: [
      {
        id: "persistent-watch-gap",
        title: "A persistent watch during a reconnect",
        text: "A persistent watch, recursive or not, gets no event for the changes that it missed. Read the nodes again after each reconnect. Vivarium's client then calls the listener with an event of type `none`.",
      },
      {
        id: "one-shot-watch-gap",
        title: "A one-shot watch during a reconnect",
        text: "The server only compares the node's present state with the zxid that the client sends. An `exists` watch misses a node that was created and deleted meanwhile, and a node that was deleted and created again is reported as changed. These events are not in the order of the changes. A client that sends too old a zxid also gets events for changes that it has seen. A child watch always fires if its node has used up its sequence numbers.",
      },
      {
        id: "watch-permission",
        title: "A node that the client may not read",
        text: "Without the READ permission a client gets no event, and its one-shot watch is used up. Add credentials before you set watches.",
      },
      {
        id: "unwatched-changes",
        title: "Changes without an event",
        text: "No watch reports a new ACL, or new usage in a quota's `zookeeper_stats` node. Poll for these.",
      },
    ],
  },
  {
    name: "Sessions and ephemeral nodes",
    promise:
      "A session, unless it is local, expires when the current leader has not heard of it for its timeout, and not before. Its ephemeral nodes end with it.",
    invariants: ["E1", "E2", "E3", "E4", "S1", "S2"],
    limits: [
      {
        id: "unheard-session",
        title: "A busy session can expire",
        text: "Requests and pings count only once the current leader hears of them. A session can therefore expire while its client gets replies from a server that is slow, cut off, or with a leader that has been replaced. `addAuth` does not count at all.",
      },
      {
        id: "late-notice",
        title: "A client can learn late of its expiry",
        text: "Until its server notices the expiry or times out, the client can still read its ephemeral node, although another client has taken its lock. A follower or observer of a replaced leader even lets it resume the session. Protect the resource with a fencing token.",
      },
      {
        id: "late-expiry",
        title: "A dead session can outlive its timeout",
        text: "Expiry can be a few ticks late, and needs a leader that can commit. Each new leader starts every timeout again, so repeated elections keep a dead client's nodes. So does the restart of a standalone server, even if it had just told the client that its session had expired. Close a session to release its nodes at once.",
      },
      {
        id: "local-session",
        title: "Local sessions",
        text: "With `localSessionsEnabled`, a session is known only to its server until it creates an ephemeral node. It ends at an election, at a restart of that server, or when its client changes servers. A standalone server with a full disk also opens local sessions. While only some members have that setting, and `localSessionsUpgradingEnabled` is off, a replaced leader can take a new global session for a local one, and refuse it. Be ready to open a new session and set its watches again.",
      },
      {
        id: "changed-timeout",
        title: "Which timeout applies",
        text: "The leader's clock measures the timeout, so a fast clock shortens it. If a client resumes its session with another timeout, either one can apply.",
      },
      {
        id: "abandoned-connect",
        title: "An abandoned attempt to connect",
        text: "The attempt can reach the leader late, and move the session away from the client's present connection. The next write then loses that connection, and the client must reconnect.",
      },
      {
        id: "unconfirmed-expiry",
        title: "A leader that runs Apache",
        text: "If such a leader has been replaced, it and its followers and observers can report a newer, live session as expired. The session's ephemeral nodes stay until it really expires.",
        isNotGenerated: true,
      },
      {
        id: "reaping",
        title: "Container and TTL nodes",
        text: "The leader removes these at intervals and at a limited rate, so they can stay longer. It measures a TTL with the wall clock, so a step of that clock can remove a node early.",
      },
    ],
  },
  {
    name: "Availability",
    promise:
      "While a quorum of the voters is healthy, is connected and has its data, the ensemble elects a leader and takes writes.",
    invariants: ["L1", "L3", "L7", "L13"],
    limits: [
      {
        id: "elections",
        title: "Elections",
        text: "The clients of a member that fails lose their connections, and their requests in flight get no reply. The other members keep their clients if the election ends within `electionHoldTime`, with a few exceptions. A faulty voter can delay an election by several times `initLimit` + `syncLimit` ticks, or cause another one. A leader also steps down when its epoch runs out of zxids. Clients must retry.",
      },
      {
        id: "waits-for-data",
        title: "Voters without their data",
        text: `A damaged or emptied voter does not count until it is repaired. If the others are no quorum, the ensemble [waits for an operator](${linkTo("lostQuorum")}), as does a standalone server with corrupt files. With \`db.autocreate=false\`, that holds for every voter without data, unless it was initialized. A voter that has never had a leader does not count until every voter runs, unless \`emptyStartNeedsAllVoters\` is false. With \`recoverFromBestCopy\`, a first start and an accepted loss need every voter. The members also wait if the voter whose marks show the best copy finds none of its logs, or has lost its epoch files.`,
      },
      {
        id: "ambiguous-hole",
        title: "A power loss that looks like corruption",
        text: "Rarely, an unfinished write leaves a log entry that corruption explains too: it lacks only a few non-zero bytes, its checksum is off by only a little, or its value is itself a transaction log. The server then counts as damaged, although it has every acknowledged write. A member is repaired by its leader, and a standalone server needs `vivarium data repair`.",
      },
      {
        id: "reconfig-quorums",
        title: "A change of members",
        text: `Until a \`reconfig\` is committed, the ensemble needs a quorum of both the old and the new voters. Change [one member at a time](${linkTo("reconfig")}).`,
      },
      {
        id: "refused-requests",
        title: "Refused requests",
        text: `A healthy server refuses requests and connections beyond its configured limits, for example with THROTTLEDOP, and a backlog can make a client time out. A standalone server with a [full disk](${linkTo("fullDisk")}) refuses writes. A refused write has no effect.`,
      },
    ],
  },
];
