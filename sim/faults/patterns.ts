/** Faults that make a story of their own: each alone does little, and by chance they seldom meet. */
import type { Prng } from "../../core/base/prng.ts";
import { REWRITE_NOTE } from "../../core/storage/files.ts";
import type { DiskVerb } from "../world/disk/disk.ts";
import { drawCrash } from "./kinds/crash.ts";
import type { Stage } from "./fault-kind.ts";
import { pick } from "../base/random.ts";
import { pickClient, pickOther } from "./fault-kind.ts";
import { drawPoint } from "./moments.ts";
import type { Fault, ScheduledFault } from "./table.ts";
import type { When } from "./when.ts";

export type Source = (prng: Prng, stage: Stage) => readonly ScheduledFault[];

export interface Pattern {
  /** Kinds without which it is not drawn. */
  readonly needs: readonly Fault["kind"][];
  readonly draw: Source;
}

/** Clients notice these. */
export const NOTICED: readonly Pattern[] = [
  { needs: ["partition", "crash"], draw: strand },
  { needs: ["crash"], draw: crashAtPoint },
  { needs: ["crash"], draw: restartAll },
  { needs: ["crash"], draw: comeLate },
  { needs: ["crash"], draw: chaseLeaders },
  { needs: ["stop"], draw: rollingRestart },
  { needs: ["slow", "refuse", "cut"], draw: visitThePast },
];
export const PATTERNS: readonly Pattern[] = [
  ...NOTICED,
  { needs: ["partition", "diskError"], draw: failToGiveUp },
  { needs: ["crash"], draw: promiseInVain },
  { needs: ["crash", "partition", "cut"], draw: succeed },
  { needs: ["crash", "cut"], draw: interruptSync },
  { needs: ["crash", "diskError"], draw: forgetTree },
  { needs: ["slowDisk", "cut", "crash"], draw: hurryBack },
  { needs: ["rot", "crash"], draw: rotThenRestart },
  { needs: ["slow", "cut"], draw: hearSay },
];

/** Cut off from the others as it proposes something: what it logs alone has to go again, or not, by what follows. */
function strand(prng: Prng, { servers }: Stage): ScheduledFault[] {
  const host = pick(prng, servers);
  const when = { host, fact: "proposed", nth: 1 + prng.below(60) } as const;
  const fault = apart(prng, host, servers);
  // What it has to give up when it is back takes several steps.
  if (prng.chance(1, 4)) {
    const giving: When = { host, disk: "rename", name: REWRITE_NOTE, nth: 1 };
    return [
      { when, fault },
      { when: giving, fault: drawCrash(prng, host) },
    ];
  }
  if (prng.chance(1, 2)) return [{ when, fault }];
  // Whoever restarts has what it logged in its memory, and in a snapshot.
  return [
    { when, fault },
    { when: { ...when, nth: when.nth + prng.below(6) }, fault: drawCrash(prng, host) },
  ];
}

