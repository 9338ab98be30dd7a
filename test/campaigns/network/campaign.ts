/**
 * Drops packets between three servers on the kernel's network, ours and Apache's in turn, and compares the outages.
 * nftables drops them, in a new ensemble for each fault. A fault must drop packets, and our ensemble must acknowledge
 * writes while it lasts, unless the leader loses its large packets. The outages have no limit of their own. Of Apache's
 * history only the writes are checked, because its reads can be stale after a `sync`.
 */
import { whole } from "../../../cli/options/integer.ts";
import type { ServerKind } from "../../interop/support/servers.ts";
import { type Campaign, onlyOption } from "../runner.ts";
import { FAULTS } from "./faults.ts";
import { requireNamespaces, runIsolated } from "./isolated.ts";
import type { Outcome, Trial } from "./trial.ts";

type Options = { rounds: number; only: string[] };

const TRIAL = new URL("trial.ts", import.meta.url);
const KINDS: readonly ServerKind[] = ["vivarium", "apache"];
const COLUMNS = { outage: "no write", longestWait: "slowest session", rejoin: "all serve again" } as const;

const seconds = (ms: number): string => (ms / 1000).toFixed(1);

function describe(outcome: Outcome): string {
  const { writes, unanswered, dropped, load } = outcome;
  const times = Object.entries(COLUMNS).map(([key, title]) => `${title} ${seconds(outcome[key as keyof Outcome])} s`);
  const counts = `${writes} writes acknowledged, ${unanswered} calls unanswered, ${dropped} packets dropped`;
  return `${times.join(", ")}; ${counts}; load ${load.toFixed(1)}`;
}

/** For each column, the longest time of any round, for each kind. */
function cells(outcomes: Readonly<Record<ServerKind, readonly Outcome[]>>, rounds: number): string[] {
  const longest = (all: readonly Outcome[], key: keyof Outcome): string =>
    all.length < rounds ? "failed" : seconds(Math.max(...all.map((outcome) => outcome[key])));
  return Object.keys(COLUMNS).map((key) =>
    KINDS.map((kind) => longest(outcomes[kind], key as keyof Outcome)).join(" / "),
  );
}

export const campaign: Campaign<Options> = {
  about: "drops packets between servers in network namespaces, checks the clients' history, and times the outages",
  options: (command) =>
    command
      .option("--rounds <n>", "how often each fault is tried", whole(1), 2)
      .addOption(onlyOption(Object.keys(FAULTS))),
  async run({ rounds, only }, runner) {
    await requireNamespaces("nft");
    const rows = [["fault", ...Object.values(COLUMNS)]];
    let writes = 0;
    for (const fault of only) {
      const outcomes: Record<ServerKind, Outcome[]> = { vivarium: [], apache: [] };
      for (let round = 0; round < rounds; round++) {
        for (const kind of KINDS) {
          try {
            const outcome = await runIsolated<Outcome>(TRIAL, { kind, fault, round } satisfies Trial);
            outcomes[kind].push(outcome);
            writes += outcome.writes;
            console.log(`${fault}, ${kind}: ${describe(outcome)}`);
          } catch (error) {
            runner.fail(`${fault}, ${kind}: ${(error as Error).message}`);
          }
        }
      }
      rows.push([fault, ...cells(outcomes, rounds)]);
    }
    console.log("\nThe longest times in seconds, ours / Apache's:");
    for (const [name, ...times] of rows)
      console.log(name!.padEnd(26) + times.map((each) => each.padStart(18)).join(""));
    return { writes };
  },
};
