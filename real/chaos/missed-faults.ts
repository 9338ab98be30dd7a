/** Finds the faults of a schedule that took effect in none of its runs. */
import { isDeepStrictEqual } from "node:util";
import { plural } from "../../sim/base/text.ts";
import type { Planned } from "../control/records.ts";
import { describePlanned } from "../control/records.ts";

const LISTED_MAX = 3;

/** Says why runs of a written schedule are no pass. `effective`: its faults that took effect in some run. */
export function describeMissed(faults: readonly Planned[], effective: ReadonlySet<Planned>): string | undefined {
  const missed = faults.filter(
    (one) => !effective.has(one) && ![...effective].some((hit) => areAlternatives(hit, one)),
  );
  if (missed.length === 0) return undefined;
  const listed = missed.slice(0, LISTED_MAX).map((one) => `faults.${faults.indexOf(one)} (${describePlanned(one)})`);
  const more = missed.length > LISTED_MAX ? ` and ${missed.length - LISTED_MAX} more` : "";
  return `${plural(missed.length, "fault")} of the schedule never struck, or had no effect: ${listed.join(", ")}${more}. Correct the trigger and the hosts of each, or remove it.`;
}

/** A schedule may have one cut for each server, of which only the client's own has a connection to cut. */
function areAlternatives({ when, fault: one }: Planned, { when: otherWhen, fault: other }: Planned): boolean {
  if (one.kind !== "cut" || other.kind !== "cut" || !isDeepStrictEqual(when, otherWhen)) return false;
  const clientsOf = (...hosts: string[]): string[] => hosts.filter((host) => !/^server\d+$/.test(host));
  const clients = clientsOf(one.from, one.to);
  return clients.length === 1 && isDeepStrictEqual(clients, clientsOf(other.from, other.to));
}
