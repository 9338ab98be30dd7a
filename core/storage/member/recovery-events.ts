/**
 * Every change of a member's recovery state (recovery-state.ts). The server and the enumeration of its tests both go
 * through {@link stateAfter}. An event has no effects: its caller writes the files and begins the elections.
 */
import type { Millis } from "../../actor.ts";
import type { Zxid } from "../../base/zxid.ts";
import type { EmptyIn } from "./evidence.ts";
import { continuesOwnSpans, hasOwnSpans, spansToContinue } from "./evidence.ts";
import type { Identity } from "./identity.ts";
import type { Spans } from "./lineage.ts";
import { lastTxnAt, withSpan } from "./lineage.ts";
import { lossUnder } from "./loss-record.ts";
import type {
  Hold,
  LossCommand,
  LossRecord,
  MemoryState,
  OpenChoice,
  ProxyVote,
  RecoveryState,
  SharedLineage,
  StoredState,
} from "./recovery-state.ts";
import { INTACT, NOTHING_STORED } from "./recovery-state.ts";

export type RecoveryEvent = StartEvent | WaitEvent | LossEvent | RoleEvent;

/** While the member reads its files. */
type StartEvent =
  /** The start cannot load the history. */
  | { readonly does: "findDamage"; readonly damage: string }
  | { readonly does: "readLineage"; readonly stored: StoredState }
  /** The start finds no epoch files. `seededEpoch` is that of the data beside them, if there is any. */
  | { readonly does: "findNoEpochs"; readonly seededEpoch: number | undefined }
  /** A standalone server uses a member's directory. */
  | { readonly does: "runStandalone" }
  /** The files are read. `isAlone`: the configuration has no other member that could lead. */
  | {
      readonly does: "start";
      readonly isAlone: boolean;
      readonly startedEmpty: boolean;
      readonly hasAdopted: boolean;
      readonly hold: Hold | undefined;
    };

/** While it has no leader. */
type WaitEvent =
  | { readonly does: "hearUnattendedPeer" }
  | { readonly does: "hold"; readonly hold: Hold | undefined }
  /** It abstains until a leader has repaired it, because another member shows that it may have had other data. */
  | { readonly does: "needRepair"; readonly damage: string; readonly isSeeded: boolean }
  /** It abstains from now on, and sets its files aside at the next synchronization. */
  | { readonly does: "giveUp"; readonly evidence: string }
  /** It waits for an operator to choose between two histories. Without a `choice` the wait ends. */
  | { readonly does: "awaitChoice"; readonly choice: OpenChoice | undefined }
  /** The members wait for its missing logs. */
  | { readonly does: "awaitLogs" }
  /** It has looked for the logs that its start did not find. */
  | { readonly does: "checkLogs"; readonly haveAppeared: boolean }
  /** It writes the record of a change, or acceptedEpoch. */
  | { readonly does: "beginWrite" }
  /** It waits for more voters to report their acceptedEpoch. */
  | { readonly does: "askForPromises" }
  | { readonly does: "becomeReady" };

/** After a loss of data is accepted. */
type LossEvent =
  /** It takes the operator's command. Without a `command`, the last one has expired. */
  | { readonly does: "setCommand"; readonly command: LossCommand | undefined }
  | { readonly does: "dropConfig" }
  /** It begins to accept an epoch for the best copy. */
  | { readonly does: "goOnFrom" }
  | { readonly does: "castProxyVote"; readonly vote: ProxyVote }
  | { readonly does: "withdrawVote" }
  /** It gives up its txns after `readable`. */
  | { readonly does: "beginSalvage"; readonly readable: Zxid }
  /** Its salvaged tree has effects of txns that were given up, so it shares no span with another member. */
  | { readonly does: "keepLostEffects" }
  /** After an accepted loss, it votes with its history up to `last`. */
  | { readonly does: "resume"; readonly last: Zxid }
  | { readonly does: "finishSalvage" };

