/** Every command of `vivarium`, with the arguments and flags that its `--help` prints. */
import { Command } from "commander";
import { addAliases } from "../../cli/options/aliases.ts";
import { SUBCOMMANDS } from "../../cli/subcommands.ts";

const program = new Command("vivarium").enablePositionalOptions();
for (const { name, summary, load } of SUBCOMMANDS.toSorted((a, b) => (a.name < b.name ? -1 : 1))) {
  const command = program.command(name).description(summary);
  (await load()).register(command);
  addAliases(command);
}

function describe(command, parent) {
  const help = command.createHelp();
  const name = `${parent} ${command.name()}`;
  const flags = help.visibleOptions(command).filter(({ long }) => long !== "--help");
  const rows = [
    ...help.visibleArguments(command).map((one) => [help.argumentTerm(one), help.argumentDescription(one)]),
    ...flags.map((one) => [help.optionTerm(one), help.optionDescription(one)]),
  ];
  const own = { name, usage: help.commandUsage(command), summary: command.description(), rows };
  return [own, ...command.commands.flatMap((each) => describe(each, name))];
}

export const COMMANDS = program.commands.flatMap((command) => describe(command, "vivarium"));
