import { plural } from "../../sim/base/text.ts";
import type { ScheduledFault } from "../../sim/faults/table.ts";
import { formatFault } from "../../sim/faults/table.ts";

/** The last word on a run that violated nothing, but lacked some faults of its scenario. */
export function formatUntested(missed: readonly ScheduledFault[], requireFaults: boolean): string {
  const faults = plural(missed.length, "fault");
  if (!requireFaults)
    return `This run is no test of the whole scenario: ${faults} never struck. With --require-faults it fails.`;
  return [`Failed, because ${faults} never struck:`, ...missed.map((fault) => `  ${formatFault(fault)}`)].join("\n");
}