/** From the end of an election until it serves. */
type RoleEvent =
  /** An election has ended. `loss` is set if only an accepted loss has made that possible. */
  | { readonly does: "elect"; readonly loss: LossRecord | undefined }
  /** It is about to lead without a history. */
  | { readonly does: "forgetEnsemble" }
  /** Its history ends with `last`, and it writes the txns from `from` on, as the span `id`. */
  | {
      readonly does: "lead";
      readonly last: Zxid;
      readonly from: Zxid;
      readonly id: number;
      readonly identity: Identity | undefined;
      readonly emptyIn?: EmptyIn;
    }
  /** A leader of the earlier `epoch` lacks txns of its history. */
  | { readonly does: "doubtLeader"; readonly epoch: number; readonly now: Millis }
  /** The spans no longer describe the history. */
  | { readonly does: "forgetSpans" }
  /** It takes the history of a leader with this lineage, or with none. */
  | { readonly does: "follow"; readonly theirs: SharedLineage | undefined; readonly emptyIn?: EmptyIn }
  /** It has another tree: from a leader, from a salvage, or an empty one. */
  | { readonly does: "replaceTree" }
  /** An online restore has replaced its history. */
  | { readonly does: "restore"; readonly identity: Identity | undefined }
  /** It has a leader's history on disk. */
  | { readonly does: "removeRepairNote" }
  | { readonly does: "finishRepair" }
  | { readonly does: "serve" };

const GIVEN_UP_EARLIER = "an earlier run of this server has given its history up for another";

export function stateAfter(state: RecoveryState, event: RecoveryEvent): RecoveryState {
  switch (event.does) {
    case "findDamage":
      return changed(state, { memory: { damage: event.damage } });
    case "readLineage":
      return { ...state, stored: event.stored };
    case "findNoEpochs": {
      const unknown = { identity: undefined, loss: undefined, salvagedTo: undefined };
      return changed(state, { stored: { ...WITHOUT_SPANS, ...unknown, seededEpoch: event.seededEpoch } });
    }
    case "runStandalone":
      return changed(state, { stored: { isGivenUp: false } });
    case "start": {
      const { isAlone, startedEmpty, hasAdopted, hold } = event;
      const isGivenUp = state.stored.isGivenUp && !isAlone;
      const damage = state.memory.damage ?? (isGivenUp ? GIVEN_UP_EARLIER : undefined);
      const lacksPromises = damage !== undefined && !hasAdopted;
      return changed(state, {
        stored: isAlone ? { isGivenUp: false, openChoice: undefined } : undefined,
        memory: { damage, startedEmpty, hold, step: lacksPromises ? "asking" : "ready" },
      });
    }

    case "hearUnattendedPeer":
      return changed(state, { memory: { hasUnattendedPeer: true } });
    case "hold":
      return changed(state, { memory: { hold: event.hold } });
    case "needRepair":
      // Seeded data is intact, so no loss is recorded: the next start would treat it as damaged.
      return changed(state, { memory: { damage: event.damage, step: event.isSeeded ? "asking" : "unnoted" } });
    case "giveUp":
      return changed(state, {
        stored: { isGivenUp: true, openChoice: undefined },
        memory: { damage: state.memory.damage ?? event.evidence, step: "unnoted" },
      });
    case "awaitChoice":
      return changed(state, { stored: { openChoice: event.choice }, memory: event.choice && { step: "unnoted" } });
    case "awaitLogs":
      return changed(state, { stored: { areLogsAwaited: true }, memory: { step: "writing" } });
    case "checkLogs":
      return changed(state, { memory: { haveLogsAppeared: event.haveAppeared } });
    case "beginWrite":
      return changed(state, { memory: { step: "writing" } });
    case "askForPromises":
      return changed(state, { memory: { step: "asking" } });
    case "becomeReady":
      return changed(state, { memory: { step: "ready" } });

    case "setCommand":
      return changed(state, { memory: { command: event.command } });
    case "dropConfig":
      return changed(state, { memory: { hasDroppedConfig: true } });
    case "goOnFrom":
      return changed(state, { memory: { proxyVote: undefined, step: "writing" } });
    case "castProxyVote":
      return changed(state, { memory: { proxyVote: event.vote } });
    case "withdrawVote":
      return changed(state, { memory: { proxyVote: undefined } });
    case "beginSalvage":
      return changed(state, { stored: { salvagedTo: event.readable } });
    case "keepLostEffects":
      return changed(state, { stored: { spans: [] } });
    case "resume": {
      // With nothing left, its ensemble begins anew.
      const origin = event.last <= 0 ? { identity: undefined, spans: [] } : {};
      const salvagedTo = Math.max(event.last, 0) as Zxid;
      return changed(withoutWaits(state), { stored: { ...origin, isGivenUp: false, salvagedTo } });
    }
    case "finishSalvage":
      return changed(state, { memory: { damage: undefined } });

    case "elect":
      return changed(state, { memory: { electedLoss: event.loss } });
    case "forgetEnsemble":
      return changed(state, { stored: { identity: undefined, spans: [] } });
    case "lead": {
      const { stored } = state;
      const { last, from, id, emptyIn } = event;
      const continuesOwn = hasOwnSpans(stored, emptyIn);
      const spans = withSpan(spansToContinue(stored, emptyIn, last), Math.max(last, 0) as Zxid, from, id);
      const identity = event.identity && leadersIdentity(event.identity, stored.openChoice);
      return changed(withoutWaits(state), { stored: { spans, identity, loss: ownLoss(state, spans), continuesOwn } });
    }
    case "doubtLeader":
      if (state.memory.doubted?.epoch === event.epoch) return state;
      return changed(state, { memory: { doubted: { epoch: event.epoch, since: event.now } } });
    case "forgetSpans":
      return changed(state, { stored: WITHOUT_SPANS });
    case "follow": {
      const { theirs } = event;
      const spans = theirs?.spans ?? state.stored.spans;
      const loss = lossUnder(theirs, ownLoss(state, spans));
      const continuesOwn = continuesOwnSpans(spans, state.stored, event.emptyIn);
      return changed(withoutWaits(state), { stored: { spans, identity: theirs?.identity, loss, continuesOwn } });
    }
    case "replaceTree":
      return changed(state, { memory: { proxyVote: undefined } });
    case "restore":
      return changed(state, { stored: { ...WITHOUT_SPANS, identity: event.identity } });
    case "removeRepairNote":
      return changed(state, { memory: { step: "finishing" } });
    case "finishRepair":
      return changed(state, { memory: { step: "ready", damage: undefined } });
    case "serve":
      return changed(state, { memory: { hasServed: true, command: undefined, hasDroppedConfig: false } });
  }
}

