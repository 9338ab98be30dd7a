/**
 * Generators of random operator's procedures. Each gives its servers a history, calls `begin`, and adds the operator's
 * steps. `keeps` names the writes that must survive: all, or those of the best surviving copy.
 */
import { pick } from "../base/random.ts";
import { BACKUP_PARTS } from "../scenario/procedure.ts";
import { nameOf } from "../base/names.ts";
import { missingVolumes } from "./missing-volumes.ts";
import type { ProcedureDraft } from "./procedure-draft.ts";

export interface Result {
  /** The ensemble that serves in the end. */
  readonly servers: readonly string[];
  readonly clones?: readonly string[];
}

export const PROCEDURES: Readonly<Record<string, (draft: ProcedureDraft) => Result>> = {
  seed,
  "seed-running": seedRunning,
  "restore-files": restoreFiles,
  clone,
  replace,
  "resize-static": resizeStatic,
  "resize-reconfig": resizeByReconfig,
  "lost-quorum": lostQuorum,
  "lost-quorum-early": lostQuorumEarly,
  "old-member": oldMember,
  "stale-command": staleCommand,
  "observer-survives": observerSurvives,
};

/** One member of a new ensemble, or all, start from a backup of the ensemble that had their addresses. */
function seed(draft: ProcedureDraft): Result {
  const source = drawServers(draft);
  const servers = source.length > 3 && draft.rarely(2) ? draft.shuffled(source).slice(0, 3) : source;
  const from = pick(draft.prng, servers);
  const part = pick(draft.prng, BACKUP_PARTS);
  const seeded = draft.rarely(3) || draft.sample !== "none" ? servers : [pick(draft.prng, servers)];
  createMaybeByReconfig(draft, source);
  draft.add({ op: "backup", servers: [from] });
  draft.empty(source);
  draft.begin();
  if (servers !== source || draft.rarely(2)) draft.configure(servers);
  draft.add({ op: "restore", servers: seeded, part, from });
  // A whole directory lists the empty members as joined, so they count as a lost quorum.
  startSeeded(draft, servers, seeded, part === "directory" && seeded.length === 1);
  return { servers };
}

function startSeeded(
  draft: ProcedureDraft,
  servers: readonly string[],
  seeded: readonly string[],
  waits: boolean,
): void {
  if (!waits && (seeded === servers || draft.rarely(2)))
    return draft.startQuorumFirst(seeded, servers, { keeps: "best" });
  // The empty members may form a quorum first.
  draft.startInAnyOrder(servers);
  draft.awaitLeader(servers, { ...(waits && { acceptLoss: true }), keeps: "oldest" });
}

/** One member of a running ensemble is given a backup without epochs. */
function seedRunning(draft: ProcedureDraft): Result {
  const servers = drawServers(draft);
  const [from, member] = [pick(draft.prng, servers), [pick(draft.prng, servers)]];
  draft.create(servers);
  draft.add({ op: "backup", servers: [from] });
  if (draft.rarely(2)) draft.write(servers);
  draft.begin();
  draft.keepWriting(servers);
  draft.stop(member);
  draft.add({ op: "restore", servers: member, part: pick(draft.prng, ["snapshot", "history"] as const), from });
  draft.start(member, servers, { keeps: "all" });
  return { servers };
}

