/** Procedures in which members start with a volume that is not the one with which they stopped. */
import type { Millis } from "../../core/actor.ts";
import { nameOf } from "../base/names.ts";
import { pick } from "../base/random.ts";
import type { ProcedureDraft } from "./procedure-draft.ts";
import type { Result } from "./procedures.ts";
import { drawServers, without } from "./procedures.ts";

const HOUR: Millis = 3_600_000;
const YEAR: Millis = 365 * 24 * HOUR;
/** Long enough for the servers that run to elect a leader, if they can. */
const ELECTION_TIME: Millis = 700;

/**
 * An ensemble began empty, and once had a leader whose clock was far behind. Then a member gets an older ensemble's volume,
 * which has a later epoch and no lineage. It is part of the first quorum that runs, and the others must keep their writes.
 */
export function foreignVolume(draft: ProcedureDraft): Result {
  const servers = drawServers(draft);
  const [wrong, ...others] = draft.shuffled(servers) as [string, ...string[]];
  const foreign = nameOf(servers.length + 1);
  const age = pick(draft.prng, [HOUR, 24 * HOUR, YEAR]);
  const behind = age + pick(draft.prng, [HOUR, YEAR]);
  draft.sample = pick(draft.prng, ["none", "defaults"] as const);
  draft.ensemble = { standaloneEnabled: false };
  draft.create([foreign], 4, 1);
  draft.stop([foreign]);
  draft.add({ op: "backup", servers: [foreign] });
  draft.add({ op: "stepWall", servers, by: age });
  draft.create(servers, 1);
  draft.stop(servers);
  draft.add({ op: "stepWall", servers, by: -behind });
  draft.start(servers);
  draft.add({ op: "stepWall", servers, by: behind });
  draft.write(servers);
  draft.stop(servers);
  draft.begin();
  draft.add({ op: "restore", servers: [wrong], part: "apache", from: foreign });
  const first = others.slice(0, servers.length >> 1);
  draft.startInAnyOrder([wrong, ...first]);
  draft.add({ op: "awaitReason", servers: [wrong], after: ELECTION_TIME, keeps: "all" });
  draft.start(without(others, first), others, { keeps: "all" });
  draft.empty([wrong]);
  draft.start([wrong], servers, { keeps: "all" });
  return { servers, clones: [foreign] };
}

/**
 * The members crash, and log volumes go back to an earlier state while each dataDir stays. Every member of the first quorum
 * that runs has such a volume, or has missed the last writes. None may serve without them.
 */
export function oldLogs(draft: ProcedureDraft): Result {
  const servers = drawServers(draft);
  const order = draft.shuffled(servers);
  const intact = draft.rarely(2) ? order.splice(0, servers.length >> 1) : [];
  const lagging = intact.length > 0 ? order.splice(0, servers.length >> 1) : [];
  const current = without(servers, lagging);
  const recordTime = draft.recordCommitsOften();
  draft.oneVolume = false;
  // A later snapshot would have the writes, or show that the log lacks them.
  draft.config = { snapCount: 1000, snapSizeLimit: 0 };
  draft.create(servers);
  draft.add({ op: "backup", servers: order, after: recordTime });
  draft.stop(lagging);
  draft.write(current);
  // A member that is stopped also marks the end of its log.
  draft.add({ op: "kill", servers: current, after: recordTime });
  draft.begin();
  draft.add({ op: "restore", servers: order, part: "logs" });
  const first = [...order, ...lagging];
  draft.startInAnyOrder(first);
  draft.add({ op: "awaitReason", servers: first, keeps: "all" });
  draft.startInAnyOrder(intact);
  draft.awaitLeader(servers, intact.length > 0 ? { keeps: "all" } : { acceptLoss: true });
  return { servers };
}
