/** What has come of a request of `vivarium data accept-loss`. Two histories may use the same zxids, so spans tell. */
import { counterOf, epochOf } from "../../base/zxid.ts";
import type { CopyName } from "../loss-request.ts";
import { isEmptyCopy, OUTCOME_DONE, OUTCOME_OTHER, OUTCOME_PENDING } from "../loss-request.ts";
import { copyNamed } from "./acceptance.ts";
import type { Copy } from "./copies.ts";
import { areForeign } from "./copies.ts";
import type { OwnData } from "./own-state.ts";
import type { Situation } from "./situation.ts";
import type { WaitName } from "./waits.ts";

/** How a member will recognize the history that its operator has named. */
export interface Expectation {
  readonly copy: CopyName;
  /** The spans of that copy. */
  readonly spanIds: readonly number[];
  /** The newest span of each copy that is given up. */
  readonly rivalSpanIds: readonly number[];
  readonly acceptedEpoch: number;
}

export function expectationOf(s: Situation, wait: WaitName | undefined, copy: CopyName): Expectation {
  const chosen = copyNamed(s, wait, copy);
  const spanIds = chosen?.ensemble?.spanIds ?? [];
  const choosesSeeded = chosen?.id === s.seededVoterAhead;
  const isRival = (one: Copy): boolean => one.isGivenUp || (chosen !== undefined && areForeign(one, chosen));
  const rivals = [...s.voterCopies, ...s.foreignCopies].filter((one) => choosesSeeded || isRival(one));
  const newest = rivals.flatMap(({ ensemble }) => ensemble?.spanIds.slice(-1) ?? []);
  const rivalSpanIds = newest.filter((id) => !spanIds.includes(id));
  return { copy, spanIds, rivalSpanIds, acceptedEpoch: s.member.data.acceptedEpoch };
}

/** The answer to the command that waits for the outcome. */
export function outcomeOf(s: Situation, expected: Expectation | undefined): string {
  if (expected === undefined) return `${OUTCOME_OTHER}the member has restarted, and no longer has the request`;
  if (!s.isServing) return `${OUTCOME_PENDING}the member does not serve yet`;
  const [rival] = s.contestedCopies;
  if (rival !== undefined) return `${OUTCOME_PENDING}server ${rival.id} still has the other side's data`;
  return isServed(s.member.data, expected)
    ? OUTCOME_DONE
    : `${OUTCOME_OTHER}the member serves other data than that copy`;
}

/** Under Apache's leader a member may have no spans. No choice is taken that such a leader could undo. */
function isServed({ spans }: OwnData, { copy, spanIds, rivalSpanIds, acceptedEpoch }: Expectation): boolean {
  const [first] = spans;
  if (first === undefined) return true;
  if (isEmptyCopy(copy)) return first.after === 0 && epochOf(first.from) > acceptedEpoch;
  if (spans.some(({ id }) => rivalSpanIds.includes(id))) return false;
  if (spanIds.length > 0 && !spans.some(({ id }) => spanIds.includes(id))) return false;
  const next = spans.find(({ from }) => from > copy.zxid);
  return next === undefined || next.after >= copy.zxid || counterOf(copy.zxid) === 0;
}
