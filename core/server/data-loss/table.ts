/**
 * The table that decides whose data survives: who votes, waits, is repaired or gives its history up. {@link decide} is
 * a pure function of a member's situation. rejoin.ts carries its actions out, and waits.ts has the rows for a member
 * that can do nothing. docs/internals/recovery.md has the safety arguments.
 */
import type { Notification } from "../../protocol/election-messages.ts";
import { PeerState } from "../../protocol/election-messages.ts";
import type { OpenChoice } from "../../storage/lineage-file.ts";
import { chosenRival, commandedCopy, epochAfterLoss, unattendedCopy } from "./acceptance.ts";
import type { Copy } from "./copies.ts";
import { refusesLeaderOf } from "./own-report.ts";
import type { Hold, OwnState } from "./own-state.ts";
import { isWriting } from "./own-state.ts";
import type { Message } from "./screening.ts";
import { isExcluded, isPlausible } from "./screening.ts";
import type { Served, Situation } from "./situation.ts";
import type { WaitName } from "./waits.ts";
import { waitOf, WAITS } from "./waits.ts";

export type Action =
  /** The member abstains from now on, and sets its files aside at the next synchronization. */
  | { readonly does: "giveUp"; readonly evidence: string }
  /** It stores that an operator has to choose between two histories, or forgets it. */
  | { readonly does: "awaitChoice"; readonly choice: OpenChoice | undefined }
  /** It abstains until a leader has repaired it. `isListed`: the loss is certain. */
  | { readonly does: "needRepair"; readonly damage: string; readonly isListed: boolean; readonly isSeeded: boolean }
  | { readonly does: "hold"; readonly hold: Hold | undefined }
  | { readonly does: "dropConfig" }
  /** It accepts `epoch`, and votes for `copy`. If that is its own, it first drops the part that it cannot read. */
  | { readonly does: "goOnFrom"; readonly copy: Copy; readonly epoch: number }
  | { readonly does: "withdrawVote" };

interface Rule {
  /** The row as the manual prints it. */
  readonly when: string;
  readonly result: string;
  /** Absent for a row that applies after a message and at a check. */
  readonly on?: "message" | "check";
  readonly action: (s: Situation, message: Message, wait: WaitName | undefined) => Action | false | undefined;
}

export interface Decision {
  /** What the member changes now, and by which row. */
  readonly action?: Action;
  readonly rule?: string;
  /** Why it does not serve, or another member does not join it. Only a check decides that. */
  readonly wait: WaitName | undefined;
}

