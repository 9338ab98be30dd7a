/**
 * Marks the items (events and intervals) in a run's diagram that explain a violation: a `step` is listed as a cause,
 * and a `related` item is only highlighted. Each host has one lane. The heuristic starts from the hosts, transactions
 * and watches that the violation names, and adds what last happened to them.
 */
import { seconds } from "../../sim/base/text.ts";
import { TOGETHER } from "../../sim/timeline/span.ts";
import { formatZxid, OPERATOR } from "../../sim/base/names.ts";
import type { RunEvent } from "../../sim/timeline/event-log.ts";
import type { Operation } from "../../sim/timeline/operations.ts";
import type { Call } from "../../sim/workload/history.ts";
import type { Item, Recording } from "../recording.ts";
import type { Candidates } from "./candidates.ts";
import { factOf, hasFact } from "./facts.ts";
import type { Scope } from "./involved-faults.ts";
import { involvedFaults } from "./involved-faults.ts";
import type { Subjects } from "../../sim/base/finding.ts";

/** What a checker knows about the causes of its violation. */
export interface KnownCauses {
  readonly calls: ReadonlySet<Call>;
  /** The requests inside locks and elections. What they achieve is listed in their place. */
  readonly ofLocks: ReadonlySet<Call>;
  /** Transactions without a request, such as a session's expiry. */
  readonly serverTxns: readonly Operation[];
  /** The processes whose step broke the property, and the time of that step. */
  readonly ran: readonly string[];
  readonly ranAt: number;
  /** No other request is a cause. */
  readonly isComplete: boolean;
  /** The processes that the violation concerns, whether or not its text names them. */
  readonly processes: readonly string[];
  /** The error that has failed the run. */
  readonly error: Note | undefined;
  readonly missed: readonly MissedWatch[];
  /** Listed as far as there is room. */
  readonly candidates: Candidates;
}

/** An event that the log of the run does not have. */
export type Note = Pick<Item, "lane" | "at" | "label">;

/** A watch whose node came and went unseen. */
export interface MissedWatch {
  /** The request that set the watch. */
  readonly request: Call;
  /** When the node was created. */
  readonly at: number;
  readonly label: string;
  /** Those of the creation and the deletion. */
  readonly zxids: readonly string[];
}

const FAULTS_MAX = 3;
const TXNS_MAX = 3;
const EXPIRIES_MAX = 2;
const STEP_ITEMS_MAX = 2;

/** The numbered causes, each as a clause that names its host. */
export function causesOf({ items }: Recording): { readonly at: number; readonly text: string }[] {
  return items
    .filter(({ cause }) => cause === "step")
    .map(({ at, end = at, kind, lane, to, label, tone }) => {
      if (to !== undefined) return { at, text: `${lane} sends ${to} ${label}` };
      if (lane === OPERATOR && kind === "event") return { at, text: `the ${OPERATOR} ${label}` };
      const hasLateReply = kind === "operation" && tone !== "warn" && end - at > TOGETHER;
      if (hasLateReply) return { at, text: `${lane} ${label} (until ${seconds(end)})` };
      return { at, text: kind === "fault" ? label : `${lane}${kind === "watch" ? ":" : ""} ${label}` };
    });
}

/** The events of recipes among the numbered causes. */
export function recipeCausesOf({ items }: Recording): Set<RunEvent> {
  return new Set(items.flatMap((item) => (item.cause === "step" && factOf(item, "recipe")?.event) || []));
}

