/** A campaign or benchmark fails if it would check nothing, or would ignore an argument. */
import { spawnSync } from "node:child_process";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { Command } from "commander";
import { afterAll, expect, test } from "vitest";
import { ROOT } from "../support/project.ts";
import { OPERATION_NAMES } from "./differential/generate.ts";
import type { Campaign } from "./runner.ts";
import { sample } from "../support/size.ts";

const scratch = fs.mkdtempSync(path.join(os.tmpdir(), "vivarium-empty-runs-"));
afterAll(() => fs.rmSync(scratch, { recursive: true }));

/** Parses a campaign's options, and runs nothing. */
async function parse(line: string): Promise<void> {
  const [name, ...args] = line.replace("EVERYTHING", () => OPERATION_NAMES.join(",")).split(/ (?=--)|(?<=^\w+) /);
  const { campaign } = (await import(`./${name}/campaign.ts`)) as { campaign: Campaign };
  const command = new Command().exitOverride().configureOutput({ writeErr() {} });
  campaign.options(command).parse(args, { from: "user" });
}

test.each([
  ["agreement history.edn --histories=5", "--histories does not apply to files"],
  ["agreement --histories=0 --from=5", "--from does not apply to --histories 0"],
  ["chaos --rounds=0", "1 or more"],
  ["chaos --seconds=0", "1 or more"],
  ["chaos --only=flood", 'no fault for 3 servers has "flood" in its name'],
  ["chaos --only=together", 'no fault for 3 servers has "together" in its name'],
  ["chaos --kinds=vxv", "Write v or a for each server"],
  ["chaos --kinds=", "Write v or a for each server"],
  ["chaos --mixed", "--mixed needs --kinds"],
  ["differential --without=craete", "There is no craete"],
  ["differential --without=EVERYTHING", "--without leaves no operation"],
  ["differential --subject-config=skipACL", "Write key=value"],
  ["fuzz --frames=20000 --episode=1", "the last episode of 20000 frames is 0"],
  ["mutation --sweep=zab,nowhere", "core has no nowhere"],
  ["seeds --transcript", "--transcript needs --seed"],
  ["seeds --seed=7 --seeds=100", "cannot be used with"],
])("campaign options: refuses %s", async (line, reason) => {
  await expect(parse(line)).rejects.toThrow(reason);
});

test.each([
  "agreement --histories=0",
  "agreement history.edn",
  "chaos --rounds=1",
  "chaos --kinds=vvvvv --only=together --mixed",
  "differential --without=create,raw check,null paths --subject-config=skipACL=yes",
  "fuzz --frames=20001 --episode=1",
  "mutation --sweep=zab,core/client/ --minutes=3",
  "seeds --seed=7 --transcript",
])("campaign options: accepts %s", async (line) => {
  await expect(parse(line)).resolves.toBeUndefined();
});

const BUGS = {
  none: [],
  unloaded: [{ name: "bug", edits: [{ file: "core/gone.js", find: "a", replace: "b" }] }],
};
for (const [name, bugs] of Object.entries(BUGS)) fs.writeFileSync(path.join(scratch, name), JSON.stringify(bugs));

const INTERPRETERS: Record<string, string[]> = {
  ".ts": [process.execPath],
  ".mjs": [process.execPath],
  ".sh": ["bash"],
};

/** A line may begin with NAME=value. */
function run(line: string) {
  const words = line.split(" ").map((word) => word.replace("SCRATCH", () => scratch));
  const variables = Object.fromEntries(words[0]!.includes("=") ? [words.shift()!.split("=")] : []);
  const [program, ...args] = [...INTERPRETERS[path.extname(words[0]!)]!, ...words];
  const env = { ...process.env, ...variables };
  return spawnSync(program!, args, { cwd: ROOT, env, encoding: "utf8", timeout: 60_000 });
}

const NODE: [line: string, code: number, reason: string][] = [
  ["test/campaigns/main.ts mutation --sweep nowhere", 2, "core has no nowhere"],
  [
    "VIVARIUM_SHARD=2/2 test/campaigns/main.ts recipes --seeds 1 --workers 1",
    1,
    "recipes: nothing was checked: 0 runs",
  ],
  ["bench/chaos-ready.ts --rounds 1", 2, "unknown option '--rounds'"],
  ["bench/restart.ts --nodes 1000 --against docs", 2, "docs is not a built checkout"],
  ["bench/failover/main.ts --watches 10", 2, "--watches needs --connections"],
  ["bench/failover/moves.ts --against-commit main", 2, "Write the hash of a commit"],
  ["bench/client/main.ts --native SCRATCH", 2, "`zookeeper` is not installed there"],
  ["bench/kit/service.mjs 0", 2, 'SEEDS must be a whole number, 1 or more, not "0"'],
  ["bench/kit/reported/empty-put.mjs control fixed", 2, "usage: "],
  ["bench/simulator/compare.mjs . 1 2", 2, "usage: "],
  ["bench/search/patched.mjs . --bugs SCRATCH/none", 2, "none has no bugs"],
  ["bench/search/patched.mjs . one two", 2, "usage: "],
  ["bench/search/patched.mjs . bug --seconds 1 --bugs SCRATCH/unloaded", 2, "does not load dist/core/gone.js"],
  ["bench/search/planted.mjs . 1", 2, "usage: "],
  ["bench/search/planted.mjs . 0 ack-before-sync", 2, 'SECONDS must be a positive number, not "0"'],
  ["bench/search/planted.mjs . 0.1 ack-before-snyc", 2, "has no planted bug ack-before-snyc"],
];
// The side `true` has no connect string, so no case can reach a server.
const SHELL: typeof NODE = [
  ["bench/server/compare.sh -A true -w ,", 1, "-w names no workload"],
  ["bench/server/compare.sh -A true -w W8 -k 0", 1, '-k must be a whole number, 1 or more, not "0"'],
  ["bench/server/compare.sh -A true -s 0", 1, '-s must be more than 0 seconds, not "0"'],
  ["bench/server/compare.sh -A true -W soon", 1, '-W must be a number of seconds, not "soon"'],
  ["bench/server/compare.sh -A true -n 0", 1, '-n must be 1, 3 or 5, not "0"'],
  ["bench/server/compare.sh -A true W1", 1, "unexpected argument W1"],
  ["bench/server/compare.sh -A true -b other", 1, "-b needs -B"],
  ["bench/server/compare.sh -A true -x --seconds=1", 1, "-x cannot set"],
  ["bench/server/compare.sh -A true -o SCRATCH/gone/figures", 1, "gone/figures cannot be written"],
  ["bench/server/million.sh 0", 2, 'NODES must be a whole number, 1 or more, not "0"'],
];

test.each(sample([...NODE, ...(process.platform === "linux" ? SHELL : [])], 4))(
  "commands: %s fails",
  (line, code, reason) => {
    const { status, stderr } = run(line);
    expect({ status, reason: stderr.split("\n")[0] }).toEqual({
      status: code,
      reason: expect.stringContaining(reason),
    });
  },
);
