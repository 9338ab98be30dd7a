/** The saved bugs of the server in this folder, each with the bug that undoes its fix. */
import type { Tie } from "../../support/ties/ties.ts";
import { patch } from "../../support/ties/ties.ts";

const COMPLETENESS = "core/storage/startup/completeness.js";
const NEW_VOTERS = {
  file: "core/server/data-loss/acceptance.js",
  find: "|| «mayElectWithNewVoters(s)»",
  replace: "false",
};
const EARLIER_FILES = { file: "core/server/own-members.js", find: "«mayLag» ? yield*", replace: "false" };
const EARLIER_FILES_UNREAD = { violates: "S1", edits: [EARLIER_FILES] };
/** The earlier configuration files would stand in for the rule `find`, unless an operator has removed them. */
const withoutEarlierFiles = (find: string) => ({ violates: "Q2", edits: [EARLIER_FILES, { ...EARLIER_FILES, find }] });

/** Runs in which a campaign found a bug of the server. */
export const FOUND_BUGS: Readonly<Record<string, Tie>> = {
  "observer-records-a-commit-of-its-freed-tree": {
    bug: patch("F6", "core/server/peer/lifecycle.js", "this.role?.isInstalling === true", "false"),
  },
  // A planted bug, which an exemption of H5 must not excuse.
  "quorum-outlasts-the-vote-of-a-later-member": {
    bug: patch(
      "H5",
      "core/election/election.js",
      "«this.#answer(cx, from)»;\n            if (isVoter)",
      "n.peerEpoch > this.vote.peerEpoch ? this.host.onLeaderLooks(cx, true) : this.#answer(cx, from)",
    ),
  },
  // Only a member of 0.11.0 draws another identity here, so the first edit restores its behaviour.
  "member-of-an-unused-ensemble-misses-the-joined-voters": {
    bug: {
      violates: "R4",
      edits: [
        { file: "core/zab/learner/learner.js", find: "emptyIn(this.#host)", replace: "undefined" },
        { file: "core/server/data-loss/rejoin.js", find: '"joined" in peer', replace: "false" },
      ],
    },
  },
  "snapshot-hides-a-reconfig-of-all-members": { bug: EARLIER_FILES_UNREAD },
  "configuration-is-renamed-and-not-synced": { bug: EARLIER_FILES_UNREAD },
  "snap-follows-a-failed-write-of-the-configuration": {
    bug: patch("Q2", "core/zab/install.js", "host.storeConfigBefore !== undefined", "false"),
  },
  "only-the-leader-hears-that-a-voter-has-joined": {
    bug: patch("R4", "core/server/peer/events.js", "if («joined.hasHeardNews» &&", "false"),
  },
  "handover-drops-the-report-of-a-new-voter": {
    bug: patch("R4", "core/server/peer/lifecycle.js", "joined.hasNews = «true»", "this.rejoin.joined.hasNews"),
  },
  // The damaged third voter is reachable, so the failed leader is demoted. Short rounds must not keep it so.
  "voter-demotes-the-only-leader-during-a-reconfig": {
    bug: patch(
      "L1",
      "core/election/additions/demotion.js",
      "this.rejected = «new Set()»",
      "(this.attemptsMax = 1, new Set())",
    ),
  },
  // A member that follows for a repair has accepted no loss, so the leader records none.
  "restarted-leader-is-named-by-a-damaged-follower": {
    bug: patch(
      "R5",
      "core/server/data-loss/loss-report.js",
      "hasAcceptedLoss(acceptedEpoch, elected.peerEpoch)",
      "true",
    ),
  },
  "log-and-epoch-files-are-removed-before-a-roll": {
    bug: patch("D6", "core/storage/member/lineage-file.js", "isLineageLeftOver(filesBeside(files), «true»)", "false"),
  },
  "member-restarts-while-a-gap-waits-for-its-repair": {
    bug: patch("D6", "core/storage/member/lineage-file.js", "history.hasGap === true", "false"),
  },
  // The file must not come back after a power loss.
  "start-is-killed-after-it-removes-initialize": {
    bug: patch("F5", "core/storage/startup/recovery.js", "«!isMarked» && !config.dbAutocreate", "false"),
  },
  // Empty voters that have heard of data do not begin without it.
  "only-voter-with-data-dies-in-its-first-epoch": {
    bug: patch("H4", "core/server/data-loss/situation.js", "holders.length === 0", "true"),
  },
  // The server would have neither a database nor the permission to create one.
  "first-snapshot-is-not-durable-when-initialize-is-removed": {
    bug: patch(
      "L2",
      "core/storage/member/initialize-marker.js",
      "yield* io.must(io.cx.syncDirectory(SNAPSHOT_DIRECTORY))",
      "undefined",
    ),
  },
  "held-reconfig-counts-as-silence": {
    bug: patch(
      "E2",
      "core/zab/leader/leader.js",
      "this.#host.state.sessions.heardThrough(request.owner, request.session, then.now)",
      "undefined",
    ),
  },
  "quota-counts-a-pending-write-as-growth": {
    bug: patch("data model", "core/pipeline/prepare.js", "bugs.growthIgnoresPending", "true"),
  },
  "session-id-repeats-after-clock-step": {
    bug: patch("Z1", "core/server/standalone.js", "this.#parts.sessionIdOffset", "0"),
  },
  // Both the mark of a SNAP and the lineage show that the member had a history.
  "trust-empty-member-forgets-its-snapshot": {
    bug: {
      violates: "D4",
      edits: [
        { file: "core/storage/member/history-marks.js", find: "named === undefined", replace: "true" },
        { file: COMPLETENESS, find: "(yield* Lineage.spansIn(io, data)).length === 0", replace: "true" },
      ],
    },
  },
  "trust-empty-without-digest-starts-with-partial-tree": {
    bug: patch("D6", COMPLETENESS, "loaded === undefined", "false"),
  },
  "standalone-starts-without-a-middle-log": {
    bug: patch("D6", COMPLETENESS, "isGapMarked(marks, last, zxid)", "false"),
  },
  "lost-log-held-only-a-session": {
    bug: patch("D6", COMPLETENESS, "isOfStandalone && config.forceSync !== false", "false"),
  },
  // The mark of a restore shows that the directory had a history.
  "restored-snapshot-is-the-only-file": {
    bug: patch("D4", "core/storage/member/history-marks.js", "mark === undefined", "true"),
  },
  "newest-log-of-a-tail-is-renamed-first": {
    bug: patch(
      "R2",
      "core/storage/rewrite/outdated-note.js",
      "= «newestLast(logs, end)»",
      "newestLast(logs, Infinity)",
    ),
  },
  "closed-connections-expire-one-by-one": {
    bug: patch("L6", "core/server/clients/port.js", "this.#timeouts.idle.remove(link)", "undefined"),
  },
  "removed-directory-stalls-writes-until-next-check": {
    bug: patch("L8", "core/server/files/check.js", "«!this.isSuspended» && this.#server.log()", "false"),
  },
  // The voters stop waiting for the observer, and elect a leader as at any first start.
  "first-start-accepts-a-loss-when-observer-is-late": {
    bug: {
      violates: "R5",
      edits: [
        { file: "core/server/data-loss/table.js", find: '=== "members" && «s.hasHeardAll»', replace: "false" },
        NEW_VOTERS,
      ],
    },
  },
  // Voters that only wait for the other members have lost nothing.
  "damaged-voter-beside-new-voters": { bug: { violates: "R5", edits: [NEW_VOTERS] } },
  // An emptied member does not lead by the votes that its former history got.
  "vote-outlives-the-data-of-its-candidate": {
    bug: patch("L2", "core/election/additions/stale-candidacy.js", "vote.leader !== host.myId", "true"),
    reaches: "loss accepted",
  },
  // An empty voter keeps waiting for the voter that has the data.
  "empty-voter-passes-on-a-list-of-joined-voters": {
    bug: patch("R4", "core/server/data-loss/peers.js", "report?.currentEpoch ?? 0", "report?.joined.length ?? 0"),
  },
  // The others must not take a copy without currentEpoch for seeded data.
  "best-copy-crashes-in-its-salvage": {
    bug: patch("L1", "core/server/peer/lifecycle.js", "lineage.salvagedTo !== undefined", "false"),
    reaches: "loss accepted",
  },
  // The salvaged tree has effects of lost txns, so a DIFF would give a lagging member another tree.
  "best-copy-ends-inside-its-snapshot": {
    bug: patch("R5", "core/storage/member/lineage-file.js", "fuzzyUntil <= lastZxid", "true"),
    reaches: "loss accepted",
  },
  // A leader whose old logs lack a whole epoch sends a SNAP.
  "diff-from-logs-with-a-removed-epoch": {
    bug: patch("A3", "core/storage/log/log-tail.js", "this.hasTxnsBetween(last, zxid)", "false"),
  },
  // A learner whose old logs lack a whole epoch refuses a TRUNC, and so keeps its tree.
  "trunc-over-a-removed-epoch": { reaches: "tree asked for" },
  // A start needs the marked log, although the new snapshot has all its txns.
  "marked-log-is-removed-during-a-snap": {
    bug: patch("R2", "core/storage/lost-files/assessment.js", "«logForMarks(own, durable)»;", "undefined"),
  },
  // It needs the marked log until the next one is synced.
  "marked-log-is-removed-before-the-next-is-synced": {
    bug: patch("L2", "core/storage/lost-files/assessment.js", "zxid <= synced", "true"),
  },
  // A member that cannot write its history again does not exit with 0.
  "stop-after-a-removal-during-a-trunc": {
    bug: patch("F8", "core/server/files/check.js", "memory.history === undefined", "false"),
  },
  // A member that can abandon its SNAP still has its history in memory.
  "stop-after-a-removal-before-a-snap-is-stored": { reaches: "removed files rewritten" },
  // A single server counts the writes that were waiting when its restore was cancelled.
  "removal-cancels-a-restore": {
    bug: patch("V1", "core/server/standalone.js", "logAndSync.waitingOfClients", "0"),
  },
  // It keeps no watch of the connections that the restore has closed.
  "watch-outlives-a-cancelled-restore": {
    bug: patch("V1", "core/server/standalone.js", "this.#port.removeWatchers()", "undefined"),
  },
  // A follower without an election link to its leader still learns which voters have joined.
  "report-is-sent-on-a-half-open-link": {
    bug: patch("R4", "core/server/peer/events.js", "joined.isIncomplete", "false"),
  },
  // A clone's leader that restarts before it serves does not send the source's configuration in a SNAP.
  "seeded-leader-of-a-clone-restarts": {
    bug: patch(
      "Z1",
      "core/server/membership.js",
      "logged.text() === lastSeen.text()",
      "logged.version <= lastSeen.version",
    ),
  },
  // Members keep a restored history although older reports say that a quorum serves the replaced one.
  "old-reports-after-a-restore": {
    bug: patch(
      "R2",
      "core/server/peer/lifecycle.js",
      "«this.rejoin.forgetOthers(cx)»;\n        this.#replace(",
      "undefined",
    ),
    reaches: "history set aside",
  },
  // A member whose first snapshot is damaged before it adopts any epoch has no data to wait with.
  "first-snapshot-is-damaged-before-any-epoch": {
    bug: patch("L1", "core/server/data-loss/own-data.js", "history.hasEpoch || repair.remains !== undefined", "true"),
    reaches: "repaired from a leader",
  },
  // A member whose record of the members lags behind its files keeps the configuration in a SNAP.
  "record-of-members-lags-behind-a-first-snapshot": {
    bug: withoutEarlierFiles("since !== undefined && isDamaged !== true"),
    reaches: "SNAP",
  },
  // It also keeps a logged configuration that has none of its present members.
  "record-of-members-lags-behind-a-reconfig-of-all": {
    bug: withoutEarlierFiles("|| «followsFiles»"),
  },
  // A member that loses power while it sets its history aside keeps the identity of its leader's ensemble.
  "power-loss-while-a-history-is-set-aside": {
    bug: patch("H5", "core/zab/install.js", "theirs?.identity", "undefined"),
    reaches: "interrupted change of history finished",
  },
  // A lagging member follows a leader that crashed while it received an empty backup. Either of two fixes prevents the wait.
  "identity-is-lost-in-the-snap-of-an-empty-backup": {
    bug: {
      violates: "L1",
      edits: [
        { file: "core/storage/member/evidence.js", find: "tree.restoredAt === 0", replace: "true" },
        { file: "core/zab/install.js", find: "theirs?.identity", replace: "undefined" },
      ],
    },
    reaches: "interrupted change of history finished",
  },
  // A start after a kill makes the note of a SNAP durable before it removes more files.
  "kill-after-the-note-of-a-snap": {
    bug: patch(
      "F5",
      "core/storage/rewrite/history-rewrite.js",
      "the note may not be durable yet.\n    «yield* io.must(io.cx.syncDirectory(SNAPSHOT_DIRECTORY))»",
      "undefined",
    ),
  },
  // A start after a kill makes the removal of a log durable before it removes more files.
  "kill-after-the-removal-of-a-log": {
    bug: patch("F5", "core/storage/rewrite/purge.js", "«files.logs.length > 0» ? [SNAPSHOT_DIRECTORY", "false"),
  },
  // An observer with an interrupted DIFF of a later epoch waits before it follows a replaced leader.
  "replaced-leader": {
    bug: patch("H6", "core/zab/learner/own-history.js", "now - since > patience", "true"),
  },
  // A voter of only the proposed configuration sends the operator to a voter that the others know.
  "accept-loss-on-a-proposed-voter": {
    bug: patch(
      "H5",
      "core/server/data-loss/wait-messages.js",
      "view.current.isVoter(view.myId)",
      "view.isVoter(view.myId)",
    ),
    reaches: "loss accepted",
  },
  // A member that sets its history aside takes the leader's members, although its own have the same version.
  "configuration-of-a-history-set-aside": {
    bug: patch("H5", "core/server/membership.js", "!this.#enabled || theirs === undefined", "true"),
    reaches: "history set aside",
  },
  // A learner whose role ends during quorum SASL does not send its FOLLOWERINFO afterwards.
  "role-ends-during-quorum-sasl": {
    bug: patch(
      "Z1",
      "core/server/quorum-auth/authenticated-peer.js",
      "has ended.\n        if (pending.closing)\n            return «cx.close(conn)»",
      "port === undefined && held.splice(0).forEach((bytes) => cx.send(conn, bytes)), cx.close(conn)",
    ),
  },
  // A seeded member whose files list the members of its committed reconfig does not go back to those before.
  // Either of two fixes prevents that: the second takes files that are older than the record of the members for edited.
  "seed-has-a-committed-reconfig": {
    bug: {
      violates: "H5",
      edits: [
        {
          file: "core/server/membership.js",
          find: "isContinued && config?.sameMembers(this.view.current) === true",
          replace: "false",
        },
        { file: "core/server/own-members.js", find: "&& «own.version >= version»;", replace: "true" },
      ],
    },
  },
  // An emptied member that learns of its loss while it writes its first epoch as a leader still rejoins.
  "loss-found-while-leading": {
    bug: patch("H5", "core/server/data-loss/rejoin.js", '!s.hasAdopted || «s.member.state.step !== "ready"»', "false"),
  },
  // A power loss in a SNAP that keeps the old files sets nothing aside.
  "power-loss-before-the-lineage-of-a-snap": { bug: patch("H6", "core/zab/install.js", "if («isDescribed»)", "false") },
  // An empty leader begins a new ensemble, so a member with the data waits for the operator's choice.
  "empty-leader-has-the-lineage-of-an-interrupted-snap": {
    bug: patch("H4", "core/zab/leader/leader.js", "if («beginsEmpty»)", "false"),
    reaches: "loss accepted",
  },
  // A member that changes its vote for the best copy takes no role while it stores the next epoch.
  "best-copy-restarts-after-an-accepted-loss": {
    bug: patch("L2", "core/server/data-loss/rejoin.js", "before.state.proxyVote !== undefined", "false"),
    reaches: "loss accepted",
  },
  // An observer without a log that becomes a voter in the middle of a SNAP stores its tree as fuzzy.
  "fuzzy-observer-without-log-becomes-a-voter": {
    bug: patch("F6", "core/zab/install.js", "host.isTreeFuzzy === true", "false"),
    reaches: "SNAP",
  },
  "send-queue-drains-during-a-stop": {
    bug: patch(
      "unexpected result",
      "core/server/standalone.js",
      "this.#port.onDrained(cx, conn)",
      "this.#stopping || this.#port.onDrained(cx, conn)",
    ),
  },
  "empty-leader-is-killed-as-it-stores-its-lineage": {
    bug: patch("L1", "core/zab/leader/leader.js", "emptyIn(this.#host)", "undefined"),
  },
  // A member without a txn keeps its ensemble's identity after an interrupted SNAP.
  "first-commit-ends-in-a-wait": { bug: patch("L1", "core/zab/install.js", "emptyIn(host, cutAfter)", "undefined") },
  "ensemble-begins-anew-before-its-first-commit": {
    bug: patch("H6", "core/zab/install.js", "emptyIn(host, cutAfter)", "undefined"),
  },
  // A member without its lineage belongs to its ensemble, although the second leader's clock is behind the first's.
  "lineage-is-lost-after-a-leader-with-a-slow-clock": {
    bug: patch("L1", "core/storage/member/evidence.js", "(«isSkewed» || isUnused)", "false"),
  },
  "only-voter-needs-observers-that-ask-too-seldom": {
    bug: patch("L1", "core/election/election.js", '«role === "leading"» ? view.voters()', "false"),
  },
  "mark-of-a-snapshot-is-removed": {
    bug: patch("D4", "core/storage/lost-files/rewrite.js", "snapshots.has(zxid)", "false"),
  },
  "observer-without-log-loses-its-snapshots": {
    bug: patch("D4", "core/server/snapshots.js", "if («isUnlogged»)", "false"),
  },
  "newest-snapshot-of-an-observer-without-log-is-removed": {
    bug: patch("D4", "core/storage/lost-files/rewrite.js", "Math.min(zxid, applied)", "0"),
  },
  "snapshot-is-due-at-a-txn-that-a-full-disk-loses": {
    bug: patch("F3", "core/server/standalone.js", "this.#serving.role.snapshots.makeUp(cx)", "undefined"),
  },
  // The closeSession does not list that parent's ephemeral, so replay needs the node itself.
  "session-ends-below-a-parent-that-a-snapshot-has": {
    bug: patch("F6", "core/tree/apply-txn.js", "state.cursors.onUnlistedDelete(n)", "undefined"),
  },
  "session-expires-behind-its-held-reconfig": {
    bug: patch("E2", "core/zab/leader/reconfig-wait.js", "if («isExpiry»)", "false"),
  },
};
