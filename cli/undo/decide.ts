/** Decides what an import does about one node. It reads nothing but its arguments. */
import type { ExportedNode } from "../../core/storage/past/nodes.ts";
import { isSameAcl } from "./acls.ts";
import type { Choices } from "./choices.ts";
import type { Live } from "./live.ts";
import type { Row } from "./table.ts";

export interface Exported {
  readonly node: ExportedNode;
  /** Undefined for a name with a number, if the export lacks the counter of its parent. */
  readonly isSequential: boolean | undefined;
  readonly isReserved: boolean;
}

/** What the journal and the parent's counts say of a sequential node. */
export interface Recalled {
  readonly state?: "back" | "renumbered" | "consumed" | "doubtful";
  /** Its number has been given out again, so a reader's position may be past it. */
  readonly isPassed?: boolean;
  /** A node that this client may not read could be its copy. */
  readonly mayHaveCopy?: boolean;
}

/** One row for each respect in which the node differs, and none if it is as exported. */
export function decide(exported: Exported, live: Live | undefined, recalled: Recalled, choices: Choices): Row[] {
  const { state, isPassed, mayHaveCopy } = recalled;
  const { creates, displaced, doubtful, newer } = choices;
  if (choices.source === "acls") return decideAcl(exported.node, live);
  if (exported.isReserved) return ["reserved skip"];
  if (exported.node.mode === "ephemeral") return ["ephemeral skip"];
  if (state === "consumed") return ["consumed skip"];
  if (state === "renumbered") return ["renumbered keep"];

  const rows: Row[] = isPassed && (newer === "append" || newer === "fail") ? [`passed ${newer}`] : [];
  if (state === "doubtful") rows.push(`doubtful ${doubtful}`);
  if (state === "doubtful" && doubtful !== "create") return rows;
  const isTaken = live !== undefined && state !== "back" && exported.isSequential === true && isDisplaced(live);
  if (isTaken && displaced === "renumber" && mayHaveCopy) return [...rows, "displaced fail unreadable"];
  if ((isTaken && (displaced !== "overwrite" || live.isEphemeral)) || rows.includes("passed append"))
    return [...rows, displacedRow(choices)];
  if (live === undefined) return [...rows, creates ? "missing create" : "missing skip"];
  if (live.isUnfinished) rows.push("unfinished finish");
  return [...rows, ...decideExisting(exported, live, isTaken, choices)];
}

function decideAcl({ acl, setTo }: ExportedNode, live: Live | undefined): Row[] {
  if (live === undefined) return ["missing skip deleted"];
  if (live.hasOtherAcl === undefined)
    return [live.hasWrongAcl === false ? "unreadable keep changed" : "unreadable fail"];
  if (!live.isOriginal) return ["recreated keep acl"];
  // This comes first, because without ADMIN two digests of one user look the same.
  if (live.hasWrongAcl) return ["acl replace"];
  return live.hasOtherAcl ? ["acl keep changed"] : isSameAcl(acl, setTo!) ? ["acl keep unchanged"] : [];
}

function decideExisting(exported: Exported, live: Live, isTaken: boolean | undefined, choices: Choices): Row[] {
  const { node, isSequential } = exported;
  const { hasOtherData, hasOtherAcl, isOriginal, isEphemeral } = live;
  const { source, data, acls, overwrites, counters, versions, displaced } = choices;
  const needsStat = data || acls || (counters && Boolean(node.counter)) || (versions && node.version !== 0);
  if (live.version === undefined && needsStat) return ["unreadable fail"];
  if (isTaken === undefined && (displaced === "renumber" || displaced === "fail")) return ["unreadable fail"];
  // Only the exported ACL could give this client READ.
  if (hasOtherData === undefined && data && !hasOtherAcl) return ["unreadable fail"];

  const rows: Row[] = [];
  const isRecreatedAlike = hasOtherData === false && !isOriginal && !live.isUnfinished;
  if (isSequential && isRecreatedAlike && displaced === "renumber") rows.push("ambiguous keep");
  const replaces = isTaken ? "displaced replace" : "data replace";
  const isSurvivor = isOriginal && source === "deletes";
  const keeps = isSurvivor ? "data keep survivor" : "data keep";
  const isEmptied = isPlaceholder(exported, live, choices);
  // Data must not come back into a node that more clients may read than before.
  const fills = isEmptied && (acls || data || !hasOtherAcl || !live.hasMoreReaders);
  if (isEmptied) rows.push(fills ? "data replace placeholder" : "data keep placeholder");
  else if (hasOtherData ?? data) rows.push(isEphemeral ? "data keep ephemeral" : data ? replaces : keeps);
  const needsChildren = looksForNewer(choices) && Boolean(node.counter) && !isOriginal;
  if (hasOtherData === undefined)
    rows.push(needsChildren ? "unreadable fail" : fills || data ? "unreadable keep until acl" : "unreadable keep");
  // The ACL of a parent that has survived a deletion is no part of that mistake, and may have been narrowed since.
  const isExempt = isEphemeral || (isSurvivor && !overwrites);
  if (hasOtherAcl) rows.push(isExempt ? "acl keep exempt" : acls ? "acl replace" : "acl keep");
  return rows;
}

/** A recipe has made sure that its path exists. That is no write, so the node counts as missing. */
function isPlaceholder({ node, isSequential }: Exported, live: Live, { source, creates }: Choices): boolean {
  const isRecreated = source === "deletes" && node.czxid !== undefined && !live.isOriginal && isSequential === false;
  const lacksData = live.isBlank && (live.hasOtherData ?? Boolean(node.data?.length));
  return creates && isRecreated && lacksData && !live.isEphemeral;
}

/** For a counter or version that is `steps` behind. That depends on the decisions for the node's children. */
export function decideAdvance(kind: "counter" | "version", steps: number, isGuessed: boolean, choices: Choices): Row {
  // So high a number in a name is most likely a time.
  if (isGuessed && steps > choices.limit) return "counter skip guessed";
  if (kind === "counter" && !choices.counters) return "counter keep";
  return `${kind} ${steps <= choices.limit ? "advance" : choices.skipsOverLimit ? "skip" : "fail"}`;
}

/** A newer node has the name of this sequential node. Undefined if this client may not read enough to tell. */
export const isDisplaced = (live: Live): boolean | undefined =>
  !live.isOriginal && !live.isUnfinished && live.hasOtherData;
export const displacedRow = ({ displaced: how }: Choices): Row => `displaced ${how === "overwrite" ? "fail" : how}`;
export const looksForNewer = ({ newer }: Choices): boolean => newer === "append" || newer === "fail";
