/** Reports a step of a procedure whose wait has ended without its result (H5). */
import type { Finding, HostAction } from "../../base/finding.ts";
import { finding } from "../../base/finding.ts";
import { OPERATOR } from "../../base/names.ts";
import { seconds } from "../../base/text.ts";
import type { ProcedureStep } from "../../scenario/procedure.ts";
import type { ProcedureRun } from "./procedure-run.ts";

/** `found`: what the servers do instead. */
export type ReportUnmet = (found: Finding) => void;

/** Call it when the step begins. The step is named by its place in a scenario file. */
export function unmetStepReporter(run: ProcedureRun, { op }: ProcedureStep, index: number): ReportUnmet {
  const step = `procedure.steps.${index} (${op})`;
  const began = seconds(run.world.now);
  return (found) => {
    const ended = seconds(run.world.now);
    const action: HostAction = { kind: "other", host: OPERATOR, clause: `gives up waiting for ${step}` };
    run.report("H5", finding`the step ${{ as: step, action }} is not met from ${began} s to ${ended} s: ${found}`);
  };
}
