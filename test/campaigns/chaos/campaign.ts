/**
 * Kills, pauses and partitions real servers, while sessions of our client, kazoo, Curator and the Java client check
 * that no write is lost, no read goes back in time, and the ensemble recovers.
 */
import { InvalidArgumentError } from "commander";
import { whole } from "../../../cli/options/integer.ts";
import { Ensemble } from "../../interop/support/ensemble.ts";
import type { Campaign } from "../runner.ts";
import { CHAOS_ENSEMBLE, faultsFor, runRounds } from "./rounds.ts";

type Options = { rounds: number; seconds: number; seed: number; kinds?: string; mixed: boolean; only?: string };

/** The ensembles, each with its share of the rounds. */
const PARTS = [
  { kinds: "vvv", mixed: false, share: 0.5 },
  { kinds: "vvvvv", mixed: false, share: 0.35 },
  { kinds: "vav", mixed: true, share: 0.15 },
];

function letters(text: string): string {
  if (/^[va]+$/.test(text)) return text;
  throw new InvalidArgumentError("Write v or a for each server, as in vav.");
}

function partsOf({ kinds, mixed }: Options): typeof PARTS {
  return kinds === undefined ? PARTS : [{ kinds, mixed, share: 1 }];
}

export const campaign: Campaign<Options> = {
  about: "kills, pauses and cuts off real servers under load, and checks the clients' replies",
  options: (command) =>
    command
      .option("--rounds <n>", "altogether, shared out among the ensembles", whole(1), 200)
      .option("--seconds <n>", "begin no round after so long", whole(1), 3600)
      .option("--seed <n>", "what the rounds are drawn with", whole(0), 1)
      .option("--kinds <letters>", "only this ensemble: v for our servers, a for Apache's, as in vvv or vav", letters)
      .option("--mixed", "with --kinds: members come back as the one or the other by chance", false)
      .option("--only <text>", "only faults whose name contains this")
      .action((options: Options) => {
        if (options.mixed && options.kinds === undefined) command.error("error: --mixed needs --kinds");
        const servers = Math.min(...partsOf(options).map(({ kinds }) => kinds.length));
        if (faultsFor(servers, options.only).length > 0) return;
        const names = faultsFor(servers).map(({ name }) => name);
        command.error(
          `error: --only: no fault for ${servers} servers has "${options.only}" in its name; there are: ${names.join("; ")}`,
        );
      }),
  async run(options, runner) {
    const { rounds } = options;
    const until = Date.now() + options.seconds * 1000;
    const parts = partsOf(options);
    let done = 0;
    for (const [index, { kinds, mixed, share }] of parts.entries()) {
      const last = index === parts.length - 1;
      // Rounded down, so that from three rounds on every ensemble gets one.
      const own = last ? rounds - done : Math.floor(rounds * share);
      if (own === 0) continue;
      const servers = kinds.split("").map((letter) => (letter === "a" ? "apache" : "vivarium"));
      // Any member may come back as Apache's, which cannot check secret session passwords.
      const config = { ...CHAOS_ENSEMBLE.config, ...(mixed && { secretSessionPasswords: false }) };
      const ensemble = await Ensemble.start({ config, kinds: servers });
      try {
        const only = options.only === undefined ? {} : { only: options.only };
        const print = (line: string): void => console.log(line);
        const seed = options.seed + index;
        const result = await runRounds(ensemble, {
          rounds: own,
          seed,
          mixed,
          print,
          until,
          realClients: true,
          ...only,
        });
        done += result.rounds;
        const { acknowledged, unknown } = result;
        console.log(`${kinds}${mixed ? " mixed" : ""}: ${result.rounds} rounds, ${acknowledged} writes acknowledged,`);
        console.log(`  none lost, nothing went back; ${unknown} calls without an answer`);
      } finally {
        await ensemble.close();
      }
    }
    console.log(`${done} of ${rounds} rounds`);
    if (done < rounds) runner.fail(`--seconds ${options.seconds} was not enough`);
    return { rounds: done };
  },
};
