/** Composite faults for random schedules: sequences that find bugs together, and would rarely occur by chance. */
import type { Prng } from "../../core/base/prng.ts";
import { REWRITE_NOTE } from "../../core/storage/disk/files.ts";
import type { DiskVerb } from "../world/disk/faults.ts";
import { drawCrash } from "./kinds/crash.ts";
import type { Stage } from "./fault-kind.ts";
import { pick } from "../base/random.ts";
import { pickClient, pickOther } from "./fault-kind.ts";
import { drawPoint } from "./draw-point.ts";
import type { Fault, ScheduledFault } from "./table.ts";
import type { When } from "./when.ts";
import { crashAt, faultAt, reset } from "./records.ts";

export type Source = (prng: Prng, stage: Stage) => readonly ScheduledFault[];

export interface Pattern {
  /** It is drawn only if all these kinds are allowed. */
  readonly needs: readonly Fault["kind"][];
  readonly draw: Source;
}

/** The patterns that clients can observe. The testing kit draws only these. */
export const CLIENT_VISIBLE: readonly Pattern[] = [
  { needs: ["partition", "crash"], draw: isolateProposingLeader },
  { needs: ["crash"], draw: crashAtPoint },
  { needs: ["crash"], draw: restartAll },
  { needs: ["crash"], draw: joinLate },
  { needs: ["crash"], draw: crashEachLeader },
  { needs: ["stop"], draw: rollingRestart },
  { needs: ["slow", "refuse", "cut"], draw: clientAtLaggingServer },
];
export const PATTERNS: readonly Pattern[] = [
  ...CLIENT_VISIBLE,
  { needs: ["partition", "diskError"], draw: failTruncation },
  { needs: ["crash"], draw: crashAfterNewEpoch },
  { needs: ["crash", "partition", "cut"], draw: leadAfterCatchUp },
  { needs: ["crash", "cut"], draw: interruptSync },
  { needs: ["crash", "diskError"], draw: unreadableSnapshot },
  { needs: ["slowDisk", "cut", "crash"], draw: rejoinBeforeLeaderSyncs },
  { needs: ["rot", "crash"], draw: rotThenRestart },
  { needs: ["slow", "cut"], draw: staleMembership },
];

/** The leader is partitioned as it proposes a txn, so its log may have to be truncated when it returns. */
function isolateProposingLeader(prng: Prng, { servers }: Stage): ScheduledFault[] {
  const host = pick(prng, servers);
  const when = { host, fact: "proposed", nth: 1 + prng.below(60) } as const;
  const fault = drawIsolation(prng, host, servers);
  const thenCrash = (at: When): ScheduledFault[] => [faultAt(when, fault), faultAt(at, drawCrash(prng, host))];
  // A truncation takes several disk operations, and a crash interrupts them.
  if (prng.chance(1, 4)) return thenCrash({ host, disk: "rename", name: REWRITE_NOTE, nth: 1 });
  if (prng.chance(1, 2)) return [{ when, fault }];
  // After a restart, the uncommitted txns are in its tree, and in its next snapshot.
  return thenCrash({ ...when, nth: when.nth + prng.below(6) });
}

/** The leader is partitioned as it proposes a txn, and one disk operation of its later truncation fails. */
function failTruncation(prng: Prng, { servers }: Stage): ScheduledFault[] {
  const host = pick(prng, servers);
  const when: When = { host, fact: "proposed", nth: 1 + prng.below(60) };
  const [verb, name] = pick(prng, TRUNCATION_STEPS);
  const error = prng.chance(1, 2) ? "io" : "full";
  return [
    { when, fault: drawIsolation(prng, host, servers) },
    faultAt(when, { kind: "diskError", host, verb, name, error, times: 1 }),
  ];
}
const TRUNCATION_STEPS: readonly (readonly [DiskVerb, string])[] = [
  ["append", REWRITE_NOTE],
  ["sync", REWRITE_NOTE],
  ["rename", REWRITE_NOTE],
  ["truncate", "/log."],
  ["remove", ""],
];

function crashAtPoint(prng: Prng, stage: Stage): ScheduledFault[] {
  const host = pick(prng, stage.servers);
  return [{ when: drawPoint(prng, stage, host), fault: drawCrash(prng, host) }];
}

function restartAll(prng: Prng, stage: Stage): ScheduledFault[] {
  const when = { at: stage.moment(prng) };
  return stage.servers.map((host) => ({ when, fault: drawCrash(prng, host) }));
}

/** A server is down from the start, and has to catch up. */
function joinLate(prng: Prng, stage: Stage): ScheduledFault[] {
  const down = stage.moment(prng);
  return [crashAt(prng.below(60), pick(prng, stage.servers), { seed: prng.next(), down })];
}

/** Each voter crashes as an election ends, or soon after it starts to lead. */
function crashEachLeader(prng: Prng, { voters }: Stage): ScheduledFault[] {
  const nth = 1 + prng.below(2);
  const fact = pick(prng, ["elected", "established", "proposed"] as const);
  return voters.map((host) => ({ when: { host, fact, nth }, fault: drawCrash(prng, host) }));
}

