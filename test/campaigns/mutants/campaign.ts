import { whole } from "../../../cli/options/integer.ts";
import { MUTANT_NAMES, MUTANTS } from "../../../core/mutants.ts";
import type { Campaign } from "../runner.ts";
import { onlyOption, workersOption } from "../runner.ts";
import type { Hunted, HuntTask, Size } from "./hunt.ts";
import { sizeOf } from "./hunt.ts";
import { writtenFor } from "./by-hand.ts";

export const campaign: Campaign<Omit<HuntTask, "mutant"> & { only: readonly string[] }> = {
  about: "plants each known bug, and fails unless at least half of the searches for it succeed",
  options: (command) =>
    command
      .addOption(onlyOption(MUTANT_NAMES))
      .option("--tries <n>", "how often each is looked for", whole(1), 5)
      .option("--seconds <n>", "for how long at most", whole(1), 60)
      .option("--shrink", "make what is found small, too", false)
      .addOption(workersOption()),
  async run({ only, tries, seconds, shrink }, runner) {
    const results: Hunted[] = [];
    const tasks = only.map((mutant) => ({ mutant, tries, seconds, shrink }));
    await runner.each(new URL("./hunt.ts", import.meta.url), tasks, (hunted: Hunted) => results.push(hunted));
    /** Attempts that found nothing count as longer than any. */
    const median = (of: number[], digits: number): string =>
      of.sort((a, b) => a - b)[Math.floor((tries - 1) / 2)]?.toFixed(digits) ?? "not found";
    const show = (size: Size | undefined): string => (size ? `${size.requests} + ${size.faults}` : "");

    console.log("| mutant | what is wrong | ZooKeeper's history | found by | seeds | seconds | shrunk to | by hand |");
    console.log("| --- | --- | --- | --- | --- | --- | --- | --- |");
    const missed: string[] = [];
    for (const { name, what, history = "" } of MUTANTS) {
      const hunted = results.find(({ mutant }) => mutant === name);
      if (hunted === undefined) continue;
      const time = median(
        hunted.found.map((one) => one.seconds),
        1,
      );
      const seeds = median(
        hunted.found.map((one) => one.seeds),
        0,
      );
      if (time === "not found") missed.push(name);
      const written = writtenFor(name);
      const sizes = [hunted.shrunk, written && sizeOf(written)].map(show);
      console.log(
        `| ${[`\`${name}\``, what, history, hunted.invariants.join(", "), seeds, time, ...sizes].join(" | ")} |`,
      );
    }
    console.log(
      `\n${only.length - missed.length} of ${only.length} found in ${tries} searches of at most ${seconds} s`,
    );
    for (const name of missed) runner.fail(`not found: ${name}`);
    const sizes = results.flatMap(({ shrunk }) => shrunk ?? []);
    const small = sizes.filter(({ requests, faults }) => requests <= 10 && faults <= 4);
    if (shrink) console.log(`${small.length} of ${sizes.length} shrunk to at most 10 requests and 4 faults`);
    return { "planted bugs": results.length };
  },
};
