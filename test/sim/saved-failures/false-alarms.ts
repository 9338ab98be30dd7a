/** The saved false alarms in this folder, each with the bug that undoes its fix. */
import type { Tie } from "../../support/ties/ties.ts";
import { patch } from "../../support/ties/ties.ts";

const DRAIN_RENEWS_NOTHING = patch(
  "Z1",
  "sim/checkers/steps/contacts.js",
  "serverEnd.drainedWhilePausedAt",
  "undefined",
);

/** Runs of a correct ensemble for which a checker reported a violation. The bug is the checker's. */
export const FALSE_ALARMS: Readonly<Record<string, Tie>> = {
  "voters-store-a-choice-in-their-lineage": {
    bug: patch("F6", "sim/checkers/disk/file-contents.js", "LINEAGE.exec(«text»)", 'text.replace("choice", "unknown")'),
  },
  "leader-forgets-a-follower-before-its-hold": {
    bug: patch("L13", "sim/checkers/holds.js", "!hasAllFollowers(this.#setup.peerOf(host))", "false"),
  },
  "paused-learner-closes-held-connections-late": {
    bug: patch("L9", "sim/run/phases/service.js", "run.isOver || !isClosing()", "true"),
  },
  "one-event-ends-a-hold-and-the-next-role": {
    bug: patch("L13", "sim/checkers/holds.js", "filter(({ open }) => «open.has(contact)»)", "open === gap.open"),
  },
  "first-key-is-stored-after-the-faults": {
    bug: patch("L9", "sim/run/phases/aftermath.js", "if («!isDue()»)", "true"),
  },
  "salvage-reads-the-snap-of-another-history": {
    bug: patch("F6", "sim/checkers/steps/branch-steps.js", "hasTreeOf(unread.branch)", "false"),
  },
  "flipped-bit-leaves-a-snapshot-intact": {
    bug: patch("H5", "sim/run/procedures/files.js", "readFrame(name, changed) === undefined", "true"),
  },
  "lost-sector-wraps-the-checksum": {
    bug: patch("R2", "sim/checkers/recovery-check/holes.js", "gain <= GAINED_MAX", "false"),
  },
  "corrupt-log-is-set-aside-under-its-name": {
    bug: patch(
      "D9",
      "sim/checkers/log-corruption.js",
      "name.endsWith(log.file)",
      'name.endsWith(log.file.split("/").at(-1))',
    ),
  },
  "expiry-is-committed-after-an-accepted-loss": {
    bug: patch("E2", "sim/checkers/steps/zab-steps.js", "«this.isOff» ? zxid <= applied", "false"),
  },
  "all-voters-start-anew-in-an-earlier-epoch": {
    bug: patch("L1", "sim/checkers/waivers/tracker.js", "(holders ?? []).length === 0", "holders === undefined"),
  },
  "snapshot-is-repeated-after-a-repair": {
    bug: patch("F10", "sim/checkers/early-snapshots.js", "own.resumedAt === servers.world.now", "false"),
  },
  "snapshot-is-dropped-before-its-first-byte": {
    bug: patch("F10", "sim/checkers/early-snapshots.js", "own.resumedAt === servers.world.now", "false"),
  },
  "directory-is-removed-during-a-purge": {
    bug: patch("F5", "sim/checkers/disk/write-order.js", "!isEarlierPurge(one)", "true"),
  },
  "restored-server-reuses-a-lost-zxid": {
    bug: patch("F6", "sim/checkers/disk-truth.js", "|| «this.#isStandalone»", "false"),
  },
  "half-a-request-renews-its-session": {
    bug: patch("Z1", "sim/checkers/steps/contacts.js", "partial.renewsUntil(granted)", "-Infinity"),
  },
  "narrow-window-drains-after-a-ping": { bug: DRAIN_RENEWS_NOTHING },
  "paused-connection-drains-long-after-its-last-reply": { bug: DRAIN_RENEWS_NOTHING },
  "local-sessions-expire-one-per-turn": { bug: patch("L6", "sim/world/host/observer.js", "this.#expired.size", "0") },
  "start-reads-the-temporary-epoch-file": {
    bug: patch("Q2", "sim/checkers/steps/epoch-steps.js", "this.#onPreparing(server, name)", "undefined"),
  },
  "snapshot-ends-while-epochs-are-rewritten": {
    bug: patch("F5", "sim/checkers/disk/write-order.js", "disks.removals.paused.has(host)", "false"),
  },
  "paused-leader-does-not-count-itself": {
    bug: patch("Z1", "sim/checkers/steps/obligations.js", "steps.setup.disks.removals.suspended.has(leader)", "false"),
  },
  "node-is-deleted-between-two-packets-of-watches": {
    bug: patch("K2", "sim/checkers/library/listeners.js", "|| «one.type === EventType.nodeDeleted»", "false"),
  },
  "only-a-fuzzy-snapshot-is-left-on-any-voter": {
    bug: patch("D6", "sim/checkers/waivers/tracker.js", "voters.every(hasLost)", "false"),
  },
  "voter-is-down-while-only-a-fuzzy-snapshot-is-left": {
    bug: patch("D6", "sim/checkers/waivers/tracker.js", "this.#loss.isBehind(host)", "false"),
  },
  "rewritten-files-end-a-series-of-failed-roles": {
    bug: patch("L10", "sim/checkers/reasons.js", 'mark === "filesRewritten"', "false"),
  },
  "epochs-are-removed-from-a-disk-that-skips-syncs": {
    bug: patch("D4", "sim/checkers/recovery-check/recovery-check.js", "window === undefined", "true"),
  },
  "damaged-voter-lacks-a-pending-reconfig": { reaches: "too many damaged to repair" },
  "queued-vote-of-the-last-election": {
    bug: patch("Z1", "sim/checkers/steps/server-steps.js", "round !== undefined", "false"),
  },
  "files-are-rewritten-after-failed-roles": {
    bug: patch("L10", "sim/checkers/reasons.js", 'waiting.name === "rewritingFiles"', "false"),
  },
  "logs-are-set-aside-before-their-snapshots-are-mounted": {
    bug: patch(
      "H2",
      "sim/run/procedures/histories.js",
      "|| «this.#keptWhileDamaged.has(`${server} ${place}`)»",
      "false",
    ),
  },
  "salvage-follows-a-dropped-configuration": {
    bug: patch("Z1", "sim/checkers/steps/server-steps.js", "this.#recovered.has(peer)", "false"),
  },
  "voter-with-most-of-the-weight-loses-its-key": {
    bug: patch(
      "E2",
      "sim/checkers/steps/zab-steps.js",
      "this.state.servers.get(host)?.config.isQuorum(new Set([host])) === true",
      "false",
    ),
  },
  "second-history-has-larger-txns": {
    bug: patch("F10", "sim/checkers/early-snapshots.js", "txnOf(host, each)", "this.#servers.disks.payloads.get(each)"),
  },
  "only-an-observer-has-data": { bug: patch("L1", "sim/run/beyond-repair.js", "|| «isDataOnObservers(run)»", "false") },
  "best-copy-has-effects-of-lost-txns": {
    bug: patch("D6", "sim/checkers/waivers/tracker.js", 'invariant === "D6"', "false"),
  },
  "snapshot-replaces-a-removed-one-during-a-check": {
    bug: patch("R2", "sim/checkers/disk/removal-windows.js", "window.isPublishing === true", "false"),
  },
  "members-are-recorded-beside-a-repair": {
    bug: patch("D3", "sim/checkers/disk/removal-windows.js", "window.isRecordingMembers !== true", "true"),
  },
  "standalone-server-loses-its-disk": { bug: patch("D5", "sim/scenario/bounds.js", "voters === 1", "false") },
  "backup-has-compressed-snapshots": {
    bug: patch("R2", "sim/run/procedures/files.js", "«SNAPSHOT.test(name)» || LOG", "false"),
  },
  "local-close-at-the-initial-counter": {
    bug: patch("C6", "sim/checkers/history/syncs.js", "isNoWrite(known)", "false"),
  },
  "refusal-by-a-server-behind-a-restore": {
    bug: patch("B1", "sim/checkers/history/restores.js", "REFUSALS_WITHOUT_TXN.has(call.err)", "false"),
  },
  "observer-without-log-reads-its-disk-again": {
    bug: patch("Z1", "sim/spec/discovery.js", "isLogless && history >= learner.durable", "false"),
  },
  "loss-is-accepted-again-after-a-restart": {
    bug: patch(
      "Z1",
      "sim/checkers/steps/server-steps.js",
      "«this.#noteLoss(server)»;\n    }\n    #historyOf(",
      "(server.isDamaged || server.currentEpoch === 0) && this.#noteLoss(server)",
    ),
  },
  "backlog-is-sent-but-not-proposed-yet": {
    bug: patch("L8", "sim/checkers/history/progress.js", "(sent.get(zxid) ?? Infinity) <= pinged", "false"),
  },
  // The leader has committed the backlog with other followers.
  "follower-works-through-its-backlog": {
    bug: patch("L8", "sim/checkers/history/progress.js", "txnSteps.of(server)", "[]"),
  },
  // Its operator has restored the first members, so it takes no configuration from its log until it serves.
  "removed-server-logs-a-reconfig-of-others": {
    bug: patch("Q2", "sim/spec/storage.js", "=> «voters.includes(server.name)»", "true"),
  },
  "queued-vote-of-an-earlier-round": {
    bug: patch(
      "Z1",
      "sim/checkers/steps/election-steps.js",
      "round < server.round || round < (steps.lastRounds.get(server.name) ?? 0)",
      "false",
    ),
  },
  "persistent-watch-is-set-again-first": {
    bug: patch("K2", "sim/checkers/library/listeners.js", "({ type }) => «isResuming»", "false"),
  },
  "multi-causes-one-event-twice": { bug: patch("K2", "sim/checkers/library/listeners.js", "visible >= 0", "false") },
  "best-copy-is-not-heard-yet": {
    bug: patch(
      "H4",
      "sim/run/procedures/await-steps.js",
      "unheard.some((id) => servers.includes(nameOf(Number(id))))",
      "false",
    ),
  },
  "expiry-is-committed-by-a-restart": {
    bug: patch("E2", "sim/checkers/steps/session-steps.js", "this.#setup.hasClosed(host, hello.session)", "false"),
  },
  "stop-during-a-snap-after-a-loss": {
    bug: patch(
      "D4",
      "sim/checkers/steps/branch-steps.js",
      "server.isDamaged && this.changedAt.get(server.name) !== this.setup.now()",
      "true",
    ),
  },
  "wiped-member-restarts-during-its-repair": {
    bug: patch("R4", "sim/checkers/repairs.js", "this.waiting.has(host) || «!this.#running.has(host)»", "false"),
  },
  "multi-of-a-moved-session-renews-nothing": {
    bug: patch("E2", "sim/checkers/history/expiry.js", "isSessionRefusal(entry)", "false"),
  },
  "local-session-is-upgraded-and-closed-at-once": {
    bug: patch(
      "Z1",
      "sim/checkers/steps/session-steps.js",
      "if («one.session === id»)\n                    one.reportedAt",
      "false",
    ),
  },
  "snap-replaces-a-snapshot-of-the-same-zxid": {
    bug: patch("D1", "sim/checkers/disk-truth.js", "this.#notedSnapshot(host) >= zxid", "false"),
  },
  "snapshot-is-corrupted-before-its-rename": {
    bug: patch("D2", "sim/checkers/disk-truth.js", "other) || «state.mayBeCorrupt»", "false"),
  },
  "choice-is-refused-during-an-election": {
    bug: patch("H5", "sim/run/procedures/await-steps.js", "(servers.length >> 1) + «spareChoices()»", "0"),
  },
  "choice-is-forgotten-at-the-end-of-an-election": {
    bug: patch("H5", "sim/run/procedures/await-steps.js", "run.choice.isForgotten", "false"),
    reaches: "history set aside",
  },
  "repaired-member-leads-the-intact-ones": {
    bug: patch("H5", "sim/run/procedures/deployment.js", "this.#withTheirLeader(servers)", "servers"),
  },
  "negative-length-arrives-in-two-parts": {
    bug: patch(
      "Z1",
      "sim/wire/client-decoder.js",
      "this.#frames === undefined || this.#frames.buffered > 0",
      "this.#frames?.buffered > 0",
    ),
  },
  "vote-for-a-member-of-a-new-zoo-cfg": {
    bug: patch(
      "Z1",
      "sim/checkers/steps/election-steps.js",
      "steps.take(server.name, «vote», args",
      "{ ...vote, guards: [{ invariant: 'Z1', rule: 'the candidate is a known voter', holds: () => candidate === server.name || steps.state.configs.some(({ voters }) => voters.includes(candidate)) }] }",
    ),
  },
  "empty-server-repeats-a-vote": {
    bug: patch(
      "Z1",
      "sim/checkers/steps/election-steps.js",
      "{ server, to, candidate, round, currentEpoch: peerEpoch, history: steps.historyOf(zxid), zxid }",
      "{ server, to, candidate, round, currentEpoch: peerEpoch, history: steps.historyOf(zxid) }",
    ),
  },
  "leader-of-an-aborted-epoch-accepts-a-loss": {
    bug: patch(
      "Q2",
      "sim/checkers/steps/epoch-steps.js",
      "server.link === undefined && «epoch > server.currentEpoch»",
      "true",
    ),
  },
  "later-configuration-has-the-first-voters": {
    bug: patch("Q2", "sim/checkers/steps/branch-steps.js", "current.version === 0 && lastSeen.version > 0", "false"),
  },
  "suppressed-watch-fires-after-a-login": {
    bug: patch("K2", "sim/checkers/library/listeners.js", "|| «wasSuppressed(change)»", "false"),
  },
  "large-write-of-a-closed-connection-is-in-process": {
    bug: patch("L9", "sim/run/phases/aftermath.js", "!hasRoom()", "false"),
  },
  "read-of-a-probe-counts-as-large": {
    bug: patch("L9", "sim/run/phases/aftermath.js", "counted(READ_BYTES)", "0"),
  },
  "accepted-epoch-is-corrupted-while-its-server-is-down": {
    bug: patch("Z1", "sim/checkers/disk-truth.js", 'request.name.endsWith("Epoch")', "false"),
  },
  "quorum-ends-before-a-later-member-hears-of-it": {
    bug: patch("H5", "sim/run/procedures/await-steps.js", "run.servingQuorums.wasStruckBelow(epoch)", "false"),
    reaches: "history set aside",
  },
  "late-close-of-an-earlier-process": {
    bug: patch("S2", "sim/checkers/holds.js", "one.openedAt > exitedAt", "true"),
  },
  "obstacle-returns-with-another-id": {
    bug: patch("E4", "sim/checkers/steps/key-facts.js", "host.hasAnotherId === true", "false"),
  },
  "client-times-out-behind-the-throttle": {
    bug: patch("L9", "sim/run/phases/service.js", "(wasRefused || «wasQueued»)", "false"),
  },
  "follower-observes-without-a-log-during-its-hold": {
    bug: patch("L13", "sim/checkers/holds.js", 'role === "observing" && gap !== undefined', "false"),
  },
};
