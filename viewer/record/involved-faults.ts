/**
 * Decides which faults can be causes of a violation. To be active is not enough: a fault must have had an effect, on
 * a host that the violation depends on, or on a link between two of those.
 */
import type { Subjects } from "../../sim/base/finding.ts";
import type { Item } from "../recording.ts";
import { factOf, hasFact } from "./facts.ts";

/** What a checker of a scenario has named. */
export interface Scope {
  readonly subjects: Subjects;
  /** The hosts that it names, and the owners of its sessions. */
  readonly named: readonly string[];
}

/**
 * The bands of those faults, among the items up to the time `at`, whose other causes are marked. Without a `scope` the
 * violation is about a user's processes, which can depend on any host.
 */
export function involvedFaults(
  past: readonly Item[],
  at: number,
  servers: readonly string[],
  scope: Scope | undefined,
): Item[] {
  const dependsOn = scope === undefined || scope.named.length === 0 ? () => true : dependenciesOf(past, servers, scope);
  const culprit = scope?.subjects.server;
  const reaches = (hostOrLink: string, time: number): boolean => {
    const ends = hostOrLink.split(">");
    const isLinkToPeer = ends.some((end) => end === culprit) && ends.every((end) => servers.includes(end));
    return isLinkToPeer || ends.every((end) => dependsOn(end, time));
  };
  return past.filter((band) => {
    if (band.kind !== "fault") return false;
    const affected = factOf(band, "injected")?.affected;
    if (affected !== undefined) return affected.some((one) => reaches(one, band.at));
    // Any other band is an exit, such as a stop by the operator.
    const isServerStillDown = servers.includes(band.lane) && (band.end ?? band.at) >= at;
    return (hasFact(band, "errorExit") || isServerStillDown) && reaches(band.lane, band.at);
  });
}

/** Whether the violation depends on what happened to a host at some time. */
function dependenciesOf(
  past: readonly Item[],
  servers: readonly string[],
  { subjects, named }: Scope,
): (host: string, time: number) => boolean {
  const hosts = new Set([...named, ...past.flatMap(({ cause, lane }) => (cause === "step" ? lane : []))]);
  const terms = past.filter(({ kind, tone }) => kind === "role" && tone === "leader");
  if (subjects.server === undefined) {
    // What a client sees depends on its servers, on their leaders, and on the ephemeral nodes of other clients.
    const clients = named.filter((host) => !servers.includes(host));
    const sent = past.filter(({ lane, to }) => to !== undefined && clients.includes(lane));
    const expired = past.flatMap((item) => factOf(item, "expiry")?.client ?? []);
    // What a quorum does depends on every server.
    const always = new Set([...hosts, ...expired, ...(sent.length > 0 ? terms.map(({ lane }) => lane) : servers)]);
    return (host, time) => always.has(host) || clients.some((client) => isUsedFrom(time, client, host, sent));
  }
  // The exit of a leader makes every other server change its role.
  const endsTerm = (host: string, time: number): boolean =>
    terms.some(({ lane, end }) => lane === host && end === time);
  return (host, time) => hosts.has(host) || endsTerm(host, time);
}

/** Whether the client was at this server at that time, or came to it later. */
function isUsedFrom(time: number, client: string, server: string, sent: readonly Item[]): boolean {
  const own = sent.filter(({ lane }) => lane === client);
  return own.findLast(({ at }) => at < time)?.to === server || own.some(({ at, to }) => at >= time && to === server);
}