/** All members, or all but one that has later writes, go back to a backup. */
function restoreFiles(draft: ProcedureDraft): Result {
  if (draft.prng.fork("old volumes").chance(1, 2)) return oldVolumes(draft);
  if (draft.rarely(4)) return seedBesideOldVolumes(draft);
  const servers = drawServers(draft);
  const survivors = draft.rarely(3) ? [] : [pick(draft.prng, servers)];
  const restored = without(servers, survivors);
  createMaybeByReconfig(draft, servers);
  draft.add({ op: "backup", servers });
  if (draft.rarely(3)) {
    draft.stop(servers);
    draft.start(servers);
  }
  draft.write(servers);
  if (draft.rarely(3)) {
    // So many snapshots that a purge removes the logs which follow the backup.
    draft.config = { snapCount: 2, purgeInterval: 10 };
    draft.add({ op: "write", servers, count: 16, every: 8 });
    draft.add({ op: "awaitLeader", servers, after: 160 });
  }
  draft.begin();
  draft.stop(servers);
  const part = pick(draft.prng, BACKUP_PARTS);
  draft.add({ op: "restore", servers: restored, part, ...(draft.rarely(2) && { from: restored[0]! }) });
  if (survivors.length === 0 || draft.rarely(2)) {
    draft.startInAnyOrder(restored);
    draft.awaitLeader(restored, { keeps: "best" });
    if (draft.rarely(2)) draft.write(restored, 1 + draft.prng.below(12));
    if (survivors.length > 0) draft.start(survivors, servers, { acceptLoss: true });
  } else {
    draft.startInAnyOrder(servers);
    draft.awaitLeader(servers, { acceptLoss: true });
  }
  return { servers };
}

/**
 * A quorum goes back to copies of its volumes, and serves. A member that knows of later commits keeps them for a choice.
 * If they are all of one epoch, it knows them only from its file `lastCommitted`.
 */
export function oldVolumes(draft: ProcedureDraft, isOneEpoch: boolean = false): Result {
  const servers = drawServers(draft);
  const old = draft.shuffled(servers);
  const current = old.splice(0, draft.rarely(2) ? 1 : servers.length >> 1);
  const recordTime = draft.recordCommitsOften();
  draft.create(servers);
  draft.add({ op: "backup", servers: old });
  for (let epochs = isOneEpoch ? 1 : pick(draft.prng, [1, 1, 2, 3]); epochs > 0; epochs--) {
    draft.write(servers);
    if (epochs === 1) break;
    draft.stop(servers);
    draft.start(servers);
  }
  // A killed member knows only of the commits that it has had the time to record.
  draft.add(draft.rarely(2) ? { op: "stop", servers } : { op: "kill", servers, after: recordTime });
  draft.add({ op: "restore", servers: old, part: "directory" });
  for (let starts = pick(draft.prng, [1, 1, 2, 4]); starts > 0; starts--) {
    draft.start(old);
    if (draft.rarely(2)) draft.write(old);
    if (starts > 1) draft.stop(old);
  }
  const startsTogether = draft.rarely(3);
  if (startsTogether) draft.stop(old);
  draft.begin();
  draft.startInAnyOrder(startsTogether ? servers : current);
  draft.awaitLeader(servers, !isOneEpoch && draft.rarely(4) ? {} : { keeps: "oldest" });
  return { servers };
}

/** One member gets the newest backup, and the others keep older volumes instead of being emptied. */
function seedBesideOldVolumes(draft: ProcedureDraft): Result {
  const servers = drawServers(draft);
  const [first, ...old] = draft.shuffled(servers) as [string, ...string[]];
  draft.create(servers);
  const isSameEpoch = draft.rarely(2);
  if (!isSameEpoch) draft.stop(servers);
  draft.add({ op: "backup", servers: old });
  if (isSameEpoch) draft.write(servers);
  else draft.create(servers);
  draft.stop(servers);
  draft.add({ op: "backup", servers: [first] });
  draft.begin();
  draft.add({ op: "restore", servers: [first], part: pick(draft.prng, ["snapshot", "history"] as const) });
  draft.add({ op: "restore", servers: old, part: "directory" });
  draft.startInAnyOrder(servers);
  draft.awaitLeader(servers, { acceptLoss: true });
  return { servers };
}

/** A second ensemble with the same ids starts from a backup, while the source goes on. */
function clone(draft: ProcedureDraft): Result {
  const source = hosts(1, 3);
  const clones = hosts(4, draft.rarely(6) ? 1 : 3);
  createMaybeByReconfig(draft, source);
  // By then each has the snapshot that it takes after its start, whose members show a clone that it is one.
  draft.add({ op: "backup", servers: source, after: 100 });
  draft.begin();
  draft.keepWriting(source);
  draft.configure(clones);
  const part = pick(draft.prng, BACKUP_PARTS);
  const seeded = draft.rarely(2) || draft.sample !== "none" ? clones : [pick(draft.prng, clones)];
  for (const server of seeded)
    draft.add({ op: "restore", servers: [server], part, from: source[clones.indexOf(server)]! });
  startSeeded(draft, clones, seeded, false);
  draft.write(source);
  draft.awaitLeader(source, { keeps: "all" });
  return { servers: clones, clones };
}

