/** `node bench/diff.ts`: how long a follower takes to receive and log a long DIFF, by its own `follower_sync_time`. */
import fs from "node:fs";
import path from "node:path";
import { whole } from "../cli/options/integer.ts";
import { packZxid } from "../core/base/zxid.ts";
import { encodeLog } from "../core/storage/log/txn-log.ts";
import { Ensemble, type Member } from "../test/interop/support/ensemble.ts";
import { ROOT } from "../test/support/project.ts";
import { script } from "../test/support/script.ts";
import { HistoryWriter } from "../test/support/storage-history.ts";
import { builtCheckout } from "./built-checkout.ts";

const options = script("bench/diff.ts", "time that a follower takes for a DIFF")
  .option("--txns <n>", "txns in the DIFF, each of which creates a node of 100 bytes", whole(1), 100_000)
  .option("--runs <n>", "DIFFs of each kind for each side", whole(1), 7)
  .option("--against <checkout>", "another built checkout, whose follower takes turns with this one", builtCheckout)
  .parse()
  .opts<{ txns: number; runs: number; against?: string }>();

/** The milliseconds between two txns. */
const GAPS = [0.02, 10, 6000];
const JOIN_TIMEOUT = 120_000;
const emptySnapshot = new HistoryWriter().disk.read("data/version-2/snapshot.0");

function historyWith(gap: number): Uint8Array[] {
  const writer = new HistoryWriter();
  const began = writer.time;
  return Array.from({ length: 1 + options.txns }, (_, i) => {
    writer.time = began + Math.floor(i * gap);
    return writer.payload(packZxid(1, 1 + i), 100);
  });
}

function store({ dataDir }: Member, txns: readonly Uint8Array[]): void {
  const directory = path.join(dataDir, "version-2");
  fs.rmSync(directory, { recursive: true, force: true });
  fs.mkdirSync(directory);
  const files = {
    "snapshot.0": emptySnapshot,
    "log.100000001": encodeLog(txns),
    acceptedEpoch: "1",
    currentEpoch: "1",
  };
  for (const [name, content] of Object.entries(files)) fs.writeFileSync(path.join(directory, name), content);
}

async function metric(member: Member, name: string): Promise<number> {
  const value = new RegExp(`^zk_${name}\\t(.+)`, "m").exec((await member.word("mntr")) ?? "")?.[1];
  if (value === undefined) throw new Error(`member ${member.id} does not report ${name}`);
  return Number(value);
}

async function measure(ensemble: Ensemble, gap: number): Promise<void> {
  const history = historyWith(gap);
  const follower = ensemble.member(1);
  const quorum = ensemble.members.slice(1);
  for (const member of quorum) {
    store(member, history);
    member.launch();
  }
  await ensemble.awaitServing(JOIN_TIMEOUT, quorum);
  const leader = await ensemble.awaitLeader(JOIN_TIMEOUT);
  const checkouts = options.against === undefined ? [ROOT] : [options.against, ROOT];
  const sides = checkouts.map((checkout) => ({ checkout, times: [] as number[] }));
  // Run 0 warms the leader up.
  for (let run = 0; run <= options.runs; run++) {
    for (const { checkout, times } of sides) {
      const snaps = await metric(leader, "snap_count");
      store(follower, history.slice(0, 1));
      follower.launch("vivarium", path.resolve(checkout, "dist/cli/main.js"));
      await ensemble.awaitServing(JOIN_TIMEOUT, [follower]);
      if ((await metric(leader, "snap_count")) > snaps) throw new Error(`the leader sent a SNAP\n${ensemble.tails()}`);
      if (run > 0) times.push(await metric(follower, "max_follower_sync_time"));
      await follower.kill();
    }
  }
  console.log(`${options.txns} txns, ${gap} ms apart`);
  const medians = sides.map(({ times }) => times.toSorted((a, b) => a - b)[times.length >> 1]!);
  for (const [i, { checkout, times }] of sides.entries())
    console.log(`  ${checkout}: median ${medians[i]} ms (${times.join(", ")})`);
  if (sides.length > 1) console.log(`  this checkout is ${(medians[0]! / medians[1]!).toFixed(2)} times as fast`);
}

for (const gap of GAPS) {
  const ensemble = await Ensemble.prepare({
    kinds: ["vivarium", "vivarium", "vivarium"],
    proxied: false,
    // The leader sends its log at any size, and no snapshot falls at a random point. preAllocSize is the server's default.
    config: { snapshotSizeFactor: 0, snapCount: 2_000_000_000, preAllocSize: 65_536 },
  });
  try {
    await measure(ensemble, gap);
  } finally {
    await ensemble.close();
  }
}
