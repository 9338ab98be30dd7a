/** Merges the reports of a sharded run of many seeds. */
import type { CampaignReport, Failure, Seeds } from "./report.ts";
import { ReportError } from "./report.ts";
import { addCounts, addFailure, addHash, addSearch, formatHash } from "./tally.ts";
import { formatChoices } from "./format-campaign.ts";

export interface NamedReport {
  readonly name: string;
  readonly report: CampaignReport;
}

/** Needs at least one report. Throws a {@link ReportError} if two are not parts of one campaign. */
export function joinReports(parts: readonly NamedReport[]): CampaignReport {
  parts.forEach((part, i) => {
    for (const before of parts.slice(0, i)) requireOneCampaign(before, part);
  });
  return parts.map(({ report }) => report).reduce(join);
}

function join(one: CampaignReport, other: CampaignReport): CampaignReport {
  return {
    ...one,
    seeds: [...one.seeds, ...other.seeds].sort((a, b) => a.first - b.first),
    finished: one.finished && other.finished,
    hash: formatHash(addHash(BigInt(`0x${one.hash}`), BigInt(`0x${other.hash}`))),
    // The sum over all shards, not the elapsed time.
    seconds: addSeconds(one.seconds, other.seconds),
    events: one.events + other.events,
    simulatedSeconds: addSeconds(one.simulatedSeconds, other.simulatedSeconds),
    marks: joinTallies(one.marks, other.marks),
    premises: joinTallies(one.premises, other.premises),
    ...(one.waivers && other.waivers && { waivers: joinTallies(one.waivers, other.waivers) }),
    ...(one.search && other.search && { search: addSearch(one.search, other.search) }),
    failures: joinFailures([...one.failures, ...other.failures]),
  };
}

/** Rounds to a millisecond, to hide floating-point error. */
function addSeconds(one: number, other: number): number {
  return Math.round((one + other) * 1000) / 1000;
}

function joinTallies(one: Readonly<Record<string, number>>, other: Readonly<Record<string, number>>): typeof one {
  return addCounts({ ...one }, Object.entries(other));
}

function joinFailures(failures: readonly Failure[]): Failure[] {
  const kinds = new Map<string, Failure>();
  for (const failure of failures.toSorted((a, b) => a.seed - b.seed)) addFailure(kinds, failure);
  return [...kinds.values()];
}

function requireOneCampaign(one: NamedReport, other: NamedReport): void {
  const refuse = (why: string): never => {
    throw new ReportError(`${one.name} and ${other.name} are not parts of one campaign: ${why}`);
  };
  const [a, b] = [one.report, other.report];
  if (formatChoices(a.choices) !== formatChoices(b.choices)) {
    refuse(`one was explored with ${formatChoices(a.choices)}, the other with ${formatChoices(b.choices)}`);
  }
  if (a.build !== b.build) refuse("they are of different versions of the code, whose runs cannot be compared");
  for (const seeds of a.seeds) {
    for (const others of b.seeds) {
      const seed = commonSeed(seeds, others);
      if (seed !== undefined) refuse(`both have seed ${seed}`);
    }
  }
}

function commonSeed(one: Seeds, other: Seeds): number | undefined {
  const [few, many] = one.count < other.count ? [one, other] : [other, one];
  for (let i = 0; i < few.count; i++) {
    const seed = few.first + i * few.every;
    const steps = (seed - many.first) / many.every;
    if (Number.isInteger(steps) && 0 <= steps && steps < many.count) return seed;
  }
  return undefined;
}
