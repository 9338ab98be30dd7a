/**
 * `npm run chaos -- --rounds 200`: ensembles of real processes under load, killed, paused, cut apart and mended again,
 * while sessions of our client, kazoo, Curator and the Java client check what they are told. Exit code 1 when anything is
 * lost, goes back, or does not come back.
 */
import { whole } from "../../../cli/options/integer.ts";
import { Ensemble } from "../../interop/support/ensemble.ts";
import type { ServerKind } from "../../interop/support/servers.ts";
import { script } from "../../support/script.ts";
import { CHAOS_ENSEMBLE, runRounds } from "./rounds.ts";

interface Options {
  readonly rounds: number;
  readonly seconds: number;
  readonly seed: number;
  readonly kinds?: string;
  readonly mixed: boolean;
  readonly only?: string;
}
const options = script("chaos", "kills, pauses and cuts off real servers under load, and checks what clients were told")
  .option("--rounds <n>", "altogether, shared out among the ensembles", whole(0), 200)
  .option("--seconds <n>", "begin no round after so long", whole(0), 3600)
  .option("--seed <n>", "what the rounds are drawn with", whole(0), 1)
  .option("--kinds <letters>", "only this ensemble: v for our servers, a for Apache's, as in vvv or vav")
  .option("--mixed", "with --kinds: members come back as the one or the other by chance", false)
  .option("--only <text>", "only faults whose name contains this")
  .parse()
  .opts<Options>();

interface Part {
  readonly kinds: string;
  readonly mixed: boolean;
  /** Of all rounds. */
  readonly share: number;
}

const PARTS: readonly Part[] = [
  { kinds: "vvv", mixed: false, share: 0.5 },
  { kinds: "vvvvv", mixed: false, share: 0.35 },
  { kinds: "vav", mixed: true, share: 0.15 },
];

function kindsOf(text: string): ServerKind[] {
  return text.split("").map((letter) => (letter === "a" ? "apache" : "vivarium"));
}

async function main(): Promise<void> {
  const { rounds } = options;
  const until = Date.now() + options.seconds * 1000;
  const parts = options.kinds === undefined ? PARTS : [{ kinds: options.kinds, mixed: options.mixed, share: 1 }];
  let done = 0;
  for (const [index, { kinds, mixed, share }] of parts.entries()) {
    const last = index === parts.length - 1;
    // Rounded down, so that from three rounds on every ensemble gets one.
    const own = last ? rounds - done : Math.floor(rounds * share);
    if (own === 0) continue;
    const ensemble = await Ensemble.start({ ...CHAOS_ENSEMBLE, kinds: kindsOf(kinds) });
    try {
      const only = options.only === undefined ? {} : { only: options.only };
      const tell = (line: string): void => console.log(line);
      const seed = options.seed + index;
      const result = await runRounds(ensemble, { rounds: own, seed, mixed, tell, until, realClients: true, ...only });
      done += result.rounds;
      const { acknowledged, unknown } = result;
      console.log(`${kinds}${mixed ? " mixed" : ""}: ${result.rounds} rounds, ${acknowledged} writes acknowledged,`);
      console.log(`  none lost, nothing went back; ${unknown} calls without an answer`);
    } finally {
      await ensemble.close();
    }
  }
  console.log(`${done} of ${rounds} rounds`);
  if (done < rounds) process.exitCode = 1;
}

try {
  await main();
  // By itself Node may wait for ever for what was on its way to processes that have been killed.
  process.exit();
} catch (error) {
  console.error(error instanceof Error ? error.message : error);
  // Sessions may still look for servers that are gone.
  process.exit(1);
}