/** The same, and its disk refuses one of the steps by which it would give that up. */
function failToGiveUp(prng: Prng, { servers }: Stage): ScheduledFault[] {
  const host = pick(prng, servers);
  const when: When = { host, fact: "proposed", nth: 1 + prng.below(60) };
  const [verb, name] = pick(prng, GIVING_UP);
  const error = prng.chance(1, 2) ? "io" : "full";
  return [
    { when, fault: apart(prng, host, servers) },
    { when, fault: { kind: "diskError", host, verb, name, error, times: 1 } },
  ];
}
const GIVING_UP: readonly (readonly [DiskVerb, string])[] = [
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

/** The lights go out. */
function restartAll(prng: Prng, stage: Stage): ScheduledFault[] {
  const when = { at: stage.moment(prng) };
  return stage.servers.map((host) => ({ when, fault: drawCrash(prng, host) }));
}

/** It was away from the beginning, and has to be brought up to date. */
function comeLate(prng: Prng, stage: Stage): ScheduledFault[] {
  const down = stage.moment(prng);
  return [
    {
      when: { at: prng.below(60) },
      fault: { kind: "crash", host: pick(prng, stage.servers), seed: prng.next(), down },
    },
  ];
}

/** Whoever begins to lead dies, soon after or at once. */
function chaseLeaders(prng: Prng, { voters }: Stage): ScheduledFault[] {
  const nth = 1 + prng.below(2);
  const fact = pick(prng, ["elected", "established", "proposed"] as const);
  return voters.map((host) => ({ when: { host, fact, nth }, fault: drawCrash(prng, host) }));
}

/** Twice it is elected, writes its epoch down, and dies before anybody else has heard of it; others go on without it. */
function promiseInVain(prng: Prng, stage: Stage): ScheduledFault[] {
  const { voters } = stage;
  const host = voters.at(-1)!;
  const away = pickOther(prng, voters, host);
  const at = stage.moment(prng);
  const epoch = 2 + prng.below(2);
  const promised = (value: number): When => ({ host, fact: "promised", value, nth: 1 });
  return [
    killed(prng, away, at, 300 + prng.below(600)),
    killed(prng, host, at + prng.below(100), 1 + prng.below(60)),
    { when: promised(epoch), fault: { kind: "crash", host, seed: prng.next(), down: 1 + prng.below(60) } },
    { when: promised(epoch + 1), fault: { kind: "crash", host, seed: prng.next(), down: 500 + prng.below(2000) } },
  ];
}

/** A server lags behind its leader, and a client that has seen more has nowhere else to go. */
function visitThePast(prng: Prng, stage: Stage): ScheduledFault[] {
  const { servers } = stage;
  const host = pick(prng, servers);
  const others = servers.filter((name) => name !== host);
  const [at, by] = [stage.moment(prng), 50 + prng.below(800)];
  const since = { at: Math.max(0, at - prng.below(by)) };
  const from = pickClient(prng, stage);
  return others.flatMap((name): ScheduledFault[] => [
    { when: since, fault: { kind: "slow", from: name, to: host, by, lasts: 3 * by } },
    { when: { at }, fault: { kind: "refuse", host: name, port: "client", how: "refused", lasts: by } },
    { when: { at }, fault: { kind: "cut", from, to: name, how: "reset" } },
  ]);
}

/** One after the other, by an operator who waits for the next to be back, or does not. */
function rollingRestart(prng: Prng, stage: Stage): ScheduledFault[] {
  const instants = stage.servers.map(() => stage.moment(prng)).sort((a, b) => a - b);
  return stage.servers.map((host, i) => ({ when: { at: instants[i]! }, fault: { kind: "stop", host } }));
}

/**
 * Knowledge is handed on: one that was sent all there is leads those who were away meanwhile, and may be left alone with
 * the first that it proposes.
 */
function succeed(prng: Prng, stage: Stage): ScheduledFault[] {
  const { servers, voters } = stage;
  // Of equals the one with the highest id leads.
  const heir = prng.chance(3, 4) ? voters.at(-1)! : pick(prng, voters);
  const others = servers.filter((name) => name !== heir);
  const away = pickOther(prng, servers, heir);
  // Before much happens, or in the middle of it.
  const from = Math.max(100, stage.moment(prng) - prng.below(1500));
  const comes = from + prng.below(400);
  const leads = comes + 100 + prng.below(600);
  const faults = [killed(prng, heir, prng.below(5), comes)];
  if (prng.chance(1, 2)) faults.push(killed(prng, away, from, leads - from + prng.below(1000)));
  const soon = { when: { says: "UPTODATE", to: heir, nth: 1 } } as const;
  const later = prng.chance(1, 2) ? undefined : soon;
  for (const host of others) {
    if (host !== away || later !== undefined)
      faults.push({ ...killed(prng, host, leads, 1 + prng.below(50)), ...later });
  }
  if (prng.chance(1, 3)) {
    const fact = pick(prng, ["established", "proposed"] as const);
    const lasts = 1000 + prng.below(6000);
    const alone: Fault = { kind: "partition", groups: [[heir], others], oneWay: false, lasts };
    faults.push({ when: { host: heir, fact, nth: 1 }, fault: alone });
  } else if (prng.chance(1, 2)) {
    // Nobody hears of the first thing that it proposes, and it is back before the next leader has proposed anything.
    for (const to of others) {
      const when: When = { says: "PROPOSAL", from: heir, to, nth: 1 };
      faults.push({ when, fault: { kind: "cut", from: heir, to, how: "reset" } });
    }
    const logged: When = { host: heir, disk: "sync", name: "/log.", nth: 1 };
    faults.push({ when: logged, fault: { kind: "crash", host: heir, seed: prng.next(), down: 1 + prng.below(100) } });
  }
  return faults;
}

/** One that is being brought up to date loses whoever does it, and dies before long. */
function interruptSync(prng: Prng, stage: Stage): ScheduledFault[] {
  const { servers } = stage;
  const host = pick(prng, servers);
  const down = stage.moment(prng);
  const when: When = prng.chance(1, 2)
    ? { host, disk: pick(prng, ["append", "sync", "rename"] as const), name: "snapshot.", nth: 1 }
    : { host, fact: "synced", nth: 1 };
  const cuts = servers.flatMap((to): ScheduledFault[] =>
    to === host ? [] : [{ when, fault: { kind: "cut", from: host, to, how: "reset" } }],
  );
  return [
    killed(prng, host, prng.below(20), down),
    ...cuts,
    { when: { at: down + 50 + prng.below(1500) }, fault: drawCrash(prng, host) },
  ];
}

/** All that one has is a tree that it was sent, and as it starts again its disk does not give that back. */
function forgetTree(prng: Prng, stage: Stage): ScheduledFault[] {
  const host = pick(prng, stage.servers);
  const when: When = { says: "UPTODATE", to: host, nth: 1 };
  return [
    killed(prng, host, prng.below(5), stage.moment(prng)),
    { when, fault: { kind: "crash", host, seed: prng.next(), down: 1 + prng.below(200) } },
    { when, fault: { kind: "diskError", host, verb: "readAt", name: "snapshot.", error: "io", times: 1 } },
  ];
}

/**
 * A leader's disk takes so long that a follower acknowledges something, loses it, and is back before the leader has it:
 * whatever it is told by then, it has to be asked again. Other disks take longer still.
 */
function hurryBack(prng: Prng, stage: Stage): ScheduledFault[] {
  const { voters } = stage;
  const leader = prng.chance(3, 4) ? voters.at(-1)! : pick(prng, voters);
  const host = pickOther(prng, voters, leader);
  // With what it has from the beginning, or with a tree that it was sent just now.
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
    { when: acknowledged, fault: { kind: "cut", from: host, to: leader, how: "reset" } },
    // By many small steps a history is changed.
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
    { when: { at }, fault: { kind: "rot", host, name, offset: prng.below(1 << 20), mask: 1 << prng.below(8) } },
    { when: { at: at + 1 + prng.below(500) }, fault: drawCrash(prng, host) },
    ...(prng.chance(1, 2)
      ? [{ when: during, fault: drawCrash(prng, prng.chance(2, 3) ? host : pick(prng, stage.servers)) }]
      : []),
  ];
}

