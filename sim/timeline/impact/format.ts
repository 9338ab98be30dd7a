import type { Millis } from "../../../core/actor.ts";
import { formatLength, grouped, list, plural } from "../../base/text.ts";
import type { Impact } from "./impact.ts";
import type { Outcome } from "./outcomes.ts";
import { hasFailed, hasWaited, waitOf } from "./outcomes.ts";

const LISTED_MAX = 3;
const NO_IMPACT = "There was no outage, new election, expired session or failed request.";

/** One kind of impact that a run had, with the records of the clients that it affected. */
export interface Harm {
  readonly text: string;
  readonly disconnections?: Impact["disconnections"];
  readonly expiries?: Impact["expiredSessions"];
  readonly requests?: readonly Outcome[];
}

export function harmsOf(
  { outages, elections, disconnections, expiredSessions }: Impact,
  outcomes: readonly Outcome[],
): Harm[] {
  const about = (texts: readonly string[], records: Omit<Harm, "text"> = {}): Harm[] =>
    texts.map((text) => ({ text, ...records }));
  const waits = (kind: Outcome["kind"]): Harm[] =>
    about(formatWaits(outcomes, kind), { requests: outcomes.filter((one) => one.kind === kind && hasWaited(one)) });
  return [
    ...about(formatOutages(outages)),
    ...about(formatElections(elections)),
    ...about(formatDisconnections(disconnections), { disconnections }),
    ...about(formatExpiries(expiredSessions), { expiries: expiredSessions }),
    ...about(formatFailures(outcomes), { requests: outcomes.filter(hasFailed) }),
    ...waits("write"),
    ...waits("read"),
  ];
}

/** A sentence for each kind of impact that the run had. Those of {@link harmsOf} come first. */
export function formatImpact(impact: Impact, outcomes: readonly Outcome[], verdict: "passed" | "failed"): string[] {
  const harm = harmsOf(impact, outcomes).map(({ text }) => text);
  // Beside a violation, the absence of an impact would read as a pass.
  if (harm.length === 0 && verdict === "failed") return [];
  return [...(harm.length > 0 ? harm : [NO_IMPACT]), ...formatAnswers(outcomes)];
}

function formatOutages(outages: Impact["outages"]): string[] {
  if (outages.length === 0) return [];
  const total = formatLength(outages.reduce((sum, { lasted }) => sum + lasted, 0));
  const longest = outages.toSorted((a, b) => b.lasted - a.lasted).slice(0, LISTED_MAX);
  const periods = longest
    .sort((a, b) => a.at - b.at)
    .map(
      ({ at, lasted, ended }) => `from ${instant(at, lasted)} to ${ended ? instant(at + lasted, lasted) : "the end"}`,
    );
  const more = outages.length > LISTED_MAX ? [`in ${plural(outages.length - LISTED_MAX, "other period")}`] : [];
  return [`No write could commit for ${total}, ${list([...periods, ...more])}.`];
}

function formatElections(elections: Impact["elections"]): string[] {
  if (elections.length === 0) return [];
  const winners = elections.slice(0, LISTED_MAX).map(({ leader, at }) => `${leader} at ${instant(at)}`);
  const held = `There ${elections.length === 1 ? "was" : "were"} ${plural(elections.length, "new election")}`;
  if (elections.length > LISTED_MAX) return [`${held}. The first ${LISTED_MAX} were won by ${list(winners)}.`];
  return [`${held}, won by ${list(winners)}.`];
}

function formatDisconnections(periods: Impact["disconnections"]): string[] {
  if (periods.length === 0) return [];
  const longest = formatLength(periods.reduce((most, { lasted }) => Math.max(most, lasted), 0));
  return [`${formatClients(periods)} had no connection for ${periods.length > 1 ? "up to " : ""}${longest}.`];
}

function formatClients(events: readonly { readonly client: string }[]): string {
  const clients = [...new Set(events.map(({ client }) => client))];
  return clients.length > LISTED_MAX ? plural(clients.length, "client") : list(clients);
}

