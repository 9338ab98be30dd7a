/** Extracts the fenced code blocks of a Markdown page, in order. */
import { readFileSync, writeFileSync } from "node:fs";
import path from "node:path";

export interface Block {
  readonly language: string;
  readonly text: string;
  /** Of the first line inside the fence. */
  readonly line: number;
  /** What may differ from run to run: from a comment `<!-- varies: PATTERN -->` above the fence. */
  readonly varies: RegExp | undefined;
  /** Whether a comment `<!-- not run: REASON -->` stands above the fence. */
  readonly notRun: boolean;
  /** From a comment `<!-- file: NAME -->` above the fence: the block is that file, for the page's later commands. */
  readonly file: string | undefined;
}

export function blocksOf(page: string): Block[] {
  const blocks: Block[] = [];
  const lines = page.split("\n");
  let varies: RegExp | undefined;
  let notRun = false;
  let file: string | undefined;
  for (let i = 0; i < lines.length; i++) {
    const line = lines[i]!.trimStart();
    notRun ||= /^<!-- not run: .+ -->$/.test(line);
    file ??= /^<!-- file: (\S+) -->$/.exec(line)?.[1];
    const comment = /^<!-- varies: (.*) -->$/.exec(line);
    if (comment !== null) varies = new RegExp(comment[1]!, "g");
    // A block in a numbered step is indented.
    const fence = /^( *)```(\S*)$/.exec(lines[i]!);
    if (fence === null) continue;
    const [, indent, language] = fence;
    const start = ++i;
    while (i < lines.length && lines[i] !== `${indent}\`\`\``) i++;
    const text = lines
      .slice(start, i)
      .map((each) => each.slice(indent.length))
      .join("\n");
    blocks.push({ language, text, line: start + 1, varies, notRun, file });
    notRun = false;
    varies = file = undefined;
  }
  return blocks;
}

/** Writes a block with a `file` in `directory`. A `diff` block replaces its `-` line in that file with its `+` line. */
export function writeFileOf({ file, language, text }: Block, directory: string): void {
  const target = path.join(directory, file!);
  if (language !== "diff") return writeFileSync(target, `${text}\n`);
  const [, removed, added] = /^-(.*)\n\+(.*)$/.exec(text)!;
  const before = readFileSync(target, "utf8");
  if (!before.includes(removed!)) throw new Error(`${file} has no line ${removed}`);
  writeFileSync(
    target,
    before.replace(removed!, () => added!),
  );
}

/** One command of a transcript and what it printed. */
export interface Exchange {
  readonly command: string;
  readonly output: string;
}

/** `$ command`, then its output up to the next `$`. A backslash at the end of a line continues the command. */
export function exchangesOf(transcript: string): Exchange[] {
  return transcript
    .split(/^\$ /m)
    .slice(1)
    .map((part) => {
      const [, command = "", output = ""] = /^((?:[^\n]*\\\n)*[^\n]*)\n?([^]*)$/.exec(part)!;
      return { command, output: output.trimEnd() };
    });
}
