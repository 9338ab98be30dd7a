/**
 * Each watch listener of the client library gets the changes that its watch covers, and no others (K2). The check
 * compares the caller's observations with the history, so it is independent of the watches that the library sends.
 */
import type { Acl } from "../../../core/protocol/data.ts";
import { Perms } from "../../../core/protocol/data.ts";
import { EventType } from "../../../core/protocol/headers.ts";
import { OpCode } from "../../../core/protocol/op-codes.ts";
import type { TxnEntry } from "../../../core/protocol/txns.ts";
import type { Rules } from "../../model/request-model.ts";
import { mayDo } from "../../model/request-model.ts";
import { Groups } from "../../base/groups.ts";
import { RestoredModel } from "../history/restored-model.ts";
import type { Restored } from "../history/txns.ts";
import { ObservationIndex } from "./observations.ts";
import { ancestorsOf, parentOf, TreeModel } from "../../model/tree-model.ts";
import type { CallerLog, Listener, ListenerCall, Observation } from "../../workload/library/caller-log.ts";
import { isPersistent, mentionWatch, triggers } from "../../workload/watches.ts";
import { formatEvent } from "../../model/watch-model.ts";
import type { ReportViolation } from "../../base/finding.ts";
import { finding } from "../../base/finding.ts";

/** An event for the watchers that may read under `acl`. */
interface Change {
  readonly zxid: number;
  readonly type: number;
  readonly path: string;
  readonly acl: readonly Acl[];
}

type CoveredBy = (listener: Listener) => readonly Change[];

export interface ListenerOptions extends Pick<Rules, "skipAcl"> {
  /** A restore changes the tree without events, so the check of a listener ends at the next one. */
  readonly restored?: readonly Restored[];
  readonly report: ReportViolation;
}

/** The type of a setACL, which causes no event. */
const NEW_ACL = -1;
const TYPES = { created: EventType.nodeCreated, changed: EventType.nodeDataChanged, deleted: EventType.nodeDeleted };

/** `txns`: the final history. Returns how many listeners were checked. */
export function checkListeners(
  logs: readonly CallerLog[],
  txns: readonly TxnEntry[],
  options: ListenerOptions,
): number {
  const { restored = [] } = options;
  const bounds = [-Infinity, ...restored.map(({ zxid }) => zxid)];
  let byListener: CoveredBy | undefined;
  const coveredBy: CoveredBy = (listener) => (byListener ??= byWatch(changesOf(txns, restored)))(listener);
  let checked = 0;
  for (const [i, from] of bounds.entries())
    checked += checkBetween(logs, coveredBy, from, bounds[i + 1] ?? Infinity, options);
  return checked;
}

/** Checks the listeners that were set from the zxid `from` on, and before the restore at `restoredAt`. */
function checkBetween(
  logs: readonly CallerLog[],
  coveredBy: CoveredBy,
  from: number,
  restoredAt: number,
  options: ListenerOptions,
): number {
  const { report } = options;
  let checked = 0;
  for (const { client, observations: all } of logs) {
    const isBefore = (one: Observation): boolean => one.kind === "result" && one.zxid < restoredAt;
    const observations = restoredAt === Infinity ? all : all.slice(0, all.findLastIndex(isBefore) + 1);
    checkOrder(client, observations, report);
    const index = new ObservationIndex(observations);
    for (const [i, one] of observations.entries()) {
      if (one.kind !== "set" || one.listener.since < from) continue;
      checked++;
      const wasSuppressed = ({ zxid, path, acl }: Change): boolean =>
        observations.slice(0, i).some((earlier) => {
          const other = earlier.kind === "set" ? earlier.listener : undefined;
          if (other === undefined || isPersistent(other) || other.path !== path || other.since >= zxid) return false;
          return !mayDo(acl, Perms.READ, other.users, options);
        });
      checkListener(one.listener, index, upTo(coveredBy(one.listener), restoredAt - 1), wasSuppressed, {
        ...options,
        report: (invariant, what, at) =>
          report(invariant, finding`${{ host: client }}'s ${mentionWatch(one.listener)} ${what}`, at),
      });
    }
  }
  return checked;
}

/** On one connection, no event overtakes the result of a call that the server answered before the change. */
function checkOrder(client: string, observations: readonly Observation[], report: ReportViolation): void {
  let newest: ListenerCall | undefined;
  for (const one of observations) {
    if (one.kind === "disconnected") newest = undefined;
    else if (one.kind === "event" && (one.zxid ?? 0) > (newest?.zxid ?? 0)) newest = one;
    else if (one.kind === "result" && one.zxid < (newest?.zxid ?? 0))
      report(
        "K2",
        finding`${{ host: client }} got ${formatEvent(newest!)} before a result as of ${{ zxid: one.zxid }}`,
        one.at,
      );
  }
}

function byWatch(changes: readonly Change[]): CoveredBy {
  const [at, atOrBelow] = [new Groups<string, Change>(), new Groups<string, Change>()];
  for (const change of changes) {
    at.add(change.path, change);
    for (const path of [change.path, ...ancestorsOf(change.path)]) atOrBelow.add(path, change);
  }
  return ({ kind, path }) => (kind === "persistent recursive" ? atOrBelow : at).get(path);
}

/** The first of `changes`, up to and including the zxid `last`. */
function upTo(changes: readonly Change[], last: number): Change[] {
  const end = changes.findIndex(({ zxid }) => zxid > last);
  return changes.slice(0, end < 0 ? undefined : end);
}

