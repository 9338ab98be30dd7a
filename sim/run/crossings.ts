/**
 * Records which thresholds a run has crossed, and in which modes it has been. A setting alone counts for nothing: a server
 * reports a threshold when it gets there, and a mode is recognized from what servers did and clients received.
 */
import type { ServerConfig } from "../../core/config.ts";
import type { Threshold } from "../../core/limits.ts";
import { Code } from "../../core/protocol/codes.ts";
import type { Micros } from "../base/time.ts";
import { MISBEHAVIOUR_NAMES } from "../workload/steps.ts";
import type { LimitName } from "../scenario/limits.ts";
import { LIMIT_NAMES } from "../scenario/limits.ts";
import type { Scenario } from "../scenario/scenario.ts";
import type { Call, ClientHistory } from "../workload/history.ts";
import { CLIENT_MODES, isWrite } from "../workload/history.ts";
import type { DiskRequest } from "../world/disk/disk.ts";
import type { Observer } from "../faults/fact-listener.ts";
import type { RoleName, ServerMark } from "../../core/actor.ts";

const SETTINGS: Readonly<Record<Exclude<Threshold, LimitName>, true>> = {
  snapCount: true,
  snapSizeLimit: true,
  txnLogSizeLimit: true,
  preAllocSize: true,
  maxBatchSize: true,
  globalOutstandingLimit: true,
  requestThrottleLimit: true,
  throttledOpWaitTime: true,
  largeRequestMaxBytes: true,
  juteMaxBuffer: true,
  maxCnxns: true,
  maxClientCnxns: true,
  sessionlessCnxnTimeout: true,
  connectionThrottle: true,
  containerMaxPerMinute: true,
  snapshotSizeFactor: true,
  learnerQueueBytes: true,
  learnerFedFromLog: true,
  forwardedWriteWaits: true,
  maxTreeBytes: true,
  committedBytes: true,
  maxConcurrentSyncs: true,
  maxTimeToWaitForEpoch: true,
  leaderServes: true,
  stall: true,
  diskHasRoomAgain: true,
};

type Table<Row> = readonly (readonly [mode: string, row: Row])[];
type Shows = (call: Call, scenario: Scenario) => boolean;

function fails(code: number): Shows {
  return ({ err }) => err === code;
}
function succeeds(op: Call["request"]["op"]): Shows {
  return ({ request, err }) => request.op === op && err === Code.OK;
}
function creates({ request, err }: Call, mode: string): boolean {
  return err === Code.OK && request.op === "create" && request.mode === mode;
}

/** Modes that one answered request shows. */
const REPLY_MODES: Table<Shows> = [
  ["ACL refuses", fails(Code.NOAUTH)],
  ["quota refuses", fails(Code.QUOTAEXCEEDED)],
  ["local session refuses an ephemeral", fails(Code.EPHEMERALONLOCALSESSION)],
  [
    "local session upgraded",
    (call, { ensemble }) => ensemble.localSessionsEnabled === true && creates(call, "ephemeral"),
  ],
  ["ephemeral sequential node", (call) => creates(call, "ephemeralSequential")],
  ["watch removed", succeeds("removeWatches")],
  ["persistent watch", succeeds("addWatch")],
  ["session closed", succeeds("closeSession")],
  ["sync", succeeds("sync")],
];

/** Modes in which a server recovers a history that is not empty. */
const RECOVERY_MODES: Table<(scenario: Scenario) => boolean> = [
  ["recovery without digests", ({ config }) => config.digestEnabled === false],
  ["recovery without closeSession's paths", ({ config }) => config.closeSessionTxnEnabled === false],
  ["recovery without a snapshot's last zxid", ({ config }) => config.serializeLastProcessedZxid === false],
  ["recovery from two directories", ({ oneVolume }) => !oneVolume],
];

/** Modes in which a server serves in a role. */
const ROLE_MODES: Table<(role: RoleName, scenario: Scenario) => boolean> = [
  ["observer without a log", (role, { ensemble }) => role === "observing" && ensemble.observerLogs === false],
  ["weighted quorum", (role, { weights }) => role === "leading" && weights !== undefined],
  ["hierarchical quorum", (role, { groups }) => role === "leading" && groups !== undefined],
  ["quorum with SASL", (role, { quorumSasl }) => role === "following" && quorumSasl === true],
];

/** Modes that the end of a file's name shows when it is read. */
const FILE_MODES: Table<string> = [
  ["gz snapshot read", ".gz"],
  ["snappy snapshot read", ".snappy"],
];

/** Modes that a server reports as a mark. */
const MARK_MODES: Table<ServerMark> = [
  ["syncLimit", "syncLimitPassed"],
  ["initLimit", "initLimitPassed"],
  ["forced SNAP", "snapshotForced"],
  ["local session expired", "localSessionExpired"],
];

