/**
 * Handles a failing seed of `vivarium explore`: saves its scenario at once, and after the last seed shrinks it, prints
 * its timeline and writes its HTML page. A mutant is a bug that was planted on purpose.
 */
import path from "node:path";
import type { Choices } from "../../sim/explore/choices.ts";
import type { Failure } from "../../sim/explore/report.ts";
import { formatChoices, formatFailure } from "../../sim/explore/format-campaign.ts";
import type { Scenario } from "../../sim/scenario/scenario.ts";
import { writeFailure } from "../../sim/explore/failure-file.ts";
import { sentence } from "../../sim/base/text.ts";
import { invariantOf } from "../../sim/base/invariants.ts";
import { formatTimeline } from "../../sim/timeline/timeline.ts";
import { timelineOf } from "../../sim/replay/timeline-of.ts";
import { whyNoPage } from "../../viewer/html.ts";
import { recordScenario, withCauses } from "../../viewer/record/scenario.ts";
import { writePage } from "../options/page.ts";
import { quoted } from "../options/usage.ts";
import { buildName } from "../options/fingerprint.ts";
import { describeShrinking, shrinkInWorker } from "../shrink/run.ts";
import { saveScenario } from "./directory.ts";
import type { ExploreOptions } from "./options.ts";
import { HANG_SECONDS } from "./options.ts";
import { freeStem } from "../../net/system/output-file.ts";
import { RUN_PAGE } from "../options/output-kinds.ts";
import { escapeControls, printable } from "../../core/base/printable.ts";
import { vivariumCommand } from "../../real/program.ts";

const DEFAULT_DIRECTORY = "data/failures";

const print = (text: string): void => void process.stdout.write(`${escapeControls(text)}\n`);

/** Prints and saves a failure as found. Returns a function for the slow steps, which shrinks only if `mayShrink`. */
export function reportFailure(
  failure: Failure,
  found: Scenario | undefined,
  choices: Choices,
  options: ExploreOptions,
): (mayShrink: boolean) => Promise<void> {
  const { out = DEFAULT_DIRECTORY, shrinkSeconds: seconds, hangSeconds, open } = options;
  const { seed, hash, times: _times, also: _also, ...violation } = failure;
  const { invariant, what } = violation;
  const mutants = new Set(choices.mutant && [choices.mutant]);
  if (found === undefined) {
    const flags: string[] = formatChoices(choices).replace("the defaults", "").match(/\S+/g) ?? [];
    if (hangSeconds !== HANG_SECONDS) flags.push("--hang-seconds", String(hangSeconds));
    const command = [vivariumCommand(), "explore --from", seed, "--seeds 1", ...flags.map(quoted)].join(" ");
    print(`seed ${seed} did not finish: ${what}\n  ${command}\n`);
    return () => Promise.resolve();
  }
  const name = [...mutants, found.name].join("-");
  const save = (as: string, text: string): void => {
    try {
      print(`  ${vivariumCommand()} replay ${printable(quoted(saveScenario(out, as, text, print)))}`);
    } catch (error) {
      print(`The scenario cannot be saved: ${(error as Error).message}`);
    }
  };
  print(formatFailure(failure, found).join("\n"));
  save(name, writeFailure(found, mutants, { violation, hash: Number.parseInt(hash, 16) }, buildName));
  print("");

  return async (mayShrink) => {
    // A run that hung, threw or was not deterministic cannot be repeated safely in this thread.
    if (invariantOf(invariant) === undefined) return;
    const shrinks = options.shrink && mayShrink;
    if (shrinks)
      print(`Shrinking seed ${seed} for up to ${seconds} s of CPU time (Ctrl-C keeps the smallest so far)\n`);
    const shrunk = shrinks
      ? await shrinkInWorker({ scenario: found, mutants, seconds }, hangSeconds).catch((error: Error): undefined => {
          print(`${sentence(error.message)}\n`);
        })
      : undefined;
    const scenario = shrunk?.scenario ?? found;
    const timeline = timelineOf(scenario, { mutants });
    if (options.timeline) print(`${formatTimeline(withCauses(timeline, scenario, mutants))}\n`);
    if (shrunk !== undefined) {
      print(describeShrinking(found, shrunk));
      if (!shrunk.done && shrunk.error === undefined) print('"vivarium shrink FILE" continues the search.');
      save(`${name}.shrunk`, writeFailure(scenario, mutants, timeline.report, buildName));
    }
    const refusal = whyNoPage();
    if (options.html && refusal !== undefined) print(sentence(refusal));
    else if (options.html) {
      const html = `${freeStem(path.join(out, name), { ".html": RUN_PAGE })}.html`;
      await writePage({ html, open }, () => recordScenario(scenario, mutants), print);
    }
    print("");
  };
}