export const RULES: Readonly<Record<string, Rule>> = {
  otherHistoryWithoutData: {
    when: "The others serve, but their leader is not in the member's history, although the member has reached that epoch. No client has written a node of the member's history.",
    result: "It moves its files to kept files that are never purged, and is repaired.",
    on: "message",
    action(s) {
      const served = unrefusedQuorum(s);
      if (served === undefined || s.hasData) return undefined;
      const evidence = `a quorum serves in epoch ${served.epoch}, whose leader is not in this server's history`;
      return { does: "giveUp", evidence };
    },
  },
  otherHistory: {
    when: "The same, but the member has data. This happens if the others have old volumes or were seeded.",
    result: "It waits until you choose a side, also after a restart.",
    on: "message",
    action(s) {
      const served = unrefusedQuorum(s);
      if (served === undefined) return undefined;
      const spanIds = s.report.standing!.ensemble!.spanIds.filter((id) => !served.identity!.spanIds.includes(id));
      return { does: "awaitChoice", choice: { kind: "fork", id: served.spanId, spanIds } };
    },
  },
  lostVolume: {
    when: "The member is empty or seeded, and another member lists it as a voter that has served.",
    result: "It does not vote until a leader has repaired it. The leader's data replaces a seeded member's.",
    on: "message",
    action(s, message) {
      const { from, n } = message;
      if (!mayHaveLostVolume(s, message) || !n.report?.joined.includes(s.view.myId)) return undefined;
      const isSeeded = isSeededWithData(s);
      const damage = `server ${from} knows this server as a member, so ${isSeeded ? "the data that it had has been replaced" : "its data is lost"}`;
      return { does: "needRepair", damage, isListed: true, isSeeded };
    },
  },
  emptyBesideApache: {
    when: "An empty voter hears from an Apache server that has had a leader.",
    result: "It does not vote until a leader has repaired it.",
    on: "message",
    action(s, message) {
      const { from, n } = message;
      const mayHaveJoined = n.report === undefined && n.peerEpoch > 0 && s.member.data.currentEpoch === 0 && s.isVoter;
      if (!mayHaveLostVolume(s, message) || !mayHaveJoined) return undefined;
      const damage = `server ${from} has a history, and does not record which members have joined`;
      return { does: "needRepair", damage, isListed: false, isSeeded: isSeededWithData(s) };
    },
  },
  emptyStart: {
    when: "An empty voter knows that only observers have data. Or it has `recoverFromBestCopy`, and has heard neither from every member nor from a voter with a history.",
    result: "It does not vote while that is so. It waits for a silent observer for at most twice `initLimit`.",
    action(s, message: Message | undefined) {
      const { startedEmpty, hold } = s.member.state;
      if (!startedEmpty || s.hasAdopted || s.view.isAlone || !s.isVoter) return undefined;
      // The wait for a silent observer ends without a message.
      if (message === undefined && hold !== "members") return undefined;
      const showsHistory = message !== undefined && s.view.isVoter(message.from) && hasHistory(message.n);
      // Members may start in any order, and the one that has data to load starts slowest.
      if (hold === "members" && !showsHistory && !s.hasHeardAll) return undefined;
      const next = s.isDataOnObservers ? "observers" : undefined;
      return next !== hold && { does: "hold", hold: next };
    },
  },
  seededSideServes: {
    when: "The member has waited beside a seeded voter, and now finds a leader with that voter's data.",
    result: "It moves its files to kept files that are never purged, and is repaired.",
    on: "message",
    action({ member }, { n }) {
      const { openChoice, origin, acceptedEpoch } = member.data;
      const theirs = n.report?.standing?.ensemble;
      if (openChoice?.kind !== "seeded" || theirs === undefined || n.state === PeerState.looking) return undefined;
      // The member would follow that leader anyway, so this row decides only where its files go.
      if (n.peerEpoch <= acceptedEpoch || refusesLeaderOf(member, theirs) || isWriting(member.state)) return undefined;
      if (origin.spanIds.some((id) => theirs.spanIds.includes(id))) return undefined;
      return { does: "giveUp", evidence: `the ensemble goes on from the data that server ${openChoice.id} was given` };
    },
  },
  seededAhead: {
    when: "No leader exists, and another voter was seeded with later writes than a quorum has. The member has not served since its start.",
    result: "It does not vote until you choose a side or empty the seeded voter, also after a restart.",
    on: "message",
    action(s) {
      const { hasServed, openChoice } = s.member.data;
      // A server that has served goes on, so that files which are put on one member cannot stop a running ensemble.
      const mayVote = s.hasAdopted && s.isVoter && !s.needsRepair && openChoice?.kind !== "fork";
      if (hasServed || !mayVote || !s.isElecting || !isIdle(s)) return undefined;
      const id = s.seededAhead;
      return (
        id !== openChoice?.id && { does: "awaitChoice", choice: id === undefined ? undefined : { kind: "seeded", id } }
      );
    },
  },
  otherSideChosen: {
    when: "You have run `accept-loss` on any member, and have named the other side's copy.",
    result: "It moves its files to kept files that are never purged, and is repaired.",
    action(s) {
      const chosen = isIdle(s) && chosenRival(s);
      return chosen && { does: "giveUp", evidence: `the operator has chosen the data of server ${chosen.id}` };
    },
  },
  configDropped: {
    when: "You have run `accept-loss`, and a pending reconfig has no quorum.",
    result: "It drops that reconfig, and votes with the active members.",
    on: "check",
    action: (s, _, wait) =>
      isLeaderless(s) && wait === "pendingConfig" && commandedCopy(s, s.voters) && { does: "dropConfig" },
  },
  lossAccepted: {
    when: "The member is damaged or empty, and too few voters have their data. You have run `accept-loss`, or some member has `recoverFromBestCopy` and every voter runs.",
    result:
      "It votes for the best copy, and is repaired. If its own damaged data is the best copy, it keeps the readable part, and leads. If the server of that copy stops, the member withdraws its vote.",
    on: "check",
    action(s, _, wait) {
      const { proxyVote: cast } = s.member.state;
      const own = s.voters.find(({ id }) => id === s.view.myId);
      if (!isLeaderless(s) || own === undefined) return undefined;
      const isLost = wait !== undefined && WAITS[wait].kind === "data";
      // The others may need this member for a pending reconfig that it does not know. Only their command shows that.
      const mayBeNeeded = wait === undefined && s.view.current.version > 0 && s.needsRepair && !own.isOther;
      const commanded = isLost || mayBeNeeded ? commandedCopy(s, s.voters) : undefined;
      const copy = own.isIntact ? undefined : (commanded ?? (isLost ? unattendedCopy(s) : undefined));
      // A damaged copy gets the others' votes only after its own server has salvaged it.
      if (copy === undefined || (!copy.isIntact && copy !== own)) return cast && { does: "withdrawVote" };
      const isCast = cast?.leader === copy.id && cast.peerEpoch === copy.epoch && cast.zxid === copy.zxid;
      return !isCast && { does: "goOnFrom", copy, epoch: epochAfterLoss(s) };
    },
  },
};