/** A server is elected twice, and each time crashes after storing the new epoch, before a follower accepts it. */
function crashAfterNewEpoch(prng: Prng, stage: Stage): ScheduledFault[] {
  const { voters } = stage;
  const host = voters.at(-1)!;
  const away = pickOther(prng, voters, host);
  const at = stage.moment(prng);
  const epoch = 2 + prng.below(2);
  const promised = (value: number): When => ({ host, fact: "promised", value, nth: 1 });
  return [
    killed(prng, away, at, 300 + prng.below(600)),
    killed(prng, host, at + prng.below(100), 1 + prng.below(60)),
    crashAt(promised(epoch), host, { seed: prng.next(), down: 1 + prng.below(60) }),
    crashAt(promised(epoch + 1), host, { seed: prng.next(), down: 500 + prng.below(2000) }),
  ];
}

/** A server lags behind the leader, and a client that has seen newer txns can connect only to that server. */
function clientAtLaggingServer(prng: Prng, stage: Stage): ScheduledFault[] {
  const { servers } = stage;
  const host = pick(prng, servers);
  const others = servers.filter((name) => name !== host);
  const [at, by] = [stage.moment(prng), 50 + prng.below(800)];
  const since = { at: Math.max(0, at - prng.below(by)) };
  const from = pickClient(prng, stage);
  return others.flatMap((name): ScheduledFault[] => [
    faultAt(since, { kind: "slow", from: name, to: host, by, lasts: 3 * by }),
    faultAt(at, { kind: "refuse", host: name, port: "client", how: "refused", lasts: by }),
    faultAt(at, reset(from, name)),
  ]);
}

/** Each server is stopped in turn, not always after the previous one is back. */
function rollingRestart(prng: Prng, stage: Stage): ScheduledFault[] {
  const instants = stage.servers.map(() => stage.moment(prng)).sort((a, b) => a - b);
  return stage.servers.map((host, i) => faultAt(instants[i]!, { kind: "stop", host }));
}

/** A server that has just caught up leads lagging ones. It may be partitioned or crash at its first proposal. */
function leadAfterCatchUp(prng: Prng, stage: Stage): ScheduledFault[] {
  const { servers, voters } = stage;
  // With equal histories, the highest id wins the election.
  const successor = prng.chance(3, 4) ? voters.at(-1)! : pick(prng, voters);
  const others = servers.filter((name) => name !== successor);
  const away = pickOther(prng, servers, successor);
  const from = Math.max(100, stage.moment(prng) - prng.below(1500));
  const returns = from + prng.below(400);
  const leads = returns + 100 + prng.below(600);
  const faults = [killed(prng, successor, prng.below(5), returns)];
  if (prng.chance(1, 2)) faults.push(killed(prng, away, from, leads - from + prng.below(1000)));
  const atUpToDate = { when: { says: "UPTODATE", to: successor, nth: 1 } } as const;
  const later = prng.chance(1, 2) ? undefined : atUpToDate;
  for (const host of others) {
    if (host !== away || later !== undefined)
      faults.push({ ...killed(prng, host, leads, 1 + prng.below(50)), ...later });
  }
  if (prng.chance(1, 3)) {
    const fact = pick(prng, ["established", "proposed"] as const);
    const lasts = 1000 + prng.below(6000);
    const isolated: Fault = { kind: "partition", groups: [[successor], others], oneWay: false, lasts };
    faults.push({ when: { host: successor, fact, nth: 1 }, fault: isolated });
  } else if (prng.chance(1, 2)) {
    // Its first proposal reaches no follower, and it is back before the next leader has proposed anything.
    for (const to of others) {
      const when: When = { says: "PROPOSAL", from: successor, to, nth: 1 };
      faults.push(faultAt(when, reset(successor, to)));
    }
    const logged: When = { host: successor, disk: "sync", name: "/log.", nth: 1 };
    faults.push(crashAt(logged, successor, { seed: prng.next(), down: 1 + prng.below(100) }));
  }
  return faults;
}

/** A learner loses its connection to the leader during synchronization, and crashes soon after. */
function interruptSync(prng: Prng, stage: Stage): ScheduledFault[] {
  const { servers } = stage;
  const host = pick(prng, servers);
  const down = stage.moment(prng);
  const when: When = prng.chance(1, 2)
    ? { host, disk: pick(prng, ["append", "sync", "rename"] as const), name: "snapshot.", nth: 1 }
    : { host, fact: "synced", nth: 1 };
  const cuts = servers.flatMap((to): ScheduledFault[] => (to === host ? [] : [faultAt(when, reset(host, to))]));
  return [
    killed(prng, host, prng.below(20), down),
    ...cuts,
    { when: { at: down + 50 + prng.below(1500) }, fault: drawCrash(prng, host) },
  ];
}

