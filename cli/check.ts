/** `vivarium check <file>`: checks whether a history from any system is linearizable, and explains a violation. */
import { InvalidArgumentError, Option } from "commander";
import type { Command } from "commander";
import type { AnyModel } from "../check/models/table.ts";
import type { Recorded, Value, Verdict } from "../check/index.ts";
import { findInvalidOperation, guessModel, MODELS } from "../check/models/table.ts";
import {
  findOrder,
  FormatError,
  HistoryError,
  readHistory,
  verifyOrder,
  withInitial,
  writeEdn,
  writeJson,
} from "../check/index.ts";
import { HeapError, withinHeap } from "../check/api/heap.ts";
import { DataReader } from "../check/formats/data-reader.ts";
import { findIgnored } from "../check/models/unchecked.ts";
import { MORE_MEMORY, readLargeText } from "../net/system/large-file.ts";
import { recordHistory } from "../viewer/record/history.ts";
import type { PageData } from "../viewer/recording.ts";
import type { PageOptions } from "./options/page.ts";
import { checkPage, writePage } from "./options/page.ts";
import { UsageError } from "./options/usage.ts";
import { checkOutputs } from "./options/output.ts";
import { RUN_PAGE } from "./options/output-kinds.ts";
import { escapeControls, escapeLine } from "../core/base/printable.ts";

interface CheckOptions extends PageOptions {
  readonly model?: string;
  readonly initial?: string;
  readonly claimed?: true;
  readonly steps?: number;
  readonly to?: "json" | "edn";
}

const Exit = { linearizable: 0, violation: 1, badInput: 2, undecided: 3 } as const;

const HELP = `
A history says what clients asked, when, and what they were told. It is linearizable if every operation can have happened
at one instant between its call and its answer. One operation a line:

  {"process": "ann", "called": 1, "returned": 4, "input": {"f": "write", "value": 7}}
  {"process": "bob", "called": 2, "returned": 3, "input": {"f": "read"}, "output": 7}

"called" and "returned" are instants in any unit; leave "returned" out if no answer came. Jepsen's histories (EDN, and the
tables in its logs) are read as they are.

Models:
${Object.entries(MODELS)
  .map(([name, { summary }]) => `  ${name.padEnd(16)}${summary}`)
  .join("\n")}

Exit code: 0 linearizable, 1 not, 2 the file or the command is wrong, 3 undecided.`;

export function register(command: Command): void {
  command
    .argument("<file>", "the history; - reads it from standard input")
    .addOption(
      new Option("-m, --model <name>", "the model to check against (default: inferred from the operations)").choices(
        Object.keys(MODELS),
      ),
    )
    .option(
      "--initial <json>",
      "the state before the first operation, such as 0 for registers; @FILE reads it from a file",
    )
    .option("--claimed", 'do not search: verify the order that the operations claim in "order", such as their zxids')
    .option("--steps <number>", "give up after this many model steps (default: 10 million, a few seconds)", wholeNumber)
    .addOption(
      new Option("--to <format>", "do not check: print the history in this format")
        .choices(["json", "edn"])
        .conflicts(["html", "open", "claimed", "initial"]),
    )
    .option("--html <file>", "draw the history as a self-contained page")
    .option("--open", "open that page in the browser")
    .addHelpText("after", HELP)
    .action(async (file: string, options: CheckOptions) => {
      process.exitCode = await check(file, options);
    });
}

