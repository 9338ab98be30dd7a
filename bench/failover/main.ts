/** `npm run failover`: what the end of the leader does to the other members' clients. bench/README.md has the method. */
import { Option } from "commander";
import { whole } from "../../cli/options/integer.ts";
import type { ServerKind } from "../../test/interop/support/servers.ts";
import { script } from "../../test/support/script.ts";
import { connectionCount } from "./light-sessions.ts";
import { buildPrograms } from "./programs.ts";
import { type Outcome, runRound, type Signal } from "./round.ts";
import { countsOf, formatRound, formatTable, pauseOf } from "./table.ts";

const SIGNALS: readonly Signal[] = ["SIGTERM", "SIGKILL"];
const NAMES: Readonly<Record<ServerKind, string>> = { apache: "Apache", vivarium: "Vivarium" };
/** The most that our longest pause may be, as a share of Apache's. */
const RATIO_MAX = 1 / 3;

const command = script("failover", "what the end of the leader does to the other members' clients, against Apache")
  .option("--rounds <n>", "failovers of each side for each signal", whole(1), 3)
  .addOption(new Option("--signals <signals...>", "what the leader is sent").choices(SIGNALS).default(SIGNALS, "both"))
  .option("--warm-up <seconds>", "load before each signal", whole(0), 4)
  .option("--connections <n>", "light connections, spread over the three members", connectionCount(3))
  .option("--watches <n>", "watches, spread over the light connections", whole(1))
  .option("--no-apache", "measure only Vivarium")
  .parse();
const {
  rounds,
  signals,
  warmUp,
  apache,
  connections = 0,
  watches = 0,
} = command.opts<{
  rounds: number;
  signals: readonly Signal[];
  warmUp: number;
  apache: boolean;
  connections?: number;
  watches?: number;
}>();
if (watches > 0 && connections === 0) command.error("error: --watches needs --connections");

const rowOf = (kind: ServerKind, signal: Signal): string => `${NAMES[kind]}, ${signal}`;

async function measure(): Promise<Map<string, Outcome[]>> {
  const options = { programs: await buildPrograms(), warmUp, connections, watches };
  const rows = new Map<string, Outcome[]>();
  for (let round = 1; round <= rounds; round++) {
    for (const signal of new Set(signals)) {
      for (const kind of apache ? (["apache", "vivarium"] as const) : (["vivarium"] as const)) {
        const row = rowOf(kind, signal);
        process.stdout.write(`${row}, round ${round}: `);
        const outcome = await runRound(kind, signal, options);
        console.log(formatRound(outcome));
        rows.set(row, [...(rows.get(row) ?? []), outcome]);
      }
    }
  }
  return rows;
}

const rows = await measure();
console.log(`\n${formatTable(rows)}\n`);
const failures: string[] = [];
for (const signal of new Set(signals)) {
  const ours = rows.get(rowOf("vivarium", signal))!;
  for (const [heading, count, text] of countsOf(ours)) {
    if (count > 0) failures.push(`${signal}: ${heading.toLowerCase()} ${text}, and the aim is none`);
  }
  if (!apache) continue;
  const ratio = pauseOf(ours) / pauseOf(rows.get(rowOf("apache", signal))!);
  console.log(`${signal}: our longest pause is ${ratio.toFixed(2)} of Apache's`);
  if (ratio > RATIO_MAX) failures.push(`${signal}: our longest pause is more than a third of Apache's`);
}
for (const failure of failures) console.error(`failed: ${failure}`);
process.exitCode = failures.length > 0 ? 1 : 0;