/**
 * One member, or each in turn, gets empty volumes, and perhaps the zoo.cfg that it had before a reconfiguration. Or
 * volumes are only replaced by empty mount points.
 */
function replace(draft: ProcedureDraft): Result {
  if (draft.prng.fork("volumes").chance(1, 2)) return { servers: missingVolumes(draft, drawServers(draft)) };
  let servers = drawServers(draft);
  const first = servers;
  draft.create(servers);
  if (draft.rarely(2)) {
    const added = hosts(servers.length + 1, 1);
    draft.growByReconfig(servers, added);
    const removed = [pick(draft.prng, servers)];
    servers = without([...servers, ...added], removed);
    draft.reconfig(servers);
    draft.stop(removed);
  }
  draft.begin();
  draft.keepWriting(servers);
  for (const server of draft.shuffled(servers).slice(0, draft.rarely(2) ? 1 : undefined)) {
    draft.empty([server]);
    if (first.includes(server) && draft.rarely(2)) draft.configure([server], first);
    draft.start([server], servers, { keeps: "all" });
  }
  return { servers };
}

/** Resizes without reconfig: either by a rolling restart, or all servers stop and start with new files. */
function resizeStatic(draft: ProcedureDraft): Result {
  if (draft.rarely(4)) return shrinkAndGrowAgain(draft);
  const [before, servers] = drawSizes(draft);
  if (draft.rarely(2)) draft.ensemble = { standaloneEnabled: false };
  draft.create(before);
  draft.begin();
  if (Math.abs(before.length - servers.length) === 2 && draft.rarely(2)) return resizeRolling(draft, before, servers);
  draft.stop(before);
  draft.configure(servers);
  const kept = before.filter((server) => servers.includes(server));
  const needsEmptyVoters = kept.length <= servers.length >> 1;
  if (needsEmptyVoters) draft.initialize(without(servers, kept));
  // In any other order the new members may form an ensemble of their own. With a sample, they wait for the rest.
  if (needsEmptyVoters && (draft.rarely(2) || draft.sample !== "none")) {
    draft.startInAnyOrder(servers);
    draft.awaitLeader(servers, { keeps: draft.sample === "none" ? "oldest" : "all" });
  } else draft.startQuorumFirst(kept, servers, { keeps: "all" });
  return { servers };
}

/** Three members shrink to one, and grow again with the two old volumes, which start first. The operator chooses. */
function shrinkAndGrowAgain(draft: ProcedureDraft): Result {
  const servers = hosts(1, 3);
  const [current, ...old] = draft.shuffled(servers) as [string, ...string[]];
  draft.ensemble = { standaloneEnabled: false };
  draft.reconfigEnabled = false;
  draft.create(servers);
  draft.stop(servers);
  draft.create([current], 3 + draft.prng.below(3));
  draft.stop([current]);
  draft.configure(servers);
  draft.start(old);
  draft.write(old);
  draft.begin();
  draft.add({ op: "start", servers: [current] });
  draft.add({ op: "awaitReason", servers: [current] });
  draft.awaitLeader(servers, draft.rarely(3) ? {} : { keeps: "oldest" });
  return { servers };
}