/** `items` are in order of time. `named` are the violation's lanes. */
export function markCauses(
  items: readonly Item[],
  at: number,
  { zxids: txns = [], watches = [] }: Subjects,
  named: readonly string[],
  servers: readonly string[],
  scope?: Scope,
): void {
  const past = items.filter((item) => item.at <= at);
  const zxids = txns.slice(0, TXNS_MAX).map(formatZxid);
  const step = (among: readonly Item[], matches: (item: Item) => boolean): Item | undefined => {
    const item = among.findLast(matches);
    if (item !== undefined) item.cause = "step";
    return item;
  };
  const relate = (matches: (item: Item) => boolean): void => {
    for (const item of past) if (matches(item)) item.cause ??= "related";
  };

  for (const zxid of zxids) {
    const own = past.filter((item) => item.zxid === zxid);
    if (!step(own, ({ kind }) => kind === "operation")) step(own, ({ kind }) => kind === "event");
    step(own, ({ kind, lane, tone }) => named.includes(lane) && (tone === "bad" || kind === "watch"));
    relate((item) => item.zxid === zxid);
  }
  for (const lane of named) {
    const own = past.filter((item) => item.lane === lane);
    if (servers.includes(lane)) {
      const sync = step(own, (item) => hasFact(item, "history"));
      const handshake = past.filter(
        (item) => item.to === lane && hasFact(item, "sync") && sync && item.end! >= sync.at,
      );
      for (const message of handshake.slice(0, 2)) message.cause ??= "related";
      if (!step(own, (item) => item.at === at && item.kind === "event"))
        step(own, (item) => item.at === at && item.kind === "message");
      continue;
    }
    const section = step(own, ({ kind, end }) => kind === "section" && end! >= at);
    if (section !== undefined) section.tone = "bad";
    else if (zxids.length === 0) {
      const isUnseen = (item: Item): boolean => item.lane === lane && item.kind === "watch" && item.tone === "bad";
      step(own, isUnseen);
      relate(isUnseen);
    }
    // The write that let the client into its critical section, or else the last reply that it got.
    const operation =
      (section &&
        step(own, ({ kind, zxid, tone, end }) => kind === "operation" && !!zxid && !tone && end! <= section.at)) ??
      step(own, ({ kind, end }) => kind === "operation" && end! <= at);
    // A write that took effect without a reply is the usual reason for doing something twice.
    if (zxids.length === 0) step(own, (item) => isUnacknowledgedWrite(item, at));
    const watch = step(own, (item) => item.at < at && watches.some((path) => path === factOf(item, "watch")?.path));
    if (watch !== undefined) step(own, (item) => item.at > watch.at && hasFact(item, "reconnect"));
    const since = zxids.length === 0 ? 0 : (operation?.at ?? 0);
    step(past, (item) => item.at >= since && factOf(item, "expiry")?.client === lane);
  }

  markFaults(involvedFaults(past, at, servers, scope), named);
}

/** `requests`: the items of `known.calls`. `open`: the intervals that had not ended with the run. May add items. */
export function markKnownCauses(
  items: Item[],
  at: number,
  { serverTxns, ran, ranAt, isComplete, error }: KnownCauses,
  requests: readonly Item[],
  named: readonly string[],
  open: ReadonlySet<Item>,
  servers: readonly string[],
): void {
  const past = items.filter((item) => item.at <= at);
  const steps = [...requests];
  for (const { zxid, what } of new Set(serverTxns)) {
    const commit = past.find((item) => item.kind === "event" && item.zxid === formatZxid(zxid));
    if (commit !== undefined && !hasFact(commit, "expiry")) commit.label += `: ${what}`;
    if (commit !== undefined) steps.push(commit);
  }
  for (const lane of ran) {
    const isThen = (item: Item): boolean =>
      item.kind === "operation"
        ? item.end === ranAt && !open.has(item)
        : item.at === ranAt && (item.kind === "section" || (item.end === undefined && item.to === undefined));
    const own = past.filter((item) => item.lane === lane && isThen(item)).slice(-STEP_ITEMS_MAX);
    if (own.length === 0 && !(error?.lane === lane && error.at === ranAt)) {
      own.push({
        kind: "event",
        lane,
        at: ranAt,
        label: "runs after a timer, a message or a change of its connection",
      });
      items.splice(items.findLastIndex((item) => item.at <= ranAt) + 1, 0, ...own);
    }
    steps.push(...own);
  }
  for (const item of steps) item.cause = "step";
  if (!isComplete) return;
  const lanes = [...named, ...ran, ...requests.map(({ lane }) => lane)];
  const expiries = past.filter((item) => hasFact(item, "expiry"));
  for (const item of expiries.slice(-EXPIRIES_MAX)) item.cause = "step";
  markFaults(involvedFaults(past, at, servers, undefined), lanes);
}

/** The connection was lost before the reply. A request that is still under way at `at` does not count. */
function isUnacknowledgedWrite({ kind, zxid, tone, end }: Item, at: number): boolean {
  return kind === "operation" && !!zxid && tone === "warn" && end! < at;
}

/**
 * A fault is drawn as a band on each of its hosts, but counts once. Of many faults, takes the last ones on the named
 * hosts, and the last ones elsewhere that were not over by then: a lag between two servers names no client.
 */
function markFaults(bands: readonly Item[], named: readonly string[]): void {
  const key = (band: Item): string => `${band.at} ${band.label}`;
  const direct = bands.filter(({ lane }) => named.includes(lane));
  const isFew = new Set(bands.map(key)).size <= FAULTS_MAX;
  const own = new Set(direct.map(key));
  const since = isFew ? 0 : (direct.at(-1)?.at ?? 0);
  const others = new Set(bands.filter((band) => !own.has(key(band)) && (band.end ?? band.at) >= since).map(key));
  for (const fault of [own, others].flatMap((faults) => [...faults].slice(-FAULTS_MAX))) {
    const matches = (band: Item): boolean => band.kind === "fault" && key(band) === fault;
    (direct.find(matches) ?? bands.find(matches)!).cause = "step";
    for (const band of bands.filter(matches)) band.cause ??= "related";
  }
}
