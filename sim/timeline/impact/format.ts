import type { Millis } from "../../../core/actor.ts";
import { grouped, list, plural } from "../../base/text.ts";
import type { Impact } from "./impact.ts";

const LISTED_MAX = 3;

/** A sentence for each kind of impact that the run had. */
export function formatImpact({ outages, elections, disconnections, expiredSessions, requests }: Impact): string[] {
  return [
    ...formatOutages(outages),
    ...formatElections(elections),
    ...formatDisconnections(disconnections),
    ...formatExpiries(expiredSessions),
    ...formatRequests(requests),
  ];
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
  const more = outages.length > LISTED_MAX ? [`in ${plural(outages.length - LISTED_MAX, "shorter period")}`] : [];
  return [`No write could commit for ${total}, ${list([...periods, ...more])}.`];
}

function formatElections(elections: Impact["elections"]): string[] {
  if (elections.length === 0) return [];
  const winners = elections.slice(0, LISTED_MAX).map(({ leader, at }) => `${leader} at ${instant(at)}`);
  const more = elections.length > LISTED_MAX ? [`${grouped(elections.length - LISTED_MAX)} more`] : [];
  return [`${plural(elections.length, "election")} after the first chose ${list([...winners, ...more])}.`];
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
  return [`${plural(expiries.length, "session")} of ${formatClients(expiries)} expired ${when}.`];
}

function formatRequests({ total, unanswered, unsent, errors }: Impact["requests"]): string[] {
  const refused = Object.values(errors).reduce((sum, count) => sum + count, 0);
  const failed = unanswered + unsent + refused;
  if (failed === 0) return [];
  const names = Object.keys(errors).sort((a, b) => errors[b]! - errors[a]!);
  const shown = [...names.slice(0, LISTED_MAX), ...(names.length > LISTED_MAX ? ["others"] : [])];
  const kinds = [
    ...(unanswered > 0 ? [`${grouped(unanswered)} got no reply`] : []),
    ...(unsent > 0 ? [`${grouped(unsent)} could not be sent`] : []),
    ...(refused > 0 ? [`${grouped(refused)} got an error (${list(shown)})`] : []),
  ];
  return [`${grouped(failed)} of ${plural(total, "request")} failed: ${list(kinds)}.`];
}

/** Milliseconds matter only early in a run, and at the ends of a short period. */
function instant(at: Millis, period: Millis = Infinity): string {
  return `${Number((Math.floor(at) / 1000).toFixed(at < 10_000 || period < 1000 ? 3 : 1))} s`;
}

/** "477 ms", "12.5 s", "2 min 1 s". */
function formatLength(length: Millis): string {
  if (length < 1000) return `${Math.max(1, Math.round(length))} ms`;
  if (length < 60_000) return `${Number((length / 1000).toFixed(1))} s`;
  const seconds = Math.round(length / 1000);
  return `${Math.floor(seconds / 60)} min${seconds % 60 === 0 ? "" : ` ${seconds % 60} s`}`;
}