function changesOf(txns: readonly TxnEntry[], restored: readonly Restored[]): Change[] {
  const changes: Change[] = [];
  const model = new TreeModel((path, change, { acl }) => {
    const zxid = model.lastZxid;
    changes.push({ zxid, type: TYPES[change], path, acl });
    if (change === "changed") return;
    const parent = parentOf(path);
    changes.push({ zxid, type: EventType.nodeChildrenChanged, path: parent, acl: model.nodes.get(parent)?.acl ?? acl });
  });
  const restores = new RestoredModel(model, restored);
  for (const entry of txns) {
    restores.advanceTo(entry.header.zxid);
    model.apply(entry);
    const { header, txn } = entry;
    if (txn.type === OpCode.setACL) changes.push({ zxid: header.zxid, type: NEW_ACL, path: txn.path, acl: txn.acl });
  }
  return changes;
}

/**
 * `allChanges`: those that the watch covers. `wasSuppressed`: an ACL kept the change from an earlier one-shot watch
 * of the same client, which may have logged in since.
 */
function checkListener(
  listener: Listener,
  observations: ObservationIndex,
  allChanges: readonly Change[],
  wasSuppressed: (change: Change) => boolean,
  options: ListenerOptions,
): void {
  const { report } = options;
  const changes = allChanges.filter(({ type }) => type !== NEW_ACL);
  /** The changes that the listener has not received yet, in order. */
  const undelivered = changes.filter((change) => change.zxid > listener.since && triggers(listener, change));
  const isVisible = ({ acl }: Change): boolean => mayDo(acl, Perms.READ, listener.users, options);
  /** Since the last result, there was a time at which no server had the watch. */
  let hasGap = false;
  /** A change that the caller may not read uses up a one-shot watch without an event. */
  let mustHold = true;
  /** Since the last result, the watches were set again. Another watch's packet may then come first, and bring the event. */
  let isResuming = false;
  // Other results change nothing below.
  const wanted = (): number => (hasGap || isResuming ? 0 : (undelivered[0]?.zxid ?? Infinity));
  for (const one of observations.after(listener, wanted)) {
    if (one.kind === "disconnected") {
      isResuming = true;
      hasGap ||= listener.kind === "exists";
    } else if (one.kind === "result") {
      let due = upTo(undelivered, one.zxid);
      undelivered.splice(0, due.length);
      // A watch that is set again is used up without an event if the caller may not read the node as it is by then.
      const hides = (change: Change): boolean =>
        change.path === listener.path && due[0]!.zxid <= change.zxid && change.zxid <= one.zxid && !isVisible(change);
      if (isResuming && !isPersistent(listener) && due.length > 0) mustHold &&= !allChanges.some(hides);
      isResuming = false;
      // As in Java, an exists watch misses a node that is created and deleted in a gap. A persistent watch misses all.
      if (hasGap && !isPersistent(listener)) mustHold &&= due.every(isVisible);
      if (hasGap) due = isPersistent(listener) || due.at(-1)?.type === EventType.nodeDeleted ? [] : due;
      hasGap = false;
      if (!isPersistent(listener) && due[0] !== undefined) mustHold &&= isVisible(due[0]);
      const missed = mustHold ? due.find(isVisible) : undefined;
      if (missed === undefined) continue;
      return report(
        "K2",
        finding`did not get ${formatEvent(missed)} before a result as of ${{ zxid: one.zxid }}`,
        one.at,
      );
    } else if (one.listener !== listener) continue;
    else if (one.kind === "gap") hasGap = true;
    else if (one.kind !== "event") return;
    else {
      const isSame = ({ zxid, type, path }: Change): boolean =>
        zxid === one.zxid && type === one.type && path === one.path;
      // A multi can cause the same event twice, under different ACLs.
      const visible = undelivered.findIndex((change) => isSame(change) && isVisible(change));
      const at = visible >= 0 ? visible : undelivered.findIndex(isSame);
      // An event without a zxid gets its type from the node's current state, which may be several changes later. A
      // watch whose event an ACL suppressed is still set again, and its late event also reaches the path's other
      // listeners.
      const isCause = (change: Change): boolean =>
        change.path === one.path && (change.zxid > listener.since || !isVisible(change) || wasSuppressed(change));
      const isReal = one.zxid === undefined ? triggers(listener, one) && changes.some(isCause) : at >= 0;
      if (!isReal)
        return report(
          "K2",
          finding`got ${formatEvent(one)}, which is not a new change since ${{ zxid: listener.since }}`,
          one.at,
        );
      if (one.zxid === undefined && isPersistent(listener)) continue;
      const skipped = upTo(undelivered, (one.zxid ?? 0) - 1);
      const mayMiss = hasGap || !mustHold || (!isPersistent(listener) && !skipped.every(isVisible));
      // The watch's own packet would report the node's deletion too, and none of the changes before it.
      const isCovered = ({ type }: Change): boolean =>
        isResuming && !isPersistent(listener) && (type === one.type || one.type === EventType.nodeDeleted);
      const missed = mayMiss ? undefined : skipped.find((change) => isVisible(change) && !isCovered(change));
      if (missed !== undefined)
        return report("K2", finding`did not get ${formatEvent(missed)} before ${formatEvent(one)}`, one.at);
      if (!isPersistent(listener)) return;
      undelivered.splice(at, 1);
      undelivered.splice(0, skipped.length);
    }
  }
}
