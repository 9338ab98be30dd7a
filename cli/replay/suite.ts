/** `vivarium replay` as a test suite: a line for each scenario, JSON and JUnit reports, and one exit code. */
import { plural } from "../../sim/base/text.ts";
import type { TestCase } from "../../sim/explore/junit.ts";
import { formatJunit } from "../../sim/explore/junit.ts";
import { UsageError } from "../options/usage.ts";
import { isFolder, scenarioFilesIn } from "./folders.ts";
import type { ReplayOptions } from "./options.ts";
import type { Result } from "./result.ts";
import { EXIT_CODES } from "./result.ts";
import type { Terminal } from "./terminal.ts";
import { checkOutputs, isStream, writeOutput } from "../options/output.ts";
import { outputsOf } from "./outputs.ts";
import { printable } from "../../core/base/printable.ts";
import { escapeViolation } from "../../sim/timeline/escape.ts";

type ReplayOne = (what: string, options: ReplayOptions, terminal: Terminal) => Promise<Result>;

interface Entry extends Result {
  /** The file, seed or name. */
  readonly source: string;
  readonly seconds: number;
  /** What a replay of this scenario alone prints. */
  readonly output: string;
}

const LISTED_MAX = 3;
const FOR_ONE_RUN = ["html", "open", "step", "save", "history"] as const;
/** Each of these asks for the output of every run. */
const SHOWS_OUTPUT = ["verbose", "full", "transcript", "packets", "from", "until", "keep"] as const;

export function isSuite(given: readonly string[], { json, junit }: ReplayOptions): boolean {
  return given.length > 1 || given.some(isFolder) || json === true || junit !== undefined;
}

/** Returns the exit code. Throws a {@link UsageError} for options or folders that cannot be used. */
export async function replaySuite(
  given: readonly string[],
  options: ReplayOptions,
  terminal: Terminal,
  replayOne: ReplayOne,
): Promise<number> {
  const { json = false, junit } = options;
  const single = FOR_ONE_RUN.find((name) => options[name] !== undefined);
  if (single !== undefined) throw new UsageError(`--${single} is for one scenario, without --json and --junit`);
  checkOutputs(outputsOf(options));
  // This also keeps the report of an earlier run from standing for a run that does not finish.
  // The reader of a named pipe would take it for the whole report.
  if (junit !== undefined && !isStream(junit)) writeJunit(junit, "");
  const sources = new Set(given.flatMap((what) => (isFolder(what) ? scenarioFilesIn(what, terminal.complain) : what)));
  const showsOutput = SHOWS_OUTPUT.some((name) => options[name] !== undefined);
  const entries: Entry[] = [];
  for (const source of sources) {
    const entry = await entryOf(source, options, terminal, replayOne);
    entries.push(entry);
    if (!json) terminal.print(showsOutput ? `${entry.output}\n${formatEntry(entry)}\n` : formatEntry(entry));
    if (entry.status === "interrupted") break;
  }
  const servers = options.apache ? "apache" : options.real ? "vivarium" : "simulated";
  const count = (status: Result["status"]): number => entries.filter((one) => one.status === status).length;
  const [passed, failed, skipped] = [count("passed"), count("failed"), count("skipped")];
  const counts = { passed, failed, skipped, errors: sources.size - passed - failed - skipped };
  terminal.print(
    json ? JSON.stringify({ servers, ...counts, scenarios: entries }, undefined, 2) : formatTotal(entries, counts),
  );
  const seconds = Number(entries.reduce((sum, one) => sum + one.seconds, 0).toFixed(3));
  if (junit !== undefined) writeJunit(junit, formatJunit("replay", seconds, { servers }, entries.map(testCaseOf)));
  return entries.reduce<number>((worst, { status }) => Math.max(worst, EXIT_CODES[status]), 0);
}

/** An error in one scenario does not keep the others from running. */
async function entryOf(
  source: string,
  options: ReplayOptions,
  terminal: Terminal,
  replayOne: ReplayOne,
): Promise<Entry> {
  const began = performance.now();
  const lines: string[] = [];
  const result = await replayOne(source, options, {
    print: (text) => void lines.push(text),
    complain: terminal.complain,
    progress: (text) => terminal.progress?.(`${printable(source)}: ${text}`),
  }).catch((error: Error): Result => ({ status: "error", verdict: `Could not run: ${error.message}` }));
  return { source, ...result, seconds: Math.round(performance.now() - began) / 1000, output: lines.join("\n") };
}

/** The verdict, and then its reasons. */
function linesOf({ verdict, violation, skippedExpectation, seed, unmetFaults = [], leftOut = [] }: Entry): string[] {
  const unmet = unmetFaults
    .slice(0, LISTED_MAX)
    .map(({ index, outcome, fault }) => `seed ${seed}: faults.${index}, ${outcome}: ${printable(fault)}`);
  const found = violation ?? skippedExpectation;
  const reasons = found === undefined ? unmet : [`seed ${seed}: ${escapeViolation(found)}`];
  return [verdict, ...reasons, ...leftOut.slice(0, LISTED_MAX).map(printable)].flatMap((text) => text.split("\n"));
}

function formatEntry(entry: Entry): string {
  return `${printable(entry.source)}: ${linesOf(entry).map(printable).join("\n    ")}`;
}

function formatTotal(
  entries: readonly Entry[],
  { passed, failed, skipped, errors }: Record<"passed" | "failed" | "skipped" | "errors", number>,
): string {
  const skips = skipped > 0 ? `, ${skipped} skipped` : "";
  if (failed + errors > 0) {
    const unfinished = errors > 0 ? `, ${errors} could not run` : "";
    return `\nFailed: of ${plural(passed + failed + skipped + errors, "scenario")}, ${passed} passed, ${failed} failed${skips}${unfinished}.`;
  }
  if (passed === 0) return `\nSkipped: ${plural(skipped, "scenario")}.`;
  const partial = entries.filter((one) => one.status === "passed" && one.partial).length;
  const limits = partial > 0 ? `, ${partial} of them with relaxed or skipped checks, or not as written` : "";
  return `\nPassed: ${plural(passed, "scenario")}${limits}${skipped > 0 ? `; ${skipped} more skipped` : ""}.`;
}

function testCaseOf(entry: Entry): TestCase {
  const { source: name, seconds, status, violation, output: text } = entry;
  if (status === "passed") return { name, seconds, ...(entry.partial === true && { limits: entry.verdict }) };
  if (status === "skipped") return { name, seconds, skipped: linesOf(entry).join("\n") };
  const isError = status !== "failed";
  const type = isError ? status : (violation?.invariant ?? "--require-faults");
  return { name, seconds, problem: { isError, type, message: linesOf(entry).join("\n"), text } };
}

function writeJunit(file: string, text: string): void {
  writeOutput(file, text, { makesDirectories: true });
}
