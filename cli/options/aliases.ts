/** Some commands were released with different flags for the same option. This lets each accept both flags. */
import type { Command } from "commander";
import { Option } from "commander";

const SEED_COUNT = ["--seeds", "--runs"];
const FAULT_KINDS = ["--only", "--faults"];
const DATA_DIRECTORY = ["--data", "--data-dir"];
const FIRST_SEED = ["--from", "--seed"];

/** For each command, pairs of equivalent flags. The command itself defines one flag of each pair. */
const SAME_FLAGS: Readonly<Record<string, readonly (readonly string[])[]>> = {
  chaos: [SEED_COUNT, FIRST_SEED, FAULT_KINDS],
  ensemble: [DATA_DIRECTORY, ["--base-port", "--port"]],
  explore: [SEED_COUNT, FAULT_KINDS],
  replay: [FAULT_KINDS],
  serve: [DATA_DIRECTORY],
  shrink: [FAULT_KINDS, ["--seconds", "--shrink-seconds"]],
  spread: [SEED_COUNT, FIRST_SEED],
  torture: [SEED_COUNT, FIRST_SEED],
};

/** Adds the other flag of each pair. It sets the same option, so validation and conflicts apply to both. */
export function addAliases(command: Command): void {
  for (const pair of SAME_FLAGS[command.name()] ?? []) {
    const defined = command.options.find(({ long }) => pair.includes(long!))!;
    const flag = pair.find((one) => one !== defined.long)!;
    const alias = new Option(`${flag} ${defined.flags.split(" ").at(-1)}`, `same as ${defined.long}`);
    alias.attributeName = () => defined.attributeName();
    command.addOption(defined.parseArg === undefined ? alias : alias.argParser(defined.parseArg));
    const given = new Set<Option>();
    for (const option of [defined, alias]) {
      command.on(`option:${option.name()}`, () => {
        if (given.add(option).size > 1) command.error(`error: ${flag} is the same as ${defined.long}; give only one`);
      });
    }
  }
}
