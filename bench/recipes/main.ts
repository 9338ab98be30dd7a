/** `npm run bench:recipes`: what each recipe costs as its size grows, beside Curator's. See bench/README.md. */
import { join, resolve } from "node:path";
import { Option } from "commander";
import { connect } from "vivarium/connect";
import { whole } from "../../cli/options/integer.ts";
import { compileJava } from "../../test/interop/support/java.ts";
import { Process } from "../../test/interop/support/processes.ts";
import { CURATOR_JARS, startServer } from "../../test/interop/support/servers.ts";
import { script } from "../../test/support/script.ts";
import { type Cost, Side } from "./side.ts";
import { WORKLOADS } from "./workloads.ts";

const NAMES = Object.keys(WORKLOADS);
const SIDES = ["vivarium", "curator"];
const SIZES = [100, 1000, 10_000];
const addSize = (text: string, sizes: number[]): number[] => [...(sizes === SIZES ? [] : sizes), whole(1)(text)];

const options = script("bench:recipes", "requests, CPU and the longest stall of each recipe, against Curator's")
  .addOption(new Option("--only <workloads...>", "run only these workloads").choices(NAMES).default(NAMES, "all"))
  .addOption(new Option("--sides <sides...>", "run only these sides").choices(SIDES).default(SIDES, "both"))
  .option("--against <checkout>", "also run another built checkout, as the side `other`, and print the ratios")
  .option("--sizes <counts...>", "concurrent calls, members or items", addSize, SIZES)
  .option("--sessions <count>", "spread the calls over this many sessions; each has its own cache", whole(1), 1)
  .option("--warm-up <seconds>", "unmeasured trials of size 100 before each workload", whole(0), 10)
  .option("--seconds <seconds>", "repeat the trials of a size for this long, and at least once", whole(0), 2)
  .option("--limit <seconds>", "end a trial after this long, and skip the larger sizes", whole(1, 86_400), 60)
  .parse()
  .opts<
    { only: string[]; sides: string[]; sizes: number[]; against?: string } & Record<
      "sessions" | "warmUp" | "seconds" | "limit",
      number
    >
  >();

function print(workload: string, side: string, ...figures: (string | number)[]): void {
  console.log(workload.padEnd(26) + side.padEnd(8) + figures.map((text) => ` ${String(text).padStart(10)}`).join(""));
}

/** The mean of each side's trials. The sides take turns, and one whose trial has not finished is left out. */
async function repeat(sides: ReadonlyMap<string, Side>, size: number, seconds: number): Promise<Map<string, Cost>> {
  const trials = new Map([...sides.keys()].map((name) => [name, { costs: [] as Cost[], spent: 0 }]));
  const isDue = ({ costs, spent }: { costs: Cost[]; spent: number }): boolean =>
    costs.length === 0 || spent < 1000 * seconds;
  while ([...trials.values()].some(isDue)) {
    for (const [name, trial] of trials) {
      if (!isDue(trial)) continue;
      const began = performance.now();
      const cost = await sides.get(name)!.trial(size);
      trial.spent += performance.now() - began;
      if (cost === undefined) trials.delete(name);
      else trial.costs.push(cost);
    }
  }
  return new Map([...trials].map(([name, { costs }]) => [name, meanOf(costs)]));
}

function meanOf(costs: readonly Cost[]): Cost {
  const mean = (key: keyof Cost): number => costs.reduce((sum, cost) => sum + cost[key], 0) / costs.length;
  return { requests: mean("requests"), cpu: mean("cpu"), stall: mean("stall"), elapsed: mean("elapsed") };
}

async function measure(workload: string, all: ReadonlyMap<string, Side>): Promise<void> {
  const sides = new Map(all);
  const finished = async (label: string | number, size: number, seconds: number): Promise<Map<string, Cost>> => {
    const costs = await repeat(sides, size, seconds);
    for (const side of sides.keys())
      if (!costs.has(side) && sides.delete(side)) print(workload, side, label, `not finished in ${options.limit} s`);
    return costs;
  };
  if (options.warmUp > 0) await finished("warm-up", 100, options.warmUp);
  let last: { readonly size: number; readonly costs: Map<string, Cost> } | undefined;
  for (const size of [...new Set(options.sizes)].sort((a, b) => a - b)) {
    const costs = await finished(size, size, options.seconds);
    for (const [side, cost] of costs) {
      const growth = (key: keyof Cost): string => {
        const before = last?.costs.get(side)![key];
        return before ? `×${((cost[key] / before) ** (1 / Math.log10(size / last!.size))).toFixed(1)}` : "";
      };
      const [requests, ...times] = [cost.requests, cost.stall, cost.elapsed].map(Math.round);
      print(workload, side, size, requests!, growth("requests"), cost.cpu.toFixed(1), growth("cpu"), ...times);
    }
    const [own, other] = [costs.get("vivarium"), costs.get("other")];
    if (own !== undefined && other !== undefined) {
      const ratio = (key: keyof Cost): string => (own[key] / other[key]).toFixed(2);
      print(workload, "ratio", size, ratio("requests"), "", ratio("cpu"), "", ratio("stall"), ratio("elapsed"));
    }
    last = { size, costs };
  }
}

function start(side: string, args: readonly string[]): Process {
  if (side === "curator") return new Process("java", ["-Xss256k", "-cp", classPath, "CuratorSide", ...args]);
  const checkout = side === "other" ? resolve(options.against!) : join(import.meta.dirname, "../..");
  const imports = ["--import", new URL("checkout.ts", import.meta.url).href];
  return new Process(process.execPath, [...imports, join(import.meta.dirname, "vivarium-side.ts"), ...args, checkout]);
}

const hasCurator = options.sides.includes("curator");
const classPath = hasCurator ? await compileJava("CuratorSide", CURATOR_JARS, "bench/recipes") : "";
// The writer's session is long, so that it sends no pings. The partitioner's members have a connection each.
const config = { forceSync: "no", maxSessionTimeout: 3_600_000, maxClientCnxns: 0 };
const server = await startServer("vivarium", { config });
const writer = await connect(server.address, { sessionTimeout: 3_600_000 });

console.log(`Sessions: ${options.sessions}. Growth is per tenfold size.`);
print("workload", "side", "size", "requests", "growth", "CPU ms", "growth", "stall ms", "elapsed ms");
for (const name of options.only) {
  const workload = WORKLOADS[name]!;
  const children = [...options.sides, ...(options.against === undefined ? [] : ["other"])]
    .filter((side) => workload.skips?.some((skipped) => skipped === side) !== true)
    .map((side) => [side, start(side, [server.address, name, String(options.sessions)])] as const);
  const setting = { port: server.port, writer, workload, limit: 1000 * options.limit };
  try {
    await measure(name, new Map(children.map(([side, child]) => [side, new Side(child, setting)])));
  } catch (error) {
    print(name, "", `failed: ${String(error)}`);
    process.exitCode = 1;
  }
  await Promise.all(children.map(([, child]) => child.stop("SIGKILL")));
}
await writer.close();
await server.kill();
