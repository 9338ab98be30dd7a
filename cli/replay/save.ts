/** Writes the file of `replay --save`, whose guard has accepted it. */
import { readScenario, writeScenario } from "../../sim/scenario/file.ts";
import type { Scenario } from "../../sim/scenario/scenario.ts";
import { writeOutput } from "../options/output.ts";
import { earlierText, keepCopy } from "../options/replaced.ts";

type Print = (text: string) => void;

/** In case the run does not end. A file that has this scenario already keeps its record of a failure. */
export function saveBeforeRun(file: string, scenario: Scenario, print: Print): void {
  const text = writeScenario(scenario);
  const earlier = earlierText(file);
  if (earlier !== "" && normalized(earlier) === normalized(text)) return;
  save(file, scenario, text, print);
}

/** `text` is the scenario, with the record of its failure if it has one. */
export function save(file: string, scenario: Scenario, text: string, print: Print): void {
  keepCopy(file, [text, writeScenario(scenario)], print);
  writeOutput(file, text);
}

function normalized(text: string): string {
  return writeScenario(readScenario(text));
}
