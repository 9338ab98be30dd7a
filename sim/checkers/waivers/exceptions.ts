/**
 * The cases in which a correct server violates an invariant, and the violation does not count. Most of them need a
 * waiver: a fault that Zab does not tolerate, such as a lost disk, has taken effect.
 */
import type { Subjects } from "../../base/finding.ts";
import type { InvariantId } from "../../base/invariants.ts";
import { INVARIANTS } from "../../base/invariants.ts";
import type { Waiver, Waivers } from "../../faults/waivers.ts";

/** The state of a run at a violation. */
export interface Circumstances extends Waivers {
  /** Absent if the caller has chosen the waivers. Those hold for every server. */
  readonly voters?: readonly string[];
  /** A voter may have lost data without the other voters being able to tell. */
  readonly hasHiddenLoss?: boolean;
  /** The invariants that the running probe breaks on purpose. */
  readonly provoked?: readonly InvariantId[] | undefined;
  /** The members that have accepted a loss as R5 allows, as long as that can explain a violation of this invariant. */
  readonly accepting?: ReadonlySet<string>;
  readonly hasTwin?: boolean;
  /** A standalone server refuses to start on corrupt files. */
  readonly refusesFiles?: boolean;
  /** No quorum is left without the members that wait for a repair or for an operator. */
  readonly isBeyondRepair?: () => boolean;
}

export type Reported = Circumstances & { readonly invariant: InvariantId; readonly subjects: Subjects };

export interface Exception {
  readonly reason: string;
  /** A file in test/sim/checkers/waivers that passes only because of this row. */
  readonly scenario: string;
  readonly invariants: readonly InvariantId[];
  /** It needs a waiver of this kind, whose hosts `applies` then gets. */
  readonly waiver?: Waiver["what"];
  readonly applies?: (violation: Reported, hosts: readonly string[]) => boolean;
  /** A strict run makes no other exceptions. */
  readonly evenIfStrict?: true;
  /**
   * Although the row needs no waiver, the report lists the violation under each waiver that covers its invariant. A
   * strict run does not.
   */
  readonly isListed?: true;
  /** The run cannot go on. Its history is still checked. */
  readonly endsRun?: true;
}

const ALL = INVARIANTS.map(({ id }) => id);
/** Whatever happens, no server may fail with an exception (L2), or take corruption for the end of its log (D9). */
const NEARLY_ALL = ALL.filter((id) => id !== "L2" && id !== "D9");
/** Invariants about one server's own disk. Their violations name it as their `server`. */
export const PER_SERVER: readonly InvariantId[] = ["D2", "D3", "D4"];

export const EXCEPTIONS: readonly Exception[] = [
  {
    reason: "A probe that plays a faulty peer, or damages files, causes the violation itself.",
    scenario: "probe",
    invariants: ALL,
    applies: ({ provoked = [], invariant }) => provoked.includes(invariant),
    evenIfStrict: true,
  },
  {
    reason: "The ids in messages no longer identify servers once a server has run with another's id.",
    scenario: "twin",
    invariants: ["Z1"],
    applies: ({ hasTwin = false, subjects }) => hasTwin && subjects.copiedAfter === undefined,
    evenIfStrict: true,
  },
  {
    reason: "A standalone server with corrupt files has no other server to be repaired from.",
    scenario: "standalone-refuses",
    invariants: ["L1"],
    applies: ({ refusesFiles = false }) => refusesFiles,
  },
  {
    reason: "A member that has accepted a loss votes without its history, and fewer than a quorum hold the best copy.",
    scenario: "accepted-loss",
    invariants: ["R1", "R4", "D1", "D4", "D9"],
    applies: ({ accepting = new Set(), invariant, subjects }) =>
      invariant === "D1" ? subjects.holders !== undefined && accepting.size > 0 : accepting.has(subjects.server!),
    evenIfStrict: true,
  },
  {
    reason: "A wiped voter cannot abstain if no quorum knows that it has been a member.",
    scenario: "hidden-wipe",
    invariants: ["R4"],
    applies: ({ hasHiddenLoss = false }) => hasHiddenLoss,
    evenIfStrict: true,
    isListed: true,
  },
  {
    reason: "A server whose disk has lost data lacks what it had made durable. That excuses no other server.",
    scenario: "own-disk",
    invariants: PER_SERVER,
    waiver: "memory",
    applies: ({ subjects }, hosts) => hosts.includes(subjects.server!),
  },
  {
    reason: "A quorum may have counted a copy that a voter has lost, if the other voters cannot tell.",
    scenario: "lost-copy",
    invariants: ["D1", "Q1"],
    waiver: "memory",
    applies: ({ voters, hasHiddenLoss = false }, hosts) => hasHiddenLoss && hosts.some((one) => voters!.includes(one)),
  },
  {
    reason: "A quorum for an epoch may include a voter that has lost its epochs.",
    scenario: "lost-epochs",
    invariants: ["Q2"],
    waiver: "memory",
    applies: ({ voters }, hosts) => hosts.some((one) => voters!.includes(one)),
  },
  {
    reason: "A write that went to the wrong place can leave a gap in a log, which the server cannot see.",
    scenario: "history-gap",
    invariants: ["D6", "D9", "E1", "F6", "I6", "L4"],
    waiver: "agreement",
  },
  {
    reason: "Once committed txns are lost, histories fork, and servers refuse the clients that have seen them.",
    scenario: "lost-commits",
    invariants: NEARLY_ALL,
    waiver: "durability",
  },
  {
    reason: "The protocols have no checksums, so a server may take a corrupted message for a valid one.",
    scenario: "corrupt-message",
    invariants: NEARLY_ALL,
    waiver: "truth",
  },
  {
    reason: "Damaged members do not vote, so the ensemble waits for its operator if the others are no quorum.",
    scenario: "beyond-repair",
    invariants: ["L1", "L3"],
    applies: ({ isBeyondRepair }) => isBeyondRepair?.() === true,
    endsRun: true,
  },
];

/** False if one of the waivers can excuse a violation of the invariant. */
export function mustHold({ givesUp }: Waivers, invariant: string): boolean {
  const suspends = ({ waiver, invariants }: Exception): boolean =>
    givesUp.some(({ what }) => what === waiver) && invariants.includes(invariant as InvariantId);
  return !EXCEPTIONS.some(suspends);
}
