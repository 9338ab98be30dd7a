import type { FormatTime } from "../faults/fault-kind.ts";
import { inMillis } from "../faults/fault-kind.ts";
import type { Fault } from "../faults/table.ts";
import { formatEffect } from "../faults/table.ts";

const RANGE_MIN = 6;
const SECONDS_MIN = 10;

/** Formats a fault of production size: "120 s" for 120000 ms, and "client31 to client50" for their list. */
export function formatBriefly(fault: Fault): string {
  const brief = fault.kind === "partition" ? { ...fault, groups: fault.groups.map(withRanges) } : fault;
  return formatEffect(brief, inSecondsIfLong);
}

const inSecondsIfLong: FormatTime = (...range) => {
  const seconds = range.map((millis) => millis / 1000);
  const areLong = seconds.every((each) => Number.isInteger(each) && each >= SECONDS_MIN);
  return areLong ? `${seconds.join(" to ")} s` : inMillis(...range);
};

function withRanges(hosts: readonly string[]): string[] {
  const ranges: string[][] = [];
  for (const host of hosts) {
    const range = ranges.at(-1) ?? [];
    const successor = range.at(-1)?.replace(/\d+$/, (number) => String(Number(number) + 1));
    if (host === successor) range.push(host);
    else ranges.push([host]);
  }
  return ranges.flatMap((range) => (range.length < RANGE_MIN ? range : `${range[0]} to ${range.at(-1)}`));
}
