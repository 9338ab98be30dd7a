/** The commands in the runbooks, in blocks and in the text, and a record of which of them a test has run. */
import fs from "node:fs";
import { expect, onTestFinished } from "vitest";
import { blocksOf } from "../../docs/blocks.ts";
import type { Deployment } from "./deployment.ts";
import type { Member } from "./ensemble.ts";
import { Process, run } from "./processes.ts";
import { repositoryPath } from "./servers.ts";

const RUNBOOKS: readonly string[] = [
  "operate/backup.md",
  "runbooks/kubernetes.md",
  "procedures.md",
  "operate/production.md",
  "repair.md",
  "runbooks/undo.md",
];

/** Code in the text is a command if it begins with one of these programs, or passes a variable to any other. */
const COMMAND =
  /^(vivarium|npx|node|sudo|echo|printf|cat|curl|nc|mkdir|cp|mv|rm|ln|ls|df|du|find|tar|rsync|chown|chmod|kill|docker|kubectl|systemctl) |^[a-z][\w.-]* .*\$[A-Z]/;
/** Without arguments, the text names a command and does not tell the reader to type it. */
const NAME = /^vivarium( data| backup)?( [a-z][a-z-]*)?$/;

export interface Commands {
  /** The blocks that test/docs/examples.slow.test.ts leaves out. */
  readonly blocks: readonly string[];
  readonly inline: readonly string[];
}

/** By the title of each section that has any. */
export function commandsOf(page: string): Map<string, Commands> {
  const found = new Map<string, Commands>();
  const masked = page.replaceAll(/^```[^]*?^```$/gm, (block) => block.replaceAll(/./g, " "));
  const titles = [...masked.matchAll(/^#+ (.*)$/gm)];
  for (const [i, { index, 1: title }] of titles.entries()) {
    const part = (text: string): string => text.slice(index, titles[i + 1]?.index);
    const blocks = blocksOf(part(page)).filter(({ notRun }) => notRun);
    const spans = Array.from(part(masked).matchAll(/`([^`]+)`/g), ([, text]) => text!.replaceAll(/\s*\n\s*/g, " "));
    const inline = [...new Set(spans.filter((text) => COMMAND.test(text) && !NAME.test(text)))];
    if (blocks.length + inline.length > 0) found.set(title!, { blocks: blocks.map(({ text }) => text), inline });
  }
  return found;
}

export const SECTIONS: ReadonlyMap<string, Commands> = new Map(
  RUNBOOKS.flatMap((name) =>
    Array.from(
      commandsOf(fs.readFileSync(repositoryPath("docs", name), "utf8")),
      ([title, commands]) => [`${name}: ${title}`, commands] as const,
    ),
  ),
);

export interface StepOptions {
  readonly variables?: Readonly<Record<string, string | number>>;
  readonly input?: string;
  readonly cwd?: string;
  /** The expected exit code. Default: 0. */
  readonly code?: number;
}

/** A command is its text, which the section must print, or the index of a block. */
export class Section {
  readonly #name: string;
  readonly #commands: Commands;
  readonly #ran = new Set<string>();

  constructor(name: string) {
    this.#name = name;
    this.#commands = SECTIONS.get(name) ?? expect.fail(`there is no section "${name}" with commands`);
  }

  get notRun(): string[] {
    const { blocks, inline } = this.#commands;
    return [...blocks, ...inline].filter((text) => !this.#ran.has(text)).map((text) => `${this.#name}: ${text}`);
  }

  /** The text of a command, which now counts as run. */
  take(command: string | number): string {
    const { blocks, inline } = this.#commands;
    const text = typeof command === "number" ? blocks[command] : inline.find((each) => each === command);
    if (text === undefined) expect.fail(`"${this.#name}" does not have the command ${command}`);
    this.#ran.add(text);
    return text;
  }

  /** Runs a command beside `member`, and returns its output. */
  async run(site: Deployment, member: Member, command: string | number, options: StepOptions = {}): Promise<string> {
    const { variables = {}, code = 0, ...rest } = options;
    const text = this.take(command);
    const result = await run("sh", ["-uc", text], { ...site.shellOf(member, variables), ...rest });
    expect(result.code, `${text}\n${result.output}`).toBe(code);
    return result.output;
  }

  /** Starts a command that ends with a server. The server replaces the shell, so that a signal reaches it. */
  start(site: Deployment, member: Member, command: string | number, { variables = {} }: StepOptions = {}): Process {
    const script = `vivarium() { exec vivarium "$@"; }\n${this.take(command)}`;
    const server = new Process("sh", ["-uc", script], site.shellOf(member, variables));
    onTestFinished(async () => void (await server.stop("SIGKILL")));
    return server;
  }
}