/** The thresholds that are unusual events, which a server must get over. */
const EVENT_THRESHOLDS: readonly Threshold[] = [
  "maxCnxns",
  "maxClientCnxns",
  "connectionThrottle",
  "largeRequestMaxBytes",
  "juteMaxBuffer",
  "sendQueueHighBytes",
  "backlogMaxBytes",
  "stall",
  "diskHasRoomAgain",
];
const SECOND_RECONFIG = "second reconfiguration";
const CLIENT_EVENTS: readonly string[] = [...MISBEHAVIOUR_NAMES, SECOND_RECONFIG];

/** After the event, the same process of the server took a new connection, answered a write, and saw a session expire. */
function trafficAfter(event: string): string {
  return `traffic after ${event}`;
}
export const TRAFFIC_AFTER_EVENTS: readonly string[] = [...EVENT_THRESHOLDS, ...CLIENT_EVENTS].map(trafficAfter);

interface AtServer {
  readonly server: string;
  readonly at: Micros;
}

/** All thresholds and modes, in the order of printing. These are keys in stored reports. */
export const CROSSINGS: readonly string[] = [
  ...LIMIT_NAMES,
  ...Object.keys(SETTINGS),
  ...[...MARK_MODES, ...FILE_MODES, ...ROLE_MODES, ...RECOVERY_MODES, ...REPLY_MODES].map(([mode]) => mode),
  ...CLIENT_MODES,
  ...CLIENT_EVENTS,
  ...TRAFFIC_AFTER_EVENTS,
];

export class Crossings implements Observer {
  readonly #scenario: Scenario;
  readonly #seen = new Set<string>();
  readonly #times = new Map<Threshold, number>();
  readonly #now: () => Micros;
  readonly #events: (AtServer & { readonly how: string })[] = [];
  readonly #closes: (AtServer & { readonly session: bigint })[] = [];
  readonly #exits: AtServer[] = [];

  constructor(scenario: Scenario, now: () => Micros) {
    this.#scenario = scenario;
    this.#now = now;
  }

  /** The settings with which one process of `server` reports its thresholds here. */
  watch(server: string, config: ServerConfig): ServerConfig {
    const awaited = new Set(EVENT_THRESHOLDS);
    const crossed = (threshold: Threshold): void => {
      this.#seen.add(threshold);
      this.#times.set(threshold, this.timesOf(threshold) + 1);
      if (awaited.delete(threshold)) this.#events.push({ how: threshold, server, at: this.#now() });
    };
    return { ...config, limits: { ...config.limits, crossed } };
  }

  onSessionClosed(server: string, session: bigint): void {
    this.#closes.push({ server, session, at: this.#now() });
  }

  onExit(server: string): void {
    this.#exits.push({ server, at: this.#now() });
  }

  timesOf(threshold: Threshold): number {
    return this.#times.get(threshold) ?? 0;
  }

  onRecovered(_host: string, zxid: number): void {
    if (zxid > 0) this.#add(RECOVERY_MODES, (isOn) => isOn(this.#scenario));
  }

  onRole(_host: string, role: RoleName, epoch: number): void {
    if (epoch > 0) this.#add(ROLE_MODES, (isOn) => isOn(role, this.#scenario));
  }

  onDiskOp(_host: string, { verb, name }: DiskRequest): void {
    if (verb === "readAt") this.#add(FILE_MODES, (end) => name.endsWith(end));
  }

  onMark(_host: string, mark: ServerMark): void {
    this.#add(MARK_MODES, (shows) => shows === mark);
  }

  /** Everything that the run has crossed. Call it at the end. */
  list(history: ClientHistory): readonly string[] {
    const { calls, modes } = history;
    this.#addEvents(history);
    this.#add(REPLY_MODES, (shows) => calls.some((call) => call.answered !== Infinity && shows(call, this.#scenario)));
    return [...this.#seen, ...modes];
  }

  #addEvents({ calls, connections, misbehaviours }: ClientHistory): void {
    const writes = calls.filter(
      ({ request, answered, err }) => answered !== Infinity && err === Code.OK && isWrite(request),
    );
    const reconfigs = writes.filter(({ request }) => request.op === "reconfig").slice(1);
    const closed = new Set(calls.flatMap(({ request, session }) => (request.op === "closeSession" ? [session] : [])));
    const events = [
      ...this.#events,
      ...misbehaviours.flatMap(({ how, server, doneAt }) => doneAt.map((at) => ({ how, server, at }))),
      ...reconfigs.map(({ server, answered }) => ({ how: SECOND_RECONFIG, server, at: answered })),
    ];
    for (const { how, server, at } of events) {
      this.#seen.add(how);
      const until = this.#exits.find((exit) => exit.server === server && exit.at >= at)?.at ?? Infinity;
      const follows = (where: string, when: Micros): boolean => where === server && at < when && when <= until;
      if (
        connections.some((one) => follows(one.server, one.began)) &&
        writes.some((one) => follows(one.server, one.asked)) &&
        this.#closes.some((one) => follows(one.server, one.at) && !closed.has(one.session))
      )
        this.#seen.add(trafficAfter(how));
    }
  }

  #add<Row>(table: Table<Row>, isShown: (row: Row) => boolean): void {
    for (const [mode, row] of table) if (isShown(row)) this.#seen.add(mode);
  }
}
