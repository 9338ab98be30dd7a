/**
 * What a leader must have done by the time it pings. Guards only say what a server may do, so they miss a step that is
 * left out. Time is counted in pings, which makes the rules hold under pauses and any clock.
 */
import { DefaultMap } from "../../base/default-map.ts";
import type { Micros } from "../../base/time.ts";
import { configIn, isQuorum } from "../../spec/histories.ts";
import type { Link, Term } from "../../spec/state.ts";
import type { TappedEnd } from "../../wire/tap.ts";
import type { ZabSteps } from "./zab-steps.ts";
import { mentionAll } from "./zab-steps.ts";
import { finding } from "../../base/finding.ts";

/** A leader pings twice a tick, and counts its followers once a tick. */
const PINGS_MAX = 2;

export interface Connection {
  readonly link: Link;
  /** The leader's end. */
  readonly end: TappedEnd;
  /** The learner's ACKs of uncommitted txns, each with the bytes that it had sent by then. */
  acks: (readonly [zxid: number, sent: number])[];
}

/** A term's last ping, and for how many in a row each obligation was unmet. */
interface Ping {
  at: Micros;
  committed: number;
  withoutQuorum: number;
  withoutCommit: number;
}

export class Obligations {
  readonly #steps: ZabSteps;
  readonly #connections = new DefaultMap<string, Set<Connection>>(() => new Set());
  readonly #pings = new DefaultMap<Term, Ping>(() => ({ at: -1, committed: 0, withoutQuorum: 0, withoutCommit: 0 }));

  constructor(steps: ZabSteps) {
    this.#steps = steps;
  }

  connect(leader: string, link: Link, end: TappedEnd): Connection {
    const connection = { link, end, acks: [] };
    this.#connections.of(leader).add(connection);
    return connection;
  }

  onPing(term: Term): void {
    const [steps, last, { leader, committed }] = [this.#steps, this.#pings.of(term), term];
    if (term.phase !== "broadcast" || last.at === steps.setup.now()) return;
    const next = Math.max(committed + 1, term.first);
    const connected = new Set([leader]);
    // A leader that lacks files must not count itself.
    const countsItself =
      (steps.notifiedDurable.get(leader) ?? 0) >= next && !steps.setup.disks.removals.suspended.has(leader);
    const acknowledged = new Set(countsItself ? [leader] : []);
    for (const one of this.#connections.of(leader)) {
      if (!one.end.open) this.#connections.of(leader).delete(one);
      else connected.add(one.link.learner.name);
      one.acks = one.acks.filter(([zxid]) => zxid > committed);
      const isRead = one.acks.some(([zxid, sent]) => zxid === next && sent <= one.end.received!);
      if (one.end.open && isRead) acknowledged.add(one.link.learner.name);
    }
    const isQuorumFor = (zxid: number, servers: ReadonlySet<string>): boolean =>
      isQuorum(steps.state, configIn(steps.state, zxid, term.config), servers);
    const isDue = term.history > committed && committed === last.committed && isQuorumFor(next, acknowledged);
    last.withoutCommit = isDue ? last.withoutCommit + 1 : 0;
    last.withoutQuorum = isQuorumFor(term.history, connected) ? 0 : last.withoutQuorum + 1;
    [last.at, last.committed] = [steps.setup.now(), committed];
    if (last.withoutCommit > 1)
      steps.wrongField(
        leader,
        finding`pings without a commit of ${{ zxid: next }}, which ${mentionAll([...acknowledged])} acknowledged`,
        "a leader commits once it has a quorum's ACKs",
      );
    if (last.withoutQuorum > PINGS_MAX)
      steps.wrongField(
        leader,
        finding`pings with connections only among ${mentionAll([...connected])}`,
        "a leader steps down within a tick of losing a quorum",
      );
  }
}
