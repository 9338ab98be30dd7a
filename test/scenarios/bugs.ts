/** The bugs of the named scenarios that have no `mutant`, no client result and no mark of their own branch. */
import type { Bug } from "../support/ties/ties.ts";
import { patch } from "../support/ties/ties.ts";

export const BUGS: Readonly<Record<string, Bug>> = {
  "rolling-restart": { violates: "A3", mutant: "commits-dropped-in-sync-window" },
  "restarted-server-joins": patch(
    "L1",
    "core/election/fast-leader-election.js",
    "this.#onSettled(cx, from, castOf(n))",
    "undefined",
  ),
  "observer-meets-replaced-leader": patch("H6", "core/zab/learner/own-history.js", "now - since > patience", "true"),
  "clone-from-a-whole-directory": patch(
    "H5",
    "core/server/peer/lifecycle.js",
    "isClone = «logged !== undefined»",
    "false",
  ),
  "former-member-grows-again": patch("H5", "core/server/standalone.js", "yield* forgetMembers(io)", "undefined"),
  "damaged-copy-meets-empty-ensemble": patch(
    "H5",
    "core/server/data-loss/own-data.js",
    "isDamaged = «!history.isLoaded»",
    "false",
  ),
  "stopped-member-meets-old-volumes": patch(
    "H4",
    "core/storage/member/commit-record.js",
    "if («this.isUnfinished»)",
    "false",
  ),
  "killed-member-meets-old-volumes": patch(
    "H4",
    "core/server/peer/lifecycle.js",
    "areFilesChanging ? undefined : log.durableZxid",
    "undefined",
  ),
  "logs-mounted-late": patch("H4", "core/server/data-loss/missing-logs.js", "|| «areAwaited»", "false"),
  "empty-voters-beside-an-observer": patch("H4", "core/server/data-loss/table.js", "s.isDataOnObservers", "false"),
  "unattended-recovery-beside-an-observer": patch(
    "H4",
    "core/election/additions/empty-start.js",
    "!awaitsMembers && (proposal.zxid !== 0 || proposal.peerEpoch !== 0)",
    "true",
  ),
  "one-epoch-for-two-quorums": patch(
    "Z1",
    "core/zab/leader/leader.js",
    "new Discovery(«view.configs()»",
    "[view.current]",
  ),
  "only-joiners-may-lead": patch(
    "L1",
    "core/election/additions/reconfig-rounds.js",
    "round % 2 === 0 && view.isVoter(leader)",
    "false",
  ),
  "reconfig-arrives-by-snap": patch("Q2", "core/server/membership.js", "if («counts»)", "false"),
  "stray-server-asks-to-follow": patch("Q4", "core/zab/leader/callers.js", "outcome.cause !== undefined", "false"),
  "stray-server-votes": patch(
    "Q4",
    "core/election/link-admission.js",
    'outcome.cause === undefined || outcome.cause === "unlisted"',
    "true",
  ),
  "sessions-outlive-a-foreign-key": patch("E2", "core/session/key-choice.js", "confirmed.length > 0", "false"),
};
