/**
 * The procedure for a property of the production sample. All members stop, and start with any volumes replaced by empty
 * directories. No member then serves without an acknowledged write, and all serve after a restart with their volumes.
 */
import { pick } from "../base/random.ts";
import type { ProcedureDraft } from "./procedure-draft.ts";

type Servers = readonly string[];

/** The servers that start without their logs, and those that start without their dataDir. */
export interface Unmounted {
  readonly logs: Servers;
  readonly data: Servers;
}

export function missingVolumes(draft: ProcedureDraft, servers: Servers, given?: Unmounted): Servers {
  const drawSome = (): Servers => draft.shuffled(servers).slice(draft.prng.below(1 + servers.length));
  const { logs, data } = given ?? { logs: drawSome(), data: drawSome() };
  const intact = servers.filter((server) => !logs.includes(server) && !data.includes(server));
  const isQuorumLeft = intact.length > servers.length >> 1;
  draft.sample = "production";
  draft.config = { snapshotTrustEmpty: false };
  draft.oneVolume = false;
  draft.create(servers);
  const lagging = draft.shuffled(servers).slice(0, draft.prng.below(1 + (servers.length >> 1)));
  const current = servers.filter((server) => !lagging.includes(server));
  draft.stop(lagging);
  draft.write(current);
  draft.begin();
  // A write that a member takes without its volumes is hidden by the mount, which is a stated limit.
  if (!isQuorumLeft) draft.add({ op: "write", servers: current, count: 20, every: 3 });
  draft.add({ op: draft.rarely(2) ? "kill" : "stop", servers: current, after: draft.prng.below(40) });
  draft.add({ op: "unmountLogs", servers: logs });
  draft.add({ op: "unmountData", servers: data });
  draft.startInAnyOrder(servers);
  if (isQuorumLeft) draft.awaitLeader(draft.rarely(2) ? intact : servers, { keeps: "all" });
  else draft.add({ op: "awaitReason", servers, after: pick(draft.prng, [0, 1500]), keeps: "all" });
  draft.stop(servers);
  draft.add({ op: "mountLogs", servers: logs });
  draft.add({ op: "mountData", servers: data });
  draft.startInAnyOrder(servers);
  draft.awaitLeader(servers, { keeps: "all" });
  return servers;
}
