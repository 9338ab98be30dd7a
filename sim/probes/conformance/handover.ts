/** Tests sessions that move between servers, and local sessions, which can move only after an upgrade. */
import { Code } from "../../../core/protocol/codes.ts";
import { readStat } from "../../../core/protocol/data.ts";
import { pick } from "../../base/random.ts";
import { pickOther } from "../../faults/fault-kind.ts";
import type { ProbeConnection } from "../connection.ts";
import { expectEqual, expectThat } from "../expect.ts";
import type { Testbed } from "./testbed.ts";
import { TICK } from "./testbed.ts";

const WRITE = { op: "setData", path: "/" } as const;

export const HANDOVER_PARTS: readonly ((bed: Testbed) => void)[] = [
  (bed) => moveSessions(bed, true),
  (bed) => moveSessions(bed, false),
];

function moveSessions(bed: Testbed, upgrades: boolean): void {
  const other = pickOther(bed.prng, bed.ensemble.names, bed.server);
  const expectResumes = (client: ProbeConnection, at: string, isValid: boolean): void =>
    expectEqual(`whether ${at} resumes the session`, bed.connect(at).resume(client).session.timeOut > 0, isValid);

  bed.word("srst", bed.leader);
  let client = bed.session();
  const { version } = readStat(client.call(WRITE));
  const moved = bed.connect(other).resume(client);
  client.send(upgrades ? WRITE : { op: "multi", ops: [WRITE] }).expectClosed("a write of a moved session");
  moved.call({ ...WRITE, version });
  moved.closeSession();
  bed.expectMetrics({ revalidate_count: Number(other !== bed.leader) }, bed.leader);

  bed.restart({}, { localSessionsEnabled: true, localSessionsUpgradingEnabled: upgrades });
  client = bed.session();
  client.call(WRITE);
  client.call({ op: "create", path: "/p" });
  client.call({ op: "multi", ops: [WRITE, { op: "create", path: "/q" }] });
  bed.expectMetrics({ local_sessions: 1, global_sessions: 0 });
  expectThat(
    "dump has the local session",
    bed.word("dump").startsWith("SessionTracker dump:\nLocal Session Sets (1)/(1):\n1 expire"),
  );
  expectResumes(client, other, false);
  client = bed.connect().resume(client);
  const create = {
    op: "create",
    path: "/e",
    mode: pick(bed.prng, ["ephemeral", "ephemeralSequential"] as const),
    stat: bed.prng.chance(1, 2),
  } as const;
  client.call(
    bed.prng.chance(1, 2) ? create : { op: "multi", ops: [WRITE, create] },
    upgrades ? Code.OK : Code.EPHEMERALONLOCALSESSION,
  );
  bed.expectMetrics({
    local_sessions: Number(!upgrades),
    global_sessions: Number(upgrades),
    ephemerals_count: Number(upgrades),
  });
  expectResumes(client, other, upgrades);
  client = bed.connect().resume(client).send(WRITE).send({ op: "closeSession" });
  for (const what of ["a write", "a closeSession behind a write"]) client.expectReply(what);
  client = bed.connect().handshake({ timeOut: 2 * TICK });
  bed.expectClosedWithin("the expiry of a local session", 2 * TICK, 3 * TICK, client);
  bed.host.wait(TICK);
  expectResumes(client, bed.server, false);
  bed.expectMetrics({ local_sessions: 0, global_sessions: 0, stale_sessions_expired: 1 });

  bed.restart({}, { leaderServes: false });
  bed.connect(bed.leader).sendConnect({}).expectClosed("a connect request with leaderServes=no");
  bed.session(bed.followers[0]).call(WRITE);
}
