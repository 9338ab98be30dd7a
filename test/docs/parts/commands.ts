/** The reference of the commands. */
import type { CommandHelp } from "../commands.ts";
import { COMMANDS } from "../commands.ts";
import { code, table } from "./markdown.ts";

export const COMMAND_PARTS = {
  commands: () => [listCommands(), ...COMMANDS.flatMap(sectionOf)].join("\n\n"),
};

const depthOf = (name: string): number => name.split(" ").length;

function listCommands(): string {
  const topLevel = COMMANDS.filter(({ name }) => depthOf(name) === 2);
  const rows = topLevel.map(({ name, summary }) => [`[${code(name)}](#${name.replace(" ", "-")})`, summary]);
  return table(["Command", "Use it to"], rows);
}

function sectionOf({ name, usage, summary, rows, notes }: CommandHelp): string[] {
  const blocks = [`${"#".repeat(depthOf(name))} ${name}`, `${code(usage)}: ${summary}.`];
  const cells = rows.map(([term, meaning]) => [code(term), withCode(meaning)]);
  if (cells.length > 0) blocks.push(table(["Argument or flag", "Meaning"], cells));
  return [...blocks, ...notes.flatMap(blocksOf)];
}

/** From the first to the last line with two spaces in a row. */
const COLUMNS = /^(.* {2}(?:[^]* {2})?.*)/m;

/** A paragraph of help as Markdown. Lines that are indented or aligned in columns keep their layout. */
function blocksOf(paragraph: string): string[] {
  if (paragraph.startsWith("- ")) return [withCode(paragraph)];
  const inline = paragraph.replace(/^([A-Z].*:) {2}(\S.*)$/gm, "$1 `$2`");
  const runs = inline.split(COLUMNS);
  const blocks = runs.map((run, i) => (i % 2 === 0 ? withCode(run.trim()) : `\`\`\`text\n${run.trimEnd()}\n\`\`\``));
  return blocks.filter((block) => block !== "");
}

/** Text that is code already, a quoted command, a flag, and a word with a character that Markdown would interpret. */
const CODE =
  /`[^`]*`|"(?:vivarium|replay|shrink) [^"]*"|(?<![\w-])--[a-z][\w-]*|\bJVMFLAGS\b(?!=)|[^\s("]*[*_<@](?:[^\s"]*[^\s.,;:)"])?/g;

function withCode(text: string): string {
  return text.replace(CODE, (found) => code(found.replace(/^["`]|["`]$/g, "")));
}