/** A learner restarts just after a SNAP, and fails to read that snapshot, its only copy of the history. */
function unreadableSnapshot(prng: Prng, stage: Stage): ScheduledFault[] {
  const host = pick(prng, stage.servers);
  const when: When = { says: "UPTODATE", to: host, nth: 1 };
  return [
    killed(prng, host, prng.below(5), stage.moment(prng)),
    crashAt(when, host, { seed: prng.next(), down: 1 + prng.below(200) }),
    faultAt(when, { kind: "diskError", host, verb: "readAt", name: "snapshot.", error: "io", times: 1 }),
  ];
}

/**
 * A follower acknowledges a txn, disconnects and rejoins before the leader's slow disk has synced it. The follower may
 * be told to truncate the txn, so its earlier acknowledgement must not count. The other followers' disks are slower
 * still.
 */
function rejoinBeforeLeaderSyncs(prng: Prng, stage: Stage): ScheduledFault[] {
  const { voters } = stage;
  const leader = prng.chance(3, 4) ? voters.at(-1)! : pick(prng, voters);
  const host = pickOther(prng, voters, leader);
  // `isNew`: the follower has just received a snapshot.
  const isNew = prng.chance(1, 2);
  const nth = isNew ? 1 : 1 + prng.below(30);
  const began: When = isNew ? { host, fact: "acknowledged", nth } : { host: leader, fact: "proposed", nth };
  const acknowledged: When = { host, fact: "acknowledged", nth: nth + 1 + prng.below(3) };
  const by = 30 + prng.below(300);
  const slow = (of: string, takes: number): Fault => ({ kind: "slowDisk", host: of, by: takes, lasts: 10 * by });
  return [
    ...(isNew ? [killed(prng, host, prng.below(5), stage.moment(prng))] : []),
    ...voters.flatMap((other) =>
      other === host ? [] : [{ when: began, fault: slow(other, other === leader ? by : 5 * by) }],
    ),
    faultAt(acknowledged, reset(host, leader)),
    // Its truncation takes many disk operations, so each gets only a part of the delay.
    { when: acknowledged, fault: slow(host, Math.ceil(by / (5 + prng.below(30)))) },
  ];
}

/** Corruption shows at the next start. Half of the repairs that follow are interrupted by another crash. */
function rotThenRestart(prng: Prng, stage: Stage): ScheduledFault[] {
  // The same server in most patterns of a schedule, so that a quorum usually stays intact.
  const host = prng.chance(1, 4) ? pick(prng, stage.servers) : stage.servers.at(-1)!;
  return corruptAndRestart(prng, stage, host);
}

export function corruptAndRestart(prng: Prng, stage: Stage, host: string): ScheduledFault[] {
  const at = stage.moment(prng);
  const name = pick(prng, ["/log.", "/log.", "/snapshot."]);
  const during = pick<When>(prng, [
    { host, nth: 1 + prng.below(3), disk: "rename", name: REWRITE_NOTE },
    { host, nth: 1 + prng.below(3), disk: "remove", name: REWRITE_NOTE },
    { host, nth: 1, disk: "rename", name: "/log." },
    { says: "NEWLEADER", to: host, nth: 2 },
  ]);
  return [
    faultAt(at, { kind: "rot", host, name, offset: prng.below(1 << 20), mask: 1 << prng.below(8) }),
    { when: { at: at + 1 + prng.below(500) }, fault: drawCrash(prng, host) },
    ...(prng.chance(1, 2)
      ? [{ when: during, fault: drawCrash(prng, prng.chance(2, 3) ? host : pick(prng, stage.servers)) }]
      : []),
  ];
}

/** One server starts an election with the new membership of a reconfig, while another still has the old one. */
function staleMembership(prng: Prng, stage: Stage): ScheduledFault[] {
  const { servers } = stage;
  const current = pick(prng, servers);
  const stale = pickOther(prng, servers, current);
  const others = servers.filter((name) => name !== current && name !== stale);
  // From one reconfig to the next.
  const nth = 1 + prng.below(4);
  const [since, when] = [nth, nth + 1].map((time): When => ({ host: current, fact: "activated", nth: time }));
  const by = 50 + prng.below(400);
  return others.flatMap((name): ScheduledFault[] => [
    faultAt(since!, { kind: "slow", from: name, to: stale, by, lasts: 10_000 }),
    faultAt(when!, reset(current, name)),
  ]);
}

function killed(prng: Prng, host: string, at: number, down: number): ScheduledFault {
  return crashAt(at, host, { seed: prng.next(), down });
}

function drawIsolation(prng: Prng, host: string, servers: readonly string[]): Fault {
  const others = servers.filter((name) => name !== host);
  const groups = prng.chance(3, 4) ? [others, [host]] : [[host], others];
  return { kind: "partition", groups, oneWay: prng.chance(1, 3), lasts: 300 + prng.below(3000) };
}
