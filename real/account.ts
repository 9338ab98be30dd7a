/** What has happened in a run on real servers, and which fault explains it. It is computed from recorded facts alone. */
import type { Millis } from "../core/actor.ts";
import { separatedPairs } from "../sim/faults/kinds/partition.ts";
import { traitsOf } from "../sim/faults/table.ts";
import type { FaultAccount } from "../sim/run/account.ts";
import type { ControlFault } from "./control/records.ts";
import { hostsIn, isSimulated } from "./control/records.ts";
import type { FaultFacts } from "./fault-account.ts";
import { faultAccountsOf, lengthOf } from "./fault-account.ts";
import type { ServerFacts } from "./observe/server-facts.ts";
import type { SessionFacts, SessionLog } from "./observe/session-log.ts";

export interface Incident {
  /** `dropout`: a follower has stopped serving. `silence`: a server has not answered. `lateness`: the proxy has not run. */
  readonly kind: "election" | "dropout" | "expiry" | "silence" | "lateness";
  readonly at: Millis;
  /** The server, or for an expiry the client. */
  readonly host: string | null;
  /** A position in `faults`, or "client" for a session that its client has abandoned or starved. Null is a stall. */
  readonly cause: number | "client" | null;
}

/** One client's time in a critical section. */
export interface Stay {
  readonly client: string;
  readonly section: string;
  readonly at: Millis;
  readonly lasted: Millis;
  /** Those with which the client was connected as it entered. */
  readonly sessions: readonly bigint[];
  /** It was paused when it left, or within the grace after a pause. */
  readonly isExcused: boolean;
}

export interface SectionAccount extends Omit<Stay, "sessions" | "isExcused"> {
  /** `cut off`: a fault has disconnected the holder for longer than its session, and the holder has left in time. */
  readonly outcome: "undisturbed" | "disturbed" | "cut off" | "outlived its session";
}

export interface RealAccount {
  readonly faults: readonly FaultAccount[];
  readonly incidents: readonly Incident[];
  readonly sections: readonly SectionAccount[];
}

export interface Facts extends FaultFacts, ServerFacts, Pick<SessionLog, "sessions" | "delays" | "drops"> {
  readonly stays: readonly Stay[];
}

/** In session timeouts: one, the leader's rounding, and time for its txn. */
const EXPIRED_WITHIN = 1.5;
const REPORTED_WITHIN: Millis = 500;

/** One resolved fault, from its injection until the ensemble has recovered from it. */
interface Span {
  readonly position: number;
  readonly fault: ControlFault;
  readonly from: Millis;
  readonly to: Millis;
  readonly isOfServers: boolean;
}

export function accountOf(facts: Facts): RealAccount {
  const { silenceLimit } = facts;
  const spans = spansOf(facts);
  const during = (from: Millis, to: Millis): Span[] => spans.filter((one) => one.from <= to && one.to >= from);
  const causeAmong = (some: readonly Span[], client?: string): number | null =>
    (
      some.findLast(({ fault }) => client && keepsAway(fault, client, silenceLimit)) ??
      some.findLast((one) => one.isOfServers)
    )?.position ?? null;

  const expiries = new Map<bigint, Incident>();
  for (const [id, session] of facts.sessions) {
    const [{ client, timeout, closedAt = Infinity }, at] = [session, facts.closed.get(id) ?? Infinity];
    if (closedAt <= at) continue;
    // An election restarts the timeout, so `expire` can take any time.
    const kept = during(session.heard.at(-1)!, at).findLast(
      ({ fault }) => fault.kind === "expire" && fault.host === client,
    );
    const cause = kept?.position ?? causeAmong(during(at - EXPIRED_WITHIN * timeout, at), client);
    expiries.set(id, {
      kind: "expiry",
      at,
      host: client,
      cause: cause ?? (wasKeptAlive(session, at) ? null : "client"),
    });
  }
  // A mere delay must not excuse a failure, unless a connection or the run has ended with it.
  const hasMattered = (from: Millis, to: Millis): boolean =>
    [...facts.drops, facts.calmAt].some((at) => at >= from && at <= to + silenceLimit);
  const losses = facts.losses.filter(({ kind, at }) => kind === "election" || hasMattered(at - REPORTED_WITHIN, at));
  const incidents: Incident[] = [
    ...losses.map((loss) => ({ ...loss, cause: causeAmong(during(loss.at - silenceLimit, loss.at)) })),
    ...expiries.values(),
  ];
  for (const { at, until, server, client, isShort } of facts.delays.filter((one) => hasMattered(one.at, one.until))) {
    const isReset = ({ fault }: Span): boolean => fault.kind === "cut" && hostsIn(fault).includes(client!);
    if (isShort && during(at, until).some(isReset)) continue;
    if (server === undefined) incidents.push({ kind: "lateness", at, host: null, cause: null });
    // Under a fault, requests wait as a matter of course.
    else if (causeAmong(during(at - silenceLimit, at + silenceLimit / 2), client) === null)
      incidents.push({ kind: "silence", at, host: server, cause: null });
  }

  const sections = facts.stays.map(({ sessions, isExcused, ...stay }): SectionAccount => {
    const left = stay.at + stay.lasted;
    const [own, ends] = [during(stay.at, left), sessions.map((id) => expiries.get(id))];
    const isLost = ends.length > 0 && !isExcused && ends.every((end) => end !== undefined);
    if (isLost && ends.every(({ at }) => at < left)) return { ...stay, outcome: "outlived its session" };
    const timeout = facts.sessions.get(sessions[0]!)?.timeout ?? Infinity;
    const cutsOff = ({ fault }: Span): boolean =>
      hostsIn(fault).includes(stay.client) &&
      (fault.kind === "expire" || (fault.kind === "partition" && fault.lasts > timeout));
    if (!isExcused && own.some(cutsOff)) return { ...stay, outcome: "cut off" };
    return { ...stay, outcome: own.length > 0 ? "disturbed" : "undisturbed" };
  });
  return { faults: faultAccountsOf(facts), incidents: incidents.sort((a, b) => a.at - b.at), sections };
}

