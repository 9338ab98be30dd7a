/**
 * The table that decides whose data survives: who votes, waits, is repaired or gives its history up. {@link decide} is
 * a pure function of a member's situation. rejoin.ts carries its actions out, and waits.ts has the rows for a member
 * that can do nothing. docs/internals/recovery.md has the safety arguments.
 */
import type { Notification } from "../../protocol/election-messages.ts";
import { chosenRival, commandedCopy, epochAfterLoss, unattendedCopy } from "./acceptance.ts";
import type { Copy } from "./copies.ts";
import { refusesLeaderOf } from "./own-report.ts";
import type { Fork, Hold, OwnState } from "./own-state.ts";
import { isWriting } from "./own-state.ts";
import type { Message } from "./screening.ts";
import { isPlausible } from "./screening.ts";
import type { Served, Situation } from "./situation.ts";
import type { WaitName } from "./waits.ts";
import { waitOf, WAITS } from "./waits.ts";

export type Action =
  /** The member abstains from now on, and sets its files aside at the next synchronization. */
  | { readonly does: "giveUp"; readonly evidence: string }
  /** It counts as a member of another ensemble until the operator chooses. */
  | { readonly does: "fork"; readonly fork: Fork }
  /** It abstains until a leader has repaired it. `isListed`: the loss is certain. */
  | { readonly does: "needRepair"; readonly damage: string; readonly isListed: boolean; readonly isSeeded: boolean }
  | { readonly does: "hold"; readonly hold: Hold | undefined }
  | { readonly does: "dropConfig" }
  /** It accepts `epoch`, and votes for `copy`. If that is its own, it first drops the part that it cannot read. */
  | { readonly does: "goOnFrom"; readonly copy: Copy; readonly epoch: number }
  | { readonly does: "withdrawVote" };

/** `report`: a message was recorded. `message`: it counts. `command`: it may have brought one. `check`: a timer. */
export type Event = { readonly on: "report" | "command" | "check" } | ({ readonly on: "message" } & Message);

interface Rule {
  readonly on: readonly Event["on"][];
  readonly action: (s: Situation, event: Event, wait: WaitName | undefined) => Action | false | undefined;
}

export interface Decision {
  /** What the member changes now, and by which row. */
  readonly action?: Action;
  readonly rule?: string;
  /** Why it does not serve, or another member does not join it. Only a `check` decides that. */
  readonly wait: WaitName | undefined;
}