async function check(file: string, options: CheckOptions): Promise<number> {
  const name = file === "-" ? "standard input" : file;
  let recorded: Recorded | undefined;
  try {
    checkPage(options);
    checkOutputs([{ flag: "--html", file: options.html, kind: RUN_PAGE }]);
    recorded = readHistory(textOf(file));
    const modelName = options.model ?? recorded.model ?? guessModel(recorded);
    if (options.to !== undefined) {
      const converted = orRefuse("to convert this history", () =>
        options.to === "edn" ? writeEdn(recorded!) : writeJson(recorded!, modelName),
      );
      process.stdout.write(process.stdout.isTTY ? escapeControls(converted) : converted);
      return Exit.linearizable;
    }
    const known = modelName !== undefined && Object.hasOwn(MODELS, modelName) ? MODELS[modelName] : undefined;
    if (known === undefined) {
      const what = recorded.model ?? `line ${recorded.lines[0]}, ${JSON.stringify(recorded.operations[0]!.input)}`;
      return printError(name, `no model for ${what}; there are ${Object.keys(MODELS).join(", ")}`);
    }
    const problem = findInvalidOperation(recorded, known.model);
    if (problem !== undefined) return printError(name, problem);
    if (recorded.operations.every(({ returned }) => returned === Infinity))
      return printError(name, "no operation in it returned, so there is nothing to check");
    for (const warning of findIgnored(recorded, modelName!)) complain(name, `warning: ${warning}`);
    const limits = options.steps === undefined ? {} : { steps: options.steps };
    const model = options.initial === undefined ? known.model : beginningWith(known.model, options.initial);
    const verdict = (options.claimed ? verifyOrder : findOrder)(recorded, model, limits);
    const code = report(verdict, recorded, modelName!);
    const title = `${name}: ${recorded.operations.length} operations, model ${modelName}`;
    const draw = (): PageData => ({ recording: recordHistory(title, recorded!, known.model, verdict) });
    await writePage(options, () => orRefuse("to draw this history", draw), console.log);
    return code;
  } catch (error) {
    if (error instanceof HistoryError)
      return printError(name, `line ${recorded!.lines[error.index]}: ${error.complaint}`);
    if (error instanceof FormatError || error instanceof UsageError) return printError(name, error.message);
    if (error instanceof HeapError) return printError(name, `${error.message}; ${MORE_MEMORY}`);
    throw error;
  }
}

function textOf(file: string): string {
  try {
    return readLargeText(file === "-" ? 0 : file);
  } catch (error) {
    throw new UsageError(`cannot be read: ${(error as Error).message}`, { cause: error });
  }
}

function orRefuse<Result>(purpose: string, work: () => Result): Result {
  const result = withinHeap(work);
  if (result === undefined) throw new UsageError(`the heap is too small ${purpose}; ${MORE_MEMORY}`);
  return result;
}

function beginningWith(model: AnyModel, given: string): AnyModel {
  try {
    const text = given.startsWith("@") ? readLargeText(given.slice(1)) : given;
    return orRefuse("for this state", () => {
      // The history's reader, so that large integers compare equal. It takes the elements of an outer list for its items.
      const [item, ...more] = new DataReader(`[${text}\n]`, "json").items();
      if (item === undefined || more.length > 0) throw new Error("expected one JSON value");
      return withInitial(model, item.value as Value);
    });
  } catch (error) {
    throw new UsageError(`--initial: ${(error as Error).message}`);
  }
}

function report(verdict: Verdict, { operations }: Recorded, model: string): number {
  const what = `${operations.length} operations, model ${model}`;
  switch (verdict.kind) {
    case "linearizable":
      process.stdout.write(`linearizable (${what})\n`);
      return Exit.linearizable;
    case "violation":
      process.stdout.write(`not linearizable (${what})\n\n${escapeControls(verdict.explanation)}\n`);
      return Exit.violation;
    case "undecided": {
      const advice = verdict.outOfMemory ? `the memory is full; ${MORE_MEMORY}` : "--steps allows more";
      process.stdout.write(`undecided after ${verdict.steps} steps (${what}); ${advice}\n`);
      return Exit.undecided;
    }
  }
}

function complain(name: string, problem: string): void {
  process.stderr.write(`vivarium check: ${escapeLine(name)}: ${escapeLine(problem)}\n`);
}

function printError(name: string, problem: string): number {
  complain(name, problem);
  return Exit.badInput;
}

function wholeNumber(text: string): number {
  if (!/^[1-9]\d{0,14}$/.test(text)) throw new InvalidArgumentError("It is a whole number of at least 1.");
  return Number(text);
}