/** A fork that leads keeps its id. With its ensemble's, it would take a command that names the other side for itself. */
export function leadersIdentity(identity: Identity, choice: OpenChoice | undefined): Identity {
  return choice?.kind === "fork" ? { ...identity, id: choice.id } : identity;
}

/** What was decided about a history ends with its spans. */
const WITHOUT_SPANS: Partial<StoredState> = { spans: [], isGivenUp: false, openChoice: undefined };

/** The member has a history to go on with. */
function withoutWaits(state: RecoveryState): RecoveryState {
  return changed(state, {
    stored: { seededEpoch: undefined, openChoice: undefined, salvagedTo: undefined, areLogsAwaited: false },
    memory: { electedLoss: undefined },
  });
}

function ownLoss({ stored, memory: { electedLoss } }: RecoveryState, spans: Spans): LossRecord | undefined {
  return electedLoss === undefined ? stored.loss : { ...electedLoss, zxid: lastTxnAt(spans, electedLoss.zxid) };
}

/** The one variable that holds a member's {@link RecoveryState}. */
export class RecoveryCell {
  #state: RecoveryState;

  constructor(stored: StoredState = NOTHING_STORED) {
    this.#state = { stored, memory: INTACT };
  }

  get stored(): StoredState {
    return this.#state.stored;
  }

  get memory(): MemoryState {
    return this.#state.memory;
  }

  apply(event: RecoveryEvent): void {
    this.#state = stateAfter(this.#state, event);
  }
}

interface Change {
  readonly stored?: Partial<StoredState> | undefined;
  readonly memory?: Partial<MemoryState> | undefined;
}

function changed(state: RecoveryState, { stored, memory }: Change): RecoveryState {
  return {
    stored: stored === undefined ? state.stored : { ...state.stored, ...stored },
    memory: memory === undefined ? state.memory : { ...state.memory, ...memory },
  };
}