/** What the check of the files, the election and the synchronization do where no row applies. The manual prints these too. */
export const OTHERWISE: readonly Pick<Rule, "when" | "result">[] = [
  {
    when: "A serving quorum refuses the member for its data, and another process removes all snapshots, logs and epoch files of the running member.",
    result: "It saves its tree as kept files that are never purged, and is repaired.",
  },
  {
    when: "The member's files are damaged.",
    result: "It does not vote until a leader has repaired it.",
  },
  {
    when: "The member is an empty observer.",
    result: "It never votes. It takes the leader's data as soon as the voters have a leader.",
  },
  {
    when: "The member is an empty or seeded voter, and no running member lists it as one that has served.",
    result: "It votes. Empty voters that are a quorum start a new, empty ensemble. A seeded voter among them wins.",
  },
  {
    when: "The member has another ensemble's data, whatever its zxid, and the leader's ensemble began empty, as most do.",
    result:
      "It waits until you choose a side. No restart makes that choice. If the leader runs Apache, the member cannot tell, and follows it.",
  },
  {
    when: "The leader lacks some of the member's writes, and is in a later epoch, as after an accepted loss.",
    result: "It follows the leader, and moves those writes to kept files.",
  },
  {
    when: "You run `accept-loss` while fewer than a quorum of voters run.",
    result: "It refuses the command, and keeps waiting. Start more voters, with empty volumes if theirs are lost.",
  },
  {
    when: "None of these applies.",
    result: "It votes, and follows the leader that a quorum elects. Without a quorum it waits.",
  },
];

const ROWS = Object.entries(RULES);

/** The first row that applies decides. A member asks after each election `message`, and at regular checks. */
export function decide(s: Situation, message?: Message): Decision {
  const event = message === undefined ? "check" : "message";
  const wait = event === "check" && s.member.activity !== "between" ? waitOf(s) : undefined;
  for (const [rule, { on = event, action: actionOf }] of ROWS) {
    const action = on === event && actionOf(s, message!, wait);
    if (action) return { action, rule, wait };
  }
  return { wait };
}

/** For a running member that has lost all its snapshots, logs and epochs. Without an action it writes them again. */
export function decideOnEmptying(s: Situation): Action | undefined {
  const theirs = s.servingLeader?.report?.standing?.ensemble;
  if (theirs === undefined || isWriting(s.member.state) || !refusesLeaderOf(s.member, theirs)) return undefined;
  return { does: "giveUp", evidence: "this server was emptied while a quorum served other data" };
}

/** The state in which a member begins to carry `action` out. */
export function stateAfter(state: OwnState, action: Action): OwnState {
  switch (action.does) {
    case "giveUp":
      return { ...state, damage: state.damage ?? action.evidence, step: "unnoted" };
    case "awaitChoice":
      return action.choice === undefined ? state : { ...state, step: "unnoted" };
    case "needRepair":
      // Seeded data is intact, so no loss is recorded: the next start would treat it as damaged.
      return { ...state, damage: action.damage, step: action.isSeeded ? "asking" : "unnoted" };
    case "hold":
      return { ...state, hold: action.hold };
    case "dropConfig":
      return state;
    case "goOnFrom":
      return { ...state, proxyVote: undefined, step: "writing" };
    case "withdrawVote":
      return { ...state, proxyVote: undefined };
  }
}

/** A quorum with another history, whose data this server could replace by winning the next election. */
function unrefusedQuorum({ otherServed: served, member }: Situation): Served | undefined {
  return served?.identity === undefined || isWriting(member.state) || refusesLeaderOf(member, served.identity)
    ? undefined
    : served;
}

function mayHaveLostVolume(s: Situation, message: Message): boolean {
  if (s.hasAdopted || s.needsRepair || s.view.isAlone || s.member.bugs.wipedMemberVotes) return false;
  return s.member.state.step === "ready" && isPlausible(s, message) && !isExcluded(s, message);
}

function isSeededWithData({ member: { data, state } }: Situation): boolean {
  return data.seededEpoch !== undefined && !state.startedEmpty;
}

function isIdle({ member }: Situation): boolean {
  return member.activity !== "between" && !isWriting(member.state);
}

/** A prospective leader may still need this server. */
function isLeaderless(s: Situation): boolean {
  return s.isElecting && isIdle(s) && !s.hasLeader;
}

/** A list of joined voters is no history: an empty voter passes on the incomplete list of an observer. */
function hasHistory({ zxid, peerEpoch, report }: Notification): boolean {
  return Math.max(zxid, peerEpoch, report?.standing?.lastZxid ?? 0, report?.currentEpoch ?? 0) > 0;
}