/** The incidents that neither a fault nor a client explains. A busy machine causes them. */
export function stallsOf({ incidents }: RealAccount): Incident[] {
  return incidents.filter(({ cause }) => cause === null);
}

export function describeIncident({ kind, at, host, cause }: Incident): string {
  const what = {
    election: `the ensemble lost its leader, ${host}`,
    dropout: `${host} stopped serving`,
    expiry: `a session of ${host} expired${cause === "client" ? ", because that client had stopped sending" : ""}`,
    silence: `an answer of ${host} was overdue`,
    lateness: "the proxy was held up",
  }[kind];
  return `at ${Math.round(at)} ms, ${what}`;
}

function spansOf({ strikes, servers, healthy }: Facts): Span[] {
  const heals = [...strikes.values()].filter(({ resolved }) => resolved[0]?.kind === "heal").map(({ at }) => at);
  const spans = [...strikes].flatMap(([position, { at: from, resolved, hadEffect }]) =>
    resolved.flatMap((fault): Span | [] => {
      if (fault.kind === "heal" || !hadEffect) return [];
      const isOpenEnded =
        fault.kind === "cut" ? fault.how === "half" : isSimulated(fault) && traitsOf(fault).isDeferred;
      const end = isOpenEnded ? Infinity : Math.min(from + lengthOf(fault), ...heals.filter((at) => at >= from));
      const isOfServers = hitsEnsemble(fault, servers);
      // A server's exit is reported a little after its signal, so a healthy period must outlast the fault clearly.
      const recovered = healthy.find(({ to }) => to > end + REPORTED_WITHIN)?.from ?? Infinity;
      return { position, fault, from, to: isOfServers ? Math.max(end, recovered) : end, isOfServers };
    }),
  );
  return spans.sort((a, b) => a.from - b.from);
}

/** It acts on a server, or on a link between two. */
export function hitsEnsemble(fault: ControlFault, servers: readonly string[]): boolean {
  const links = fault.kind === "partition" ? separatedPairs(fault) : [hostsIn(fault)];
  return links.some((hosts) => hosts.every((host) => servers.includes(host)));
}

/** A reset or a small latency leaves a client time enough to keep its session. */
function keepsAway(fault: ControlFault, client: string, silenceLimit: Millis): boolean {
  const isMild = fault.kind === "slow" ? fault.by < silenceLimit / 10 : fault.kind === "cut" && fault.how === "reset";
  return !isMild && hostsIn(fault).includes(client);
}

/** The client has sent something that should have put the expiry off, and in time for the leader to learn of it. */
function wasKeptAlive({ heard, timeout }: SessionFacts, expiredAt: Millis): boolean {
  return heard.some((at) => at > expiredAt - 0.8 * timeout && at < expiredAt - 0.3 * timeout);
}