function formatExpiries(expiries: Impact["expiredSessions"]): string[] {
  if (expiries.length === 0) return [];
  const first = instant(expiries[0]!.at);
  const last = instant(expiries.at(-1)!.at);
  const when = first === last ? `at ${first}` : `between ${first} and ${last}`;
  return [`${plural(expiries.length, "session")} expired ${when}, which affected ${formatClients(expiries)}.`];
}

function formatFailures(outcomes: readonly Outcome[]): string[] {
  const failed = outcomes.filter(hasFailed);
  if (failed.length === 0) return [];
  const causes = [
    { result: "no reply", text: "got no reply" },
    { result: "not sent", text: "could not be sent" },
    { result: "refused", text: `got an error (${formatErrors(failed)})` },
  ]
    .map(({ result, text }) => ({ text, count: failed.filter((one) => one.result === result).length }))
    .filter(({ count }) => count > 0);
  const subject = formatShare(failed.length, outcomes.length, "request");
  if (failed.every(({ result }) => result === "no reply"))
    return [`${subject} got no reply, and may or may not have taken effect.`];
  if (causes.length === 1)
    return [`${subject} failed because ${failed.length === 1 ? "it" : "they"} ${causes[0]!.text}.`];
  return [`${subject} failed. Of those, ${list(causes.map(({ count, text }) => `${grouped(count)} ${text}`))}.`];
}

function formatWaits(outcomes: readonly Outcome[], kind: Outcome["kind"]): string[] {
  const all = outcomes.filter((one) => one.kind === kind);
  const waited = all.filter(hasWaited);
  if (waited.length === 0) return [];
  const lengths = waited
    .map(waitOf)
    .sort((a, b) => a - b)
    .map(formatLength);
  const shortest = lengths[0];
  const longest = lengths.at(-1);
  const range = shortest === longest ? longest : `between ${shortest} and ${longest}`;
  const median =
    shortest !== longest && lengths.length > 2 ? ` (median ${lengths[Math.floor(lengths.length / 2)]})` : "";
  const pending = waited.filter(({ result }) => result === "pending").length;
  const which = pending === waited.length ? "" : `${grouped(pending)} of them `;
  const open = pending > 0 ? `, and ${which}still had no result at the end` : "";
  return [`${formatShare(waited.length, all.length, kind)} waited for ${range}${median}${open}.`];
}

/** The subject of a sentence: "The only write", "Both writes", "All 8 writes" or "3 of 8 writes". */
function formatShare(count: number, total: number, noun: string): string {
  if (count < total) return `${grouped(count)} of ${plural(total, noun)}`;
  if (total === 1) return `The only ${noun}`;
  return total === 2 ? `Both ${noun}s` : `All ${plural(total, noun)}`;
}

function formatAnswers(outcomes: readonly Outcome[]): string[] {
  const negative = outcomes.filter(({ result, error }) => result === "answered" && error !== undefined);
  if (negative.length === 0) return [];
  const requests = plural(negative.length, "request");
  return [`${requests} got a normal error reply (${formatErrors(negative)}), which does not count as a failure.`];
}

/** The most frequent first. */
function formatErrors(outcomes: readonly Outcome[]): string {
  const counts = new Map<string, number>();
  for (const { error } of outcomes) if (error !== undefined) counts.set(error, (counts.get(error) ?? 0) + 1);
  const names = [...counts].sort(([, a], [, b]) => b - a).map(([name]) => name);
  return list([...names.slice(0, LISTED_MAX), ...(names.length > LISTED_MAX ? ["others"] : [])]);
}

/** Milliseconds matter only early in a run, and at the ends of a short period. */
function instant(at: Millis, period: Millis = Infinity): string {
  return `${Number((Math.floor(at) / 1000).toFixed(at < 10_000 || period < 1000 ? 3 : 1))} s`;
}
