/** Every command of `vivarium`, with everything that its `--help` prints. */
import type { Option } from "commander";
import { Command } from "commander";
import { addAliases } from "../../cli/options/aliases.ts";
import { SUBCOMMANDS } from "../../cli/subcommands.ts";

const program = new Command("vivarium").enablePositionalOptions();
for (const { name, summary, load } of SUBCOMMANDS.toSorted((a, b) => (a.name < b.name ? -1 : 1))) {
  const command = program.command(name).description(summary);
  (await load()).register(command);
  addAliases(command);
}

type Row = readonly [term: string, meaning: string];

export interface CommandHelp {
  readonly name: string;
  readonly usage: string;
  readonly summary: string;
  /** The arguments and flags. */
  readonly rows: readonly Row[];
  /** The paragraphs after the flags, without those that the parent command has too. */
  readonly notes: readonly string[];
}

/** The shell parses zkCli's options itself, and lists them in its help text. */
const LISTED_OPTIONS = /^Options.*:\n((?: {2}.*\n)+)/m;

function describe(command: Command, parent: string, inherited: readonly string[]): CommandHelp[] {
  const help = command.createHelp();
  const name = `${parent} ${command.name()}`;
  const text = textAfterFlags(command);
  const rows = [
    ...help.visibleArguments(command).map((one): Row => [help.argumentTerm(one), help.argumentDescription(one)]),
    ...flagsOf(command),
    ...optionsListedIn(text),
  ];
  const paragraphs = text.replace(LISTED_OPTIONS, "").match(/.+(\n.+)*/g) ?? [];
  const notes = paragraphs.filter((paragraph) => !inherited.includes(paragraph));
  const own = { name, usage: help.commandUsage(command), summary: command.description(), rows, notes };
  return [own, ...command.commands.flatMap((each) => describe(each, name, notes))];
}

function textAfterFlags(command: Command): string {
  let text = "";
  command.emit("afterHelp", { error: false, command, write: (more: string) => (text += more) });
  return text;
}

/** An alias shares the row of its flag. */
function flagsOf(command: Command): Row[] {
  const help = command.createHelp();
  const options = help.visibleOptions(command).filter(({ long }) => long !== "--help");
  const aliasOf = ({ long }: Option): Option | undefined =>
    options.find((one) => one.description === `same as ${long}`);
  const aliases = options.map(aliasOf);
  const flags = options.filter((option) => !aliases.includes(option));
  return flags.map((flag) => {
    const alias = aliasOf(flag);
    const term = alias === undefined ? flag.flags : flag.flags.replace(flag.long!, `$&, ${alias.long}`);
    return [term, withPlainDefault(help.optionDescription(flag))];
  });
}

/** Commander prints a default as JSON, in parentheses of its own. */
function withPlainDefault(meaning: string): string {
  return meaning
    .replace(" (default: [])", "")
    .replace(", default: ", "; default: ")
    .replace(/\((default|choices): .*/, (extras) => extras.replaceAll('"', "`"))
    .replace(") (", "; ");
}

function optionsListedIn(text: string): Row[] {
  const list = LISTED_OPTIONS.exec(text)?.[1] ?? "";
  const unwrapped = list.replace(/\n {3,}/g, " ");
  return Array.from(unwrapped.matchAll(/^ {2}(.+?) {2,}(.+)/gm), ([, term, meaning]) => [term, meaning]);
}

export const COMMANDS: readonly CommandHelp[] = program.commands.flatMap((command) =>
  describe(command, "vivarium", []),
);
