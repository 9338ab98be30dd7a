/** Runs a claim on nodes whose counters are at their ends, or about to pass them. */
import fs from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { simulate } from "../../../testing/index.ts";
import { writeOldData } from "../../support/old-data.ts";
import type { Claim } from "./claim.ts";
import { OLD_SETTINGS, Setting } from "./setting.ts";

const INT_MAX = 2 ** 31 - 1;
const PARENTS =
  `/locks /locks/one /locks/shelf /seats /seats/locks /seats/leases /election /latch /barrier /queue /own /tree
  /group /services /services/team /services/team/api /queue-receipts /counter-receipts /value-receipts
  /shards /shards/members /shards/planner /shards/items /shards/items/b /shards/items/d`.split(/\s+/);
/** The simulated leaders skip version -1, so only a node that starts there has it. */
const AGES = [
  { left: 0, version: -1 },
  { left: 4, version: INT_MAX },
  { left: 4, version: -1 },
];

/** The seeds are divided among the ages. */
export async function simulateOnOldTree({ seed, runs, ...options }, body: Claim["body"]): Promise<{ runs: number }> {
  const directory = fs.mkdtempSync(path.join(tmpdir(), "vivarium-old-tree-"));
  const cut = (index: number): number => seed + Math.ceil((runs * index) / AGES.length);
  let passed = 0;
  try {
    for (const [index, age] of AGES.entries()) {
      const backup = writeSnapshot(path.join(directory, `${index}`), age);
      const share = { ...options, backup, seed: cut(index), runs: cut(index + 1) - cut(index) };
      if (share.runs > 0)
        passed += (await simulate(share, (world) => body(world, new Setting(world, OLD_SETTINGS)))).runs;
    }
    return { runs: passed };
  } finally {
    fs.rmSync(directory, { recursive: true });
  }
}

function writeSnapshot(dataDir: string, { left, version }): string {
  const parents = Object.fromEntries(PARENTS.map((parent) => [parent, { creates: INT_MAX }]));
  const counters = { ...parents, "/counter": { version }, "/value": { version } };
  const { last } = writeOldData(dataDir, { counters, left, logs: 1, isMember: false });
  return path.join(dataDir, "version-2", `snapshot.${last.toString(16)}`);
}
