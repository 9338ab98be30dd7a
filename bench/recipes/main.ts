/** `npm run bench:recipes`: what each recipe costs as its size grows, beside Curator's. See bench/README.md. */
import { join } from "node:path";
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
  .option("--sizes <counts...>", "concurrent calls, members or items", addSize, SIZES)
  .option("--sessions <count>", "spread the calls over this many sessions; each has its own cache", whole(1), 1)
  .option("--warm-up <seconds>", "unmeasured trials of size 100 before each workload", whole(0), 10)
  .option("--seconds <seconds>", "repeat the trials of a size for this long, and at least once", whole(0), 2)
  .option("--limit <seconds>", "end a trial after this long, and skip the larger sizes", whole(1, 86_400), 60)
  .parse()
  .opts<
    { only: string[]; sides: string[]; sizes: number[] } & Record<"sessions" | "warmUp" | "seconds" | "limit", number>
  >();

function print(workload: string, side: string, ...figures: (string | number)[]): void {
  console.log(workload.padEnd(21) + side.padEnd(8) + figures.map((text) => ` ${String(text).padStart(10)}`).join(""));
}

/** The mean of the trials, or undefined if one has not finished. */
async function repeat(side: Side, size: number, seconds: number): Promise<Cost | undefined> {
  const costs: Cost[] = [];
  const end = performance.now() + 1000 * seconds;
  do {
    const cost = await side.trial(size);
    if (cost === undefined) return undefined;
    costs.push(cost);
  } while (performance.now() < end);
  const mean = (key: keyof Cost): number => costs.reduce((sum, cost) => sum + cost[key], 0) / costs.length;
  return { requests: mean("requests"), cpu: mean("cpu"), stall: mean("stall"), elapsed: mean("elapsed") };
}

async function measure(side: Side, row: (...figures: (string | number)[]) => void): Promise<void> {
  const late = `not finished in ${options.limit} s`;
  if (options.warmUp > 0 && (await repeat(side, 100, options.warmUp)) === undefined) return row("warm-up", late);
  let last: (Cost & { size: number }) | undefined;
  for (const size of [...new Set(options.sizes)].sort((a, b) => a - b)) {
    const cost = await repeat(side, size, options.seconds);
    if (cost === undefined) return row(size, late);
    const growth = (key: keyof Cost): string =>
      last?.[key] ? `×${((cost[key] / last[key]) ** (1 / Math.log10(size / last.size))).toFixed(1)}` : "";
    const times = [cost.stall, cost.elapsed].map(Math.round);
    row(size, Math.round(cost.requests), growth("requests"), cost.cpu.toFixed(1), growth("cpu"), ...times);
    last = { ...cost, size };
  }
}

const hasCurator = options.sides.includes("curator");
const classPath = hasCurator ? await compileJava("CuratorSide", CURATOR_JARS, "bench/recipes") : "";
// The writer's session is long, so that it sends no pings.
const server = await startServer("vivarium", { config: { forceSync: "no", maxSessionTimeout: 3_600_000 } });
const writer = await connect(server.address, { sessionTimeout: 3_600_000 });

console.log(`Sessions: ${options.sessions}. Growth is per tenfold size.`);
print("workload", "side", "size", "requests", "growth", "CPU ms", "growth", "stall ms", "elapsed ms");
for (const name of options.only) {
  for (const side of options.sides) {
    const args = [server.address, name, String(options.sessions)];
    const child =
      side === "curator"
        ? new Process("java", ["-Xss256k", "-cp", classPath, "CuratorSide", ...args])
        : new Process(process.execPath, ["--import", "tsx", join(import.meta.dirname, "vivarium-side.ts"), ...args]);
    const setting = { port: server.port, writer, workload: WORKLOADS[name]!, limit: 1000 * options.limit };
    try {
      await measure(new Side(child, setting), (...figures) => print(name, side, ...figures));
    } catch (error) {
      print(name, side, `failed: ${String(error)}`);
      process.exitCode = 1;
    }
    await child.stop("SIGKILL");
  }
}
await writer.close();
await server.kill();