/** One member at a time joins or leaves, and the others restart in turn with the new list. */
function resizeRolling(draft: ProcedureDraft, before: readonly string[], servers: readonly string[]): Result {
  let members = before;
  draft.reconfigEnabled = false;
  draft.keepWriting(before);
  for (const changed of [...without(servers, before), ...without(before, servers)]) {
    const staying = without(members, [changed]);
    members = servers.includes(changed) ? [...staying, changed] : staying;
    const isListedFirst = members !== staying && draft.sample !== "none" && staying.length > 1 && !draft.rarely(3);
    if (isListedFirst) addAsObserver(draft, staying, changed);
    if (members === staying) draft.empty([changed]);
    else {
      draft.configure([changed], members);
      if (staying.length === 1) draft.initialize([changed]);
      draft.add({ op: "start", servers: [changed] });
      if (staying.length > 1 && (isListedFirst || draft.sample === "none")) draft.awaitLeader(members);
    }
    for (const server of draft.shuffled(staying)) {
      draft.stop([server]);
      draft.configure([server], members);
      draft.start([server]);
    }
    draft.awaitLeader(members, { keeps: "all" });
  }
  return { servers };
}

/** Members that verify their callers list a new server before it starts. It is stopped again for its promotion. */
function addAsObserver(draft: ProcedureDraft, staying: readonly string[], added: string): void {
  const members = [...staying, added];
  draft.observers = [added];
  for (const server of draft.shuffled(staying)) {
    draft.stop([server]);
    draft.configure([server], members);
    draft.start([server], staying);
  }
  draft.configure([added], members);
  draft.start([added], members);
  draft.stop([added]);
  draft.observers = [];
}

/** Goes from 1, 3 or 5 members to another of these sizes by reconfig, or back to the first zoo.cfg. */
function resizeByReconfig(draft: ProcedureDraft): Result {
  if (draft.rarely(3)) return firstMembers(draft);
  const [before, servers] = drawSizes(draft);
  draft.ensemble = { standaloneEnabled: false };
  draft.create(before);
  draft.begin();
  draft.keepWriting(before);
  if (servers.length > before.length) draft.growByReconfig(before, without(servers, before));
  else draft.reconfig(servers);
  draft.stop(without(before, servers));
  draft.awaitLeader(servers, { keeps: "all" });
  return { servers };
}

/** A majority, or all, lose their data. `accept-loss` or `recoverFromBestCopy` ends the survivors' wait. */
function lostQuorum(draft: ProcedureDraft): Result {
  if (draft.prng.fork("mounts").chance(1, 3)) return missingMounts(draft);
  const servers = drawServers(draft);
  const order = draft.shuffled(servers);
  const lost = order.splice(0, (servers.length >> 1) + 1);
  const isUnattended = draft.rarely(3);
  const outcome = isUnattended ? {} : { acceptLoss: true };
  if (isUnattended) draft.ensemble = { recoverFromBestCopy: true };
  createMaybeByReconfig(draft, servers);
  // One survivor lags.
  const lagging = order.length > 1 ? order.slice(-1) : [];
  if (lagging.length > 0) {
    draft.stop(lagging);
    draft.write(without(servers, lagging));
  }
  draft.begin();
  draft.stop(lost);
  for (const server of lost) draft.add({ op: draft.rarely(3) ? "damage" : "empty", servers: [server] });
  if (draft.rarely(3)) {
    draft.startInAnyOrder([...lost, ...lagging]);
    draft.awaitLeader(servers, outcome);
    return { servers };
  }
  // A leader that has not yet noticed its loss of a quorum could repair the others.
  draft.add({ op: "awaitReason", servers: without(order, lagging) });
  draft.add({ op: "start", servers: lagging });
  const running = [...order];
  for (const server of lost) {
    draft.add({ op: "start", servers: [server] });
    running.push(server);
    if (!isUnattended || running.length < servers.length) draft.add({ op: "awaitReason", servers: [...running] });
  }
  if (!isUnattended && draft.rarely(3)) {
    draft.empty(order);
    draft.startInAnyOrder(order);
  }
  draft.awaitLeader(servers, { ...outcome, keeps: "best" });
  return { servers };
}