export const RULES: Readonly<Record<string, Rule>> = {
  otherHistoryWithoutData: {
    on: ["report"],
    action(s) {
      const served = unrefusedQuorum(s);
      if (served === undefined || s.hasData) return undefined;
      const evidence = `a quorum serves in epoch ${served.epoch}, whose leader is not in this server's history`;
      return { does: "giveUp", evidence };
    },
  },
  otherHistory: {
    on: ["report"],
    action(s) {
      const served = unrefusedQuorum(s);
      if (served === undefined) return undefined;
      const spanIds = s.report.standing!.ensemble!.spanIds.filter((id) => !served.identity!.spanIds.includes(id));
      return { does: "fork", fork: { id: served.spanId, spanIds, isFork: true } };
    },
  },
  lostVolume: {
    on: ["message"],
    action(s, event) {
      const { from, n } = event as Message;
      if (!mayHaveLostVolume(s, event as Message) || !n.report?.joined.includes(s.view.myId)) return undefined;
      const isSeeded = isSeededWithData(s);
      const damage = `server ${from} knows this server as a member, so ${isSeeded ? "the data that it had has been replaced" : "its data is lost"}`;
      return { does: "needRepair", damage, isListed: true, isSeeded };
    },
  },
  emptyBesideApache: {
    on: ["message"],
    action(s, event) {
      const { from, n } = event as Message;
      const mayHaveJoined = n.report === undefined && n.peerEpoch > 0 && s.member.data.currentEpoch === 0 && s.isVoter;
      if (!mayHaveLostVolume(s, event as Message) || !mayHaveJoined) return undefined;
      const damage = `server ${from} has a history, and does not record which members have joined`;
      return { does: "needRepair", damage, isListed: false, isSeeded: isSeededWithData(s) };
    },
  },
  emptyStart: {
    on: ["message"],
    action(s, event) {
      const { from, n } = event as Message;
      const { startedEmpty, hold } = s.member.state;
      if (!startedEmpty || s.hasAdopted || s.view.isAlone || !s.isVoter) return undefined;
      // Members may start in any order, and the one that has data to load starts slowest.
      if (hold === "members" && !(s.view.isVoter(from) && hasHistory(n)) && !s.hasHeardAll) return undefined;
      return changeHold(s, s.isDataOnObservers ? "observers" : undefined);
    },
  },
  seededAhead: {
    on: ["message"],
    action(s) {
      const { data, state } = s.member;
      // A server that has served goes on, so that files which are put on one member cannot stop a running ensemble.
      if (data.hasServed || !s.hasAdopted || !s.isVoter || !s.isElecting || isWriting(state)) return undefined;
      return changeHold(s, s.seededAhead === undefined ? undefined : "choice");
    },
  },
  otherSideChosen: {
    on: ["command", "check"],
    action(s) {
      const chosen = isIdle(s) && !s.lacksPromises && chosenRival(s);
      return chosen && { does: "giveUp", evidence: `the operator has chosen the data of server ${chosen.id}` };
    },
  },
  configDropped: {
    on: ["check"],
    action: (s, _, wait) =>
      isLeaderless(s) && wait === "pendingConfig" && commandedCopy(s, s.voters) && { does: "dropConfig" },
  },
  lossAccepted: {
    on: ["check"],
    action(s, _, wait) {
      const { proxyVote: cast } = s.member.state;
      const own = s.voters.find(({ id }) => id === s.view.myId);
      if (!isLeaderless(s) || own?.isIntact !== false) return undefined;
      const isLost = wait !== undefined && WAITS[wait].kind === "data";
      const copy = isLost ? (commandedCopy(s, s.voters) ?? unattendedCopy(s)) : undefined;
      // A damaged copy gets the others' votes only after its own server has salvaged it.
      if (copy === undefined || (!copy.isIntact && copy !== own)) return cast && { does: "withdrawVote" };
      const isCast = cast?.leader === copy.id && cast.peerEpoch === copy.epoch && cast.zxid === copy.zxid;
      return !isCast && { does: "goOnFrom", copy, epoch: epochAfterLoss(s) };
    },
  },
};

const ROWS = Object.entries(RULES);

/** The first row that applies decides. */
export function decide(s: Situation, event: Event): Decision {
  const wait = event.on === "check" && s.member.activity !== "between" ? waitOf(s) : undefined;
  for (const [rule, row] of ROWS) {
    const action = row.on.includes(event.on) && row.action(s, event, wait);
    if (action) return { action, rule, wait };
  }
  return { wait };
}

/** The state in which a member begins to carry `action` out. */
export function stateAfter(state: OwnState, action: Action): OwnState {
  switch (action.does) {
    case "giveUp":
      return { ...state, damage: state.damage ?? action.evidence, fork: undefined, step: "unnoted" };
    case "fork":
      return { ...state, fork: action.fork };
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
  return served?.identity === undefined || refusesLeaderOf(member, served.identity) ? undefined : served;
}

function mayHaveLostVolume(s: Situation, message: Message): boolean {
  const isReady = s.member.state.step === "ready";
  return isPlausible(s, message) && !s.hasAdopted && !s.needsRepair && !s.view.isAlone && isReady;
}

function isSeededWithData({ member: { data, state } }: Situation): boolean {
  return data.seededEpoch !== undefined && !state.startedEmpty;
}

function changeHold({ member }: Situation, hold: Hold | undefined): Action | false {
  return hold !== member.state.hold && { does: "hold", hold };
}

function isIdle({ member }: Situation): boolean {
  return member.activity !== "between" && !isWriting(member.state);
}

/** A prospective leader may still need this server. */
function isLeaderless(s: Situation): boolean {
  return s.isElecting && isIdle(s) && !s.hasLeader;
}

function hasHistory({ zxid, peerEpoch, report }: Notification): boolean {
  return Math.max(zxid, peerEpoch, report?.standing?.lastZxid ?? 0, report?.joined.length ?? 0) > 0;
}
