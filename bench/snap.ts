/** `npm run bench:snap`: a large tree reaches an empty member, and then a stale one, while a client writes. Linux only. */
import fs from "node:fs";
import { whole } from "../cli/options/integer.ts";
import { connect } from "../net/client/client.ts";
import { Ensemble, type Member } from "../test/interop/support/ensemble.ts";
import { script } from "../test/support/script.ts";

const { megabytes, value } = script("bench:snap", "time and memory of a SNAP under write load")
  .option("--megabytes <n>", "data in the tree, in MiB", whole(1), 2048)
  .option("--value <bytes>", "data of a node", whole(1), 10_000)
  .parse()
  .opts<{ megabytes: number; value: number }>();

const WRITERS = 8;
const JOIN_TIMEOUT = 600_000;
const ensemble = await Ensemble.start({
  kinds: ["vivarium", "vivarium", "vivarium"],
  absent: [3],
  proxied: false,
  // The leader would otherwise send its log instead of the tree. preAllocSize is the server's default.
  config: { forceSnapshotSync: true, preAllocSize: 65_536 },
});

function mebibytes({ pid }: Member, key: "VmRSS" | "VmHWM"): number {
  return Number(new RegExp(`${key}:\\s*(\\d+)`).exec(fs.readFileSync(`/proc/${pid}/status`, "utf8"))![1]) >> 10;
}

function inParallel(work: () => Promise<void>): Promise<void[]> {
  return Promise.all(Array.from({ length: WRITERS }, work));
}

try {
  const [leader, member] = [await ensemble.awaitLeader(JOIN_TIMEOUT), ensemble.member(3)];
  const zk = await connect(`127.0.0.1:${leader.clientPort}`);
  const data = new Uint8Array(value).fill(7);
  const nodes = Math.ceil((megabytes * 2 ** 20) / value);
  const batch = Math.ceil(500_000 / (value + 100));
  let created = 0;
  await inParallel(async () => {
    while (created < nodes) {
      const multi = zk.transaction();
      for (let i = 0; i < batch && created < nodes; i++) multi.create(`/n${created++}`, data);
      await multi.commit();
    }
  });
  console.log(`${nodes} nodes of ${value} bytes; the leader holds them in ${mebibytes(leader, "VmRSS")} MiB`);

  for (const kind of ["empty", "stale"]) {
    const [began, steady] = [performance.now(), mebibytes(leader, "VmRSS")];
    const load = { isOn: true, writes: 0, longest: 0 };
    const writing = inParallel(async () => {
      while (load.isOn) {
        const sent = performance.now();
        await zk.setData(`/n${load.writes++ % nodes}`, data);
        load.longest = Math.max(load.longest, performance.now() - sent);
      }
    });
    await ensemble.restart(member, "vivarium", JOIN_TIMEOUT);
    const seconds = (performance.now() - began) / 1000;
    load.isOn = false;
    await writing;
    const peak = mebibytes(member, "VmHWM");
    const rolesLeft = ensemble.members.flatMap((each) => each.log().match(/"leaving the role"/g) ?? []).length;
    if (rolesLeft > 0) console.error(ensemble.tails());
    console.log(
      `${kind} member: serves after ${seconds.toFixed(1)} s, peak ${peak} MiB (${(peak / steady).toFixed(2)} of the leader); ` +
        `${Math.round(load.writes / seconds)} writes/s, longest ${Math.round(load.longest)} ms; ${rolesLeft} roles left`,
    );
    await member.kill();
  }
  await zk.close();
} finally {
  await ensemble.close();
}