/** The members start before their log disks are mounted, but for some that lag. The operator mounts the disks in turn. */
function missingMounts(draft: ProcedureDraft): Result {
  draft.sample = "none";
  const servers = drawServers(draft);
  const lagging = draft.shuffled(servers).slice(0, draft.prng.below(1 + (servers.length >> 1)));
  const current = without(servers, lagging);
  const unmounted = draft.rarely(2) ? current : servers;
  draft.ensemble = { recoverFromBestCopy: true, autoRepair: true };
  draft.create(servers);
  draft.stop(lagging);
  // The leader has noticed their absence by then.
  draft.add({ op: "awaitLeader", servers: current, after: 50 });
  draft.write(current);
  draft.stop(current);
  draft.begin();
  draft.add({ op: "unmountLogs", servers: unmounted });
  draft.startInAnyOrder(servers);
  draft.add({ op: "awaitReason", servers, after: 1000, keeps: "all" });
  // A quorum repairs the rest.
  for (const server of draft.shuffled(unmounted).slice(servers.length >> 1)) {
    draft.add({ op: draft.rarely(3) ? "kill" : "stop", servers: [server], after: pick(draft.prng, [0, 700]) });
    draft.add({ op: "mountLogs", servers: [server] });
    draft.add({ op: "start", servers: [server] });
  }
  draft.awaitLeader(servers, { keeps: "all" });
  return { servers };
}

/** The loss is accepted while the members with the latest writes are down. They return later. */
function lostQuorumEarly(draft: ProcedureDraft): Result {
  const servers = drawServers(draft);
  const absent = draft.shuffled(servers).slice(0, servers.length >> 1);
  const [lagging, ...lost] = draft.shuffled(without(servers, absent)) as [string, ...string[]];
  draft.create(servers);
  // No other member will tell it who has joined, so it needs the time to store that.
  draft.add({ op: draft.rarely(3) ? "kill" : "stop", servers: [lagging], after: 100 });
  draft.write(without(servers, [lagging]));
  draft.begin();
  draft.stop([...absent, ...lost]);
  draft.add({ op: "start", servers: [lagging] });
  const running = [lagging];
  for (const server of lost) {
    draft.add({ op: draft.rarely(3) ? "damage" : "empty", servers: [server] });
    draft.add({ op: "start", servers: [server] });
    running.push(server);
    draft.add({ op: "awaitReason", servers: [...running] });
  }
  draft.awaitLeader(running, { acceptLoss: true, keeps: "best" });
  if (draft.rarely(2)) draft.write(running);
  draft.startInAnyOrder(absent);
  draft.awaitLeader(servers);
  return { servers };
}

/** The other members are emptied and form a new ensemble, with fewer, as many or more txns and epochs than the old one. */
function oldMember(draft: ProcedureDraft): Result {
  draft.sample = "none";
  const servers = drawServers(draft);
  const old = draft.shuffled(servers).slice(0, servers.length > 3 && draft.rarely(2) ? 2 : 1);
  const others = without(servers, old);
  const [epochs, writes] = [1 + draft.prng.below(2), 3 + draft.prng.below(6)];
  const outcome = draft.rarely(3) ? {} : ({ keeps: "oldest" } as const);
  if (draft.rarely(3)) createMaybeByReconfig(draft, servers);
  else draft.create(servers, epochs, writes);
  draft.stop(old);
  draft.empty(others);
  if (draft.rarely(6)) {
    draft.configure(others, servers);
    draft.start(others);
  } else
    draft.create(others, pick(draft.prng, [epochs, epochs, 1, 3]), writes + pick(draft.prng, [-2, 0, 0, 3]), servers);
  draft.begin();
  if (draft.rarely(3)) {
    draft.stop(others);
    draft.startInAnyOrder(servers);
    draft.awaitLeader(servers, outcome);
  } else draft.start(old, servers, outcome);
  return { servers };
}