/** One knows already who belongs to the ensemble now and looks for a leader; another has not been told yet. */
function hearSay(prng: Prng, stage: Stage): ScheduledFault[] {
  const { servers } = stage;
  const knows = pick(prng, servers);
  const lags = pickOther(prng, servers, knows);
  const others = servers.filter((name) => name !== knows && name !== lags);
  // From one change of who belongs to it to the next.
  const nth = 1 + prng.below(4);
  const [since, when] = [nth, nth + 1].map((time): When => ({ host: knows, fact: "activated", nth: time }));
  const by = 50 + prng.below(400);
  return others.flatMap((name): ScheduledFault[] => [
    { when: since!, fault: { kind: "slow", from: name, to: lags, by, lasts: 10_000 } },
    { when: when!, fault: { kind: "cut", from: knows, to: name, how: "reset" } },
  ]);
}

function killed(prng: Prng, host: string, at: number, down: number): ScheduledFault {
  return { when: { at }, fault: { kind: "crash", host, seed: prng.next(), down } };
}

function apart(prng: Prng, host: string, servers: readonly string[]): Fault {
  const others = servers.filter((name) => name !== host);
  const groups = prng.chance(3, 4) ? [others, [host]] : [[host], others];
  return { kind: "partition", groups, oneWay: prng.chance(1, 3), lasts: 300 + prng.below(3000) };
}
