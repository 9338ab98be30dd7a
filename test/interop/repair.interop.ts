/** Real members are killed under load and their files damaged. They rejoin unattended, under our leader or Apache's. */
import fs from "node:fs";
import path from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { Prng } from "../../core/base/prng.ts";
import { REPAIR_FINISHED } from "../../core/server/repair.ts";
import { logsIn, snapshotsIn } from "../../core/storage/disk/files.ts";
import { Load } from "../campaigns/chaos/load.ts";
import type { Member } from "./support/ensemble.ts";
import { Ensemble, QUICK } from "./support/ensemble.ts";
import { prepareDowngrade } from "./support/passwords.ts";
import { until } from "../support/until.ts";
import { sample, sized } from "../support/size.ts";

function filesOf({ dataDir }: Member) {
  const directory = path.join(dataDir, "version-2");
  const entries = fs.readdirSync(directory).map((name) => ({ name, size: 0 }));
  const paths = (files: { file: string }[]) => files.map(({ file }) => path.join(directory, path.basename(file)));
  const log = paths(logsIn(entries)).at(-1);
  const bytes = log === undefined ? Buffer.alloc(0) : fs.readFileSync(log);
  return { snapshots: paths(snapshotsIn(entries)), log: log!, bytes, used: bytes.lastIndexOf(0x42) };
}

const DAMAGE: ((files: ReturnType<typeof filesOf>, prng: Prng) => void)[] = [
  function flipByte({ log, bytes, used }, prng) {
    bytes[16 + prng.below(used - 1024)]! ^= 1 + prng.below(255);
    fs.writeFileSync(log, bytes);
  },
  function zeroSector({ log, bytes, used }, prng) {
    // Not the last sectors: zeros at the very end look like the end of the log.
    const at = 512 * prng.below(Math.floor(used / 512) - 4);
    fs.writeFileSync(log, bytes.fill(0, at, at + 512));
  },
  function cutSnapshots({ snapshots }, prng) {
    for (const file of snapshots) fs.truncateSync(file, prng.below(fs.statSync(file).size - 100));
  },
];

/** REPAIR_ROUNDS=50 is the full campaign. */
const ROUNDS = Number(process.env["REPAIR_ROUNDS"] ?? sized(2, 6));

test.each(
  sample([
    { leader: "vivarium", rounds: Math.ceil(ROUNDS / 2) },
    { leader: "apache", rounds: Math.floor(ROUNDS / 2) },
  ] as const),
)("$rounds corruptions are repaired from $leader", { timeout: 480_000 }, async ({ leader, rounds }) => {
  // Two members of Apache's, so that one of them leads whenever ours is down.
  const ensemble = await Ensemble.start({ kinds: ["vivarium", leader, leader], first: 3, config: QUICK });
  onTestFinished(() => ensemble.close());
  const load = await Load.start(ensemble, { seed: 1 });
  onTestFinished(() => load.abort());
  const prng = new Prng(rounds);
  const ours = ensemble.members.filter(({ kind }) => kind === "vivarium");
  for (let round = 0; round < rounds; round++) {
    const member = ours[prng.below(ours.length)]!;
    const repairs = () => member.log().split(REPAIR_FINISHED).length;
    const before = repairs();
    const damage = DAMAGE[round % DAMAGE.length]!;
    await until("the log grows", () => filesOf(member).used > 8192, 60_000);
    await member.kill();
    damage(filesOf(member), prng);
    member.launch();
    await ensemble.awaitServing(60_000);
    await until(`round ${round}: ${damage.name} is repaired`, () => repairs() === before + 1, 10_000);
    await load.awaitProgress(30_000);
    await load.verify(ensemble.members);
  }
  // Apache's server opens a repaired directory, with the damaged files in it.
  await prepareDowngrade(ensemble, ours[0]!);
  await ensemble.restart(ours[0]!, "apache");
  await ensemble.awaitServing(60_000);
  await load.compareTrees(ensemble.members);
  await load.stop();
  expect(load.ledger.acknowledged).toBeGreaterThan(20 * rounds);
  expect(ensemble.alarms()).toEqual([]);
});