/** The operator reads the command while the only survivor runs, and runs it while that member restarts. */
function staleCommand(draft: ProcedureDraft): Result {
  const servers = hosts(1, 3);
  const [survivor, ...lost] = draft.shuffled(servers) as [string, ...string[]];
  createMaybeByReconfig(draft, servers);
  draft.begin();
  draft.empty(lost);
  draft.add({ op: "awaitReason", servers: [survivor] });
  for (const server of lost) {
    draft.add({ op: "start", servers: [server] });
    draft.add({ op: "awaitReason", servers: [survivor, server] });
  }
  draft.add({ op: "awaitReason", servers });
  draft.stop([survivor]);
  draft.add({ op: "acceptLoss", servers: [pick(draft.prng, lost)], after: pick(draft.prng, [0, 30, 700]) });
  draft.add({ op: "start", servers: [survivor], after: pick(draft.prng, [0, 150, 2000]) });
  draft.awaitLeader(servers, { acceptLoss: true, keeps: "all" });
  return { servers };
}

/** Most voters, or all, lose their data beside an observer. If no voter has any left, the observer's files seed them. */
function observerSurvives(draft: ProcedureDraft): Result {
  const [voters, observer] = [hosts(1, 3), hosts(4, 1)];
  const servers = [...voters, ...observer];
  const lost = draft.shuffled(voters).slice(draft.prng.below(2));
  const isUnattended = draft.rarely(2);
  draft.observers = observer;
  if (isUnattended) draft.ensemble = { recoverFromBestCopy: true };
  draft.create(servers);
  draft.begin();
  draft.stop(draft.rarely(2) ? voters : servers);
  draft.add({ op: "empty", servers: lost });
  draft.add({ op: "start", servers: observer });
  // By then the observer dials the voters only now and then.
  draft.startInAnyOrder(voters, pick(draft.prng, [0, 3500, 4200]));
  if (lost.length < voters.length) {
    draft.awaitLeader(servers, { acceptLoss: !isUnattended, keeps: "oldest" });
    return { servers };
  }
  draft.add({ op: "awaitReason", servers, after: 1000, keeps: "all" });
  draft.stop(servers);
  draft.add({ op: "backup", servers: observer });
  draft.add({ op: "empty", servers });
  draft.configure(servers);
  draft.add({ op: "restore", servers: voters, part: "history", from: observer[0]! });
  draft.startInAnyOrder(servers);
  draft.awaitLeader(servers, { keeps: "all" });
  return { servers };
}

/** An ensemble grows by reconfig, and goes back to its first zoo.cfg files. Then two of those members must do. */
function firstMembers(draft: ProcedureDraft): Result {
  const [servers, added] = [hosts(1, 3), hosts(4, 1 + draft.prng.below(2))];
  draft.create(servers);
  draft.growByReconfig(servers, added);
  draft.write([...servers, ...added]);
  draft.begin();
  draft.stop([...servers, ...added]);
  draft.configure(servers);
  const [last, ...quorum] = draft.shuffled(servers) as [string, ...string[]];
  draft.startInAnyOrder(quorum);
  draft.awaitLeader(quorum, { keeps: "all" });
  draft.start([last], servers, { keeps: "all" });
  return { servers };
}

/** Half of the time the last server joins by a reconfiguration, so that the data holds a configuration. */
function createMaybeByReconfig(draft: ProcedureDraft, servers: readonly string[]): void {
  if (draft.rarely(2)) return draft.create(servers);
  draft.create(servers.slice(0, -1));
  draft.growByReconfig(servers.slice(0, -1), servers.slice(-1));
}

export function drawServers(draft: ProcedureDraft): string[] {
  return hosts(1, draft.rarely(5) ? 5 : 3);
}

/** The members before and after. The smaller ensemble is any part of the larger one. */
function drawSizes(draft: ProcedureDraft): [string[], string[]] {
  const [few, many] = pick(draft.prng, [
    [1, 3],
    [1, 3],
    [3, 5],
    [1, 5],
  ] as const);
  const large = hosts(1, many);
  const small = without(large, draft.shuffled(large).slice(few));
  return draft.rarely(3) ? [large, small] : [small, large];
}

function hosts(first: number, count: number): string[] {
  return Array.from({ length: count }, (_, i) => nameOf(first + i));
}

export function without(servers: readonly string[], others: readonly string[]): string[] {
  return servers.filter((server) => !others.includes(server));
}
