/** The commands in the runbooks, in blocks and in the text, and a record of which of them a test has run. */
import { expect, onTestFinished } from "vitest";
import { anchorOf, linkTo, type Topic, TOPICS } from "../../../core/base/manual.ts";
import { blocksOf } from "../../docs/blocks.ts";
import { proseOf, readPage, sectionOf, sectionsOf } from "../../docs/pages.ts";
import { projectFiles } from "../../support/project.ts";
import type { Deployment } from "./deployment.ts";
import type { Member } from "./ensemble.ts";
import { Process, run } from "./processes.ts";

/** The pages whose commands all need a test. */
const RUNBOOKS: readonly string[] = [
  ...projectFiles().filter((file) => file.startsWith("docs/runbooks/")),
  ...(["saveBackup", "membership", "production"] as const).map((topic) => TOPICS[topic].page),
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
  /** By a block's command: the excerpt of its output, which is the `text` block after it. */
  readonly excerpts: ReadonlyMap<string, string>;
}

export function commandsOf(section: string): Commands {
  const all = blocksOf(section);
  const blocks = all.filter(({ notRun }) => notRun).map(({ text }) => text);
  const spans = Array.from(proseOf(section).matchAll(/`([^`]+)`/g), ([, text]) => text!.replaceAll(/\s*\n\s*/g, " "));
  const inline = [...new Set(spans.filter((text) => COMMAND.test(text) && !NAME.test(text)))];
  const excerpts = new Map<string, string>();
  for (const [i, { notRun, text }] of all.entries()) {
    if (notRun && all[i + 1]?.language === "text") excerpts.set(text, all[i + 1]!.text);
  }
  return { blocks, inline, excerpts };
}

/** The link to each section that has a command. */
export const SECTIONS: readonly string[] = RUNBOOKS.flatMap((page) =>
  sectionsOf(readPage(page)).flatMap(({ title, text }, i) => {
    const { blocks, inline } = commandsOf(text);
    if (blocks.length + inline.length === 0) return [];
    return [i === 0 ? page : `${page}#${anchorOf(title)}`];
  }),
);

/** Numbers, paths and line breaks may differ, and "…" stands for any text. */
export function isExcerpt(excerpt: string, output: string): boolean {
  const normal = (text: string): string =>
    text
      .replaceAll(/\S*\/\S*/g, "PATH")
      .replaceAll(/\b[\da-f]{8}\b|\w*\d\w*/g, "N")
      .replaceAll(/\s+/g, " ")
      .trim();
  let rest = normal(output);
  for (const part of excerpt.split("…").map(normal)) {
    const at = rest.indexOf(part);
    if (at < 0) return false;
    rest = rest.slice(at + part.length);
  }
  return true;
}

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
  readonly #outputs = new Map<string, string[]>();

  constructor(topic: Topic) {
    this.#name = linkTo(topic);
    this.#commands = commandsOf(sectionOf(topic).text);
  }

  /** The excerpts that no run of their command has printed, each with what it did print. */
  get notPrinted(): { excerpt: string; outputs: string[] }[] {
    return Array.from(this.#commands.excerpts)
      .map(([command, excerpt]) => ({ excerpt, outputs: this.#outputs.get(command) ?? [] }))
      .filter(({ excerpt, outputs }) => !outputs.some((output) => isExcerpt(excerpt, output)));
  }

  get notRun(): string[] {
    const { blocks, inline } = this.#commands;
    return [...blocks, ...inline].filter((text) => !this.#ran.has(text)).map((text) => `${this.#name}: ${text}`);
  }

  /** The text of a command, which now counts as run. */
  take(command: string | number): string {
    const { blocks, inline } = this.#commands;
    const text =
      typeof command === "number" ? blocks[command] : [...blocks, ...inline].find((each) => each === command);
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
    this.#outputs.set(text, [...(this.#outputs.get(text) ?? []), result.output]);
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
