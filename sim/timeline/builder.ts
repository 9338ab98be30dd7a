/**
 * Turns a run's events into timeline lines. Faults, exits, restarts and new leaders are milestones (weight "turn"):
 * each gets a line and ends the current interval.
 */
import { formatZxid, OPERATOR } from "../base/names.ts";
import type { Micros } from "../base/time.ts";
import type { Exit } from "../world/host/types.ts";
import type { FaultEvent, RunEvent, TxnStep } from "./event-log.ts";
import { ERROR_EXITS, formatFaultEvent } from "./event-log.ts";
import type { Operations } from "./operations.ts";
import type { About, Line, Listing, TopicLine, Weight } from "./interval.ts";
import { Interval } from "./interval.ts";
import { TOGETHER } from "./span.ts";
import { byName, list, plural } from "../base/text.ts";
import type { RoleName, SyncMode } from "../../core/actor.ts";
import { DefaultMap } from "../base/default-map.ts";

interface Sync {
  readonly subject: RunEvent;
  readonly at: Micros;
  /** When it received the last txn up to `zxid`. */
  until: Micros;
  readonly how: SyncMode;
  readonly zxid: number;
  /** The last zxid that it reported, formatted. */
  readonly reported: string;
  /** The txns that it received. */
  readonly gained: number[];
}

interface Server {
  /** Logged and not yet known to be on the disk. */
  pending: number[];
  last: number;
  /** An election result that has not been printed yet. */
  elected: (RunEvent & { readonly leader: string }) | undefined;
  chosen: string;
  /** A synchronization that has not been printed yet. */
  sync: Sync | undefined;
  /** Its leader, which may be itself; empty if it has none. */
  leader: string;
}

/** A new epoch's leader, its last zxid (`tip`) and its initial followers. */
interface NewEpoch {
  readonly subject: RunEvent | undefined;
  readonly at: Micros;
  readonly leader: string;
  readonly epoch: number;
  readonly tip: number;
  readonly followers: string[];
  /** Clauses for the learners that needed a synchronization, or observe. */
  readonly more: string[];
}

const LEADER: About = { topic: "leader" };
const ELECTION: About = { topic: "election" };
const CHECK: About = { topic: "check" };
const VERBS: Partial<Record<RoleName, string>> = { following: "follow", observing: "observe" };

export class TimelineBuilder {
  /** The lines of injected faults, each with the kind of its fault. */
  readonly faultLines: Map<Line, string> = new Map();
  readonly #operations: Operations;
  readonly #listing: Listing;
  readonly #healAt: Micros;
  readonly #servers = new DefaultMap<string, Server>(newServer);
  readonly #sessions: Set<bigint> = new Set();
  readonly #lines: TopicLine[] = [];
  /** Hosts whose exit was already printed as a fault. */
  readonly #killed: Set<string> = new Set();
  readonly #configurations: Set<number> = new Set();
  /** By epoch. */
  readonly #leaders: Map<number, string> = new Map();
  readonly #listedMax: number;
  readonly #isStandalone: boolean;
  #interval: Interval;
  #newEpoch: NewEpoch | undefined;
  /** The event that is being handled. */
  #event: RunEvent | undefined;

  /** An interval with more than `listedMax` requests only counts them. */
  constructor(operations: Operations, listing: Listing, calmAt: Micros, listedMax: number, isStandalone: boolean) {
    this.#isStandalone = isStandalone;
    this.#listedMax = listedMax;
    this.#interval = new Interval(listedMax);
    this.#operations = operations;
    this.#listing = listing;
    this.#healAt = calmAt;
  }

  format(events: readonly RunEvent[]): TopicLine[] {
    for (const event of events) this.#on(event);
    this.#addUnfinished();
    this.#close();
    return this.#lines;
  }

  #on(event: RunEvent): void {
    const { at } = event;
    const interval = this.#interval;
    this.#event = event;
    switch (event.kind) {
      case "fault":
        return this.#onFault(event, this.#listing.weightOf(event));
      case "ended":
        return this.#onEnded(at, event.host, event.exit);
      case "left":
        return this.#onLeft(at, event.host, event.role, event.reason);
      case "closed":
        // A learner that has exited or elected another leader has its own line.
        if (event.learner !== undefined && this.#servers.of(event.learner).chosen !== event.host) return;
        return this.#add(at, `${event.host} ${event.text}`, "turn", aboutClosed(event.host, event.client));
      case "visited":
        return this.#add(at, `${event.host} ${event.text}`, this.#listing.weightOf(event), {
          topic: event.topic,
          clients: [event.host],
        });
      case "unsent":
      case "repair":
        return this.#add(at, `${event.host} ${event.text}`, "key");
      case "said":
        if (event.host === OPERATOR) return this.#milestone(at, `the operator ${event.text}`, "key");
        return this.#add(at, `${event.host}: ${event.text}`, this.#listing.weightOf(event));
      case "connected": {
        const { connection } = event;
        interval.connected(event, this.#sessions.has(connection.session));
        return void this.#sessions.add(connection.session);
      }
      case "asked":
        interval.part(at, this.#operations.ofCall(event.call)).asked = true;
        return;
      case "answered":
        interval.part(at, this.#operations.ofCall(event.call)).answered = true;
        return;
      case "told":
        return interval.watchFired(event);
      case "established":
        return this.#onEstablished(at, event.host, event.epoch, event.zxid);
      case "activated":
        return this.#onActivated(at, event.host, event.zxid);
      case "role":
        return event.epoch > 0 ? this.#onServing(at, event.host, event.role, event.epoch) : undefined;
      default:
        return this.#onStep(event, this.#servers.of(event.host));
    }
  }

  #onFault(event: FaultEvent, weight: Weight): void {
    const { at, fault } = event;
    if (fault.kind === "crash") this.#killed.add(fault.host);
    const isCheck = at >= this.#healAt && !ERROR_EXITS.has(event.scheduled);
    if (isCheck && fault.kind === "heal")
      return this.#milestone(at, "all faults healed; checking recovery", "turn", CHECK);
    const isKill = isCheck && fault.kind === "crash" && fault.down === Infinity;
    if (isKill) return this.#milestone(at, `${fault.host} is killed; its session must expire`, weight, CHECK);
    this.#milestone(at, formatFaultEvent(event), weight);
    const isInjected = at < this.#healAt && !ERROR_EXITS.has(event.scheduled);
    if (isInjected && weight !== "minor") this.faultLines.set(this.#lines.at(-1)!, fault.kind);
  }

  #onEnded(at: Micros, host: string, exit: Exit): void {
    if (this.#servers.has(host)) Object.assign(this.#servers.of(host), newServer());
    if (this.#killed.delete(host) || exit.kind === "crashed") return;
    if (exit.kind === "threw") return this.#milestone(at, `${host} fails: ${String(exit.error)}`);
    this.#milestone(at, exit.code === 0 ? `${host} stops` : `${host} exits: ${exit.reason}`);
  }

  /** No line is printed for a follower that leaves a leader that has already stopped leading. */
  #onLeft(at: Micros, host: string, role: RoleName, reason: string): void {
    const server = this.#servers.of(host);
    const { leader } = server;
    server.leader = "";
    if (leader === host) return this.#milestone(at, `${host} stops leading: ${reason}`, "turn", LEADER);
    if (leader === "") return this.#onFailedAttempt(at, host, role, reason);
    if (this.#servers.of(leader).leader !== leader) return;
    this.#add(at, `${host} stops following ${leader}: ${reason}`);
  }

  /** The server leaves a role in which it has not served. */
  #onFailedAttempt(at: Micros, host: string, role: RoleName, reason: string): void {
    if (role === "leading") return this.#add(at, `${host} fails to lead: ${reason}`);
    const verb = VERBS[role];
    const { chosen } = this.#servers.of(host);
    if (verb !== undefined) this.#add(at, `${host} fails to ${verb} ${chosen || "its leader"}: ${reason}`);
  }

  #onStep(event: RunEvent & { readonly host: string }, server: Server): void {
    const { at, host } = event;
    if (event.kind === "recovered") {
      server.last = event.zxid;
      if (event.zxid > 0) this.#milestone(at, `${host} restarts with last zxid ${formatZxid(event.zxid)}`);
    } else if (event.kind === "elected") {
      server.chosen = event.leader;
      server.elected = event;
    } else if (event.kind === "synced") {
      const { how, zxid, reported = formatZxid(server.last) } = event;
      server.sync = { subject: event, at, until: at, how, zxid, reported, gained: [] };
      if (how !== "diff") server.last = zxid;
    }
    if (event.kind !== "txn") return;
    const { step, zxid } = event;
    if (step === "logged") {
      server.pending.push(zxid);
      server.last = zxid;
      server.sync?.gained.push(zxid);
      if (server.sync !== undefined && zxid <= server.sync.zxid) server.sync.until = at;
    } else if (step === "durable") {
      for (const one of server.pending) if (one <= zxid) this.#onTxn(at, host, step, one);
      server.pending = server.pending.filter((one) => one > zxid);
    } else this.#onTxn(at, host, step, zxid);
  }

  #onTxn(at: Micros, host: string, name: TxnStep, zxid: number): void {
    const operation = this.#operations.ofZxid(zxid, { host, at });
    if (operation === undefined) return;
    const interval = this.#interval;
    // A standalone server reports neither proposals nor commits, and an expiry has no request that would show it.
    if (this.#isStandalone && operation.ends !== "") {
      const part = interval.part(at, operation);
      part.proposedBy = part.committedBy = host;
    } else if (name === "proposed") interval.part(at, operation).proposedBy = host;
    else if (name === "durable" || name === "acknowledged") interval.copied(operation, { at, host, step: name });
    // Followers only repeat the leader's commit.
    else if (name === "committed" && this.#servers.of(host).leader === host)
      interval.part(at, operation).committedBy = host;
  }

  #onActivated(at: Micros, host: string, version: number): void {
    const voters = this.#operations.ofZxid(version)?.voters;
    if (voters === undefined || this.#configurations.has(version)) return;
    this.#configurations.add(version);
    const quorum = `quorum ${Math.floor(voters.length / 2) + 1} of ${voters.length}`;
    this.#add(
      at,
      `${host} activates configuration ${formatZxid(version)}: voters {${voters.join(", ")}}, ${quorum}`,
      "key",
    );
  }

  #onEstablished(at: Micros, leader: string, epoch: number, tip: number): void {
    this.#servers.of(leader).leader = leader;
    this.#leaders.set(epoch, leader);
    for (const server of this.#servers.values()) if (server.elected?.leader === leader) server.elected = undefined;
    this.#close();
    this.#newEpoch = { subject: this.#event, at, leader, epoch, tip, followers: [], more: [] };
  }

  #onServing(at: Micros, host: string, role: RoleName, epoch: number): void {
    if (role === "leading" || role === "readonly") return;
    const server = this.#servers.of(host);
    const first = formatSynced(server.sync);
    // Apache's servers report no elections.
    server.leader = server.elected?.leader ?? this.#leaders.get(epoch) ?? server.chosen;
    server.elected = undefined;
    server.sync = undefined;
    const verb = role === "observing" ? "observes" : "follows";
    if (this.#newEpoch !== undefined && at - this.#newEpoch.at > TOGETHER) this.#addNewEpoch();
    const leader = server.leader || `the leader of epoch ${epoch}`;
    if (this.#newEpoch?.leader !== leader) return this.#add(at, `${host} ${verb} ${leader}${first}`);
    if (first === "" && verb === "follows") this.#newEpoch.followers.push(host);
    else this.#newEpoch.more.push(`${host} ${verb}${first}`);
  }

  #add(at: Micros, text: string, weight: Weight = "turn", about: About & { readonly until?: Micros } = {}): void {
    this.#interval.add(at, text, weight, { subject: this.#event, ...about });
  }
  #milestone(at: Micros, text: string, weight: Weight = "turn", about: About = {}): void {
    this.#addUnfinished();
    this.#close();
    this.#lines.push({ at, text, weight, subject: this.#event, ...about });
  }
  #close(): void {
    this.#addNewEpoch();
    this.#lines.push(...this.#interval.lines(this.#listing));
    this.#interval = new Interval(this.#listedMax);
  }

  #addNewEpoch(): void {
    if (this.#newEpoch === undefined) return;
    const { subject, at, leader, epoch, tip, followers, more } = this.#newEpoch;
    const having = tip > 0 ? ` with last zxid ${formatZxid(tip)}` : "";
    const clauses = [`${leader} leads epoch ${epoch}${having}`];
    if (followers.length > 0)
      clauses.push(`${list(followers.toSorted(byName))} follow${followers.length === 1 ? "s" : ""}`);
    this.#add(at, [...clauses, ...more].join("; "), "turn", { ...ELECTION, subject });
    this.#newEpoch = undefined;
  }

  /** Prints the elections and synchronizations that a milestone interrupts. */
  #addUnfinished(): void {
    const voters = new Map<string, string[]>();
    const subjects = new Map<string, RunEvent>();
    let when = 0;
    for (const [host, server] of this.#servers) {
      const { elected, sync } = server;
      if (elected !== undefined) {
        when = Math.max(when, elected.at);
        subjects.set(elected.leader, elected);
        voters.set(elected.leader, [...(voters.get(elected.leader) ?? []), host]);
      }
      if (sync !== undefined)
        this.#add(sync.at, `${host} ${formatSyncing(sync)}`, "turn", { until: sync.until, subject: sync.subject });
      server.elected = undefined;
      server.sync = undefined;
    }
    for (const [leader, hosts] of voters) {
      const text = `${list(hosts.toSorted(byName))} elect${hosts.length === 1 ? "s" : ""} ${leader}`;
      this.#add(when, text, "turn", { subject: subjects.get(leader) });
    }
  }
}

function aboutClosed(host: string, client: string | undefined): About {
  return client === undefined ? {} : { topic: host === client ? "timeout" : "dropped", clients: [client] };
}

function newServer(): Server {
  return { pending: [], last: 0, elected: undefined, chosen: "", sync: undefined, leader: "" };
}

function formatSyncing({ how, zxid, reported, gained }: Sync): string {
  if (how === "trunc") return `receives TRUNC to ${formatZxid(zxid)}`;
  if (how === "snap") return `receives SNAP at ${formatZxid(zxid)}`;
  // Later txns are proposals that the leader has not committed yet.
  const txns = gained.filter((one) => one <= zxid);
  const ends = new Set([...txns.slice(0, 1), ...txns.slice(-1)].map(formatZxid));
  const announced = formatZxid(zxid) === reported ? "an empty DIFF" : `a DIFF up to ${formatZxid(zxid)}`;
  return `reports last zxid ${reported} and receives ${ends.size > 0 ? `a DIFF with ${[...ends].join(" to ")}` : announced}`;
}

function formatSynced(sync: Sync | undefined): string {
  if (sync === undefined) return "";
  const { how, zxid } = sync;
  const gained = sync.gained.length;
  const txns = gained === 0 ? "" : plural(gained, "transaction");
  if (how === "diff") return gained === 0 ? "" : ` after a DIFF of ${txns}`;
  const and = gained === 0 ? "" : ` and ${txns}`;
  if (how === "trunc") return ` after TRUNC to ${formatZxid(zxid)}${and}`;
  return ` after SNAP at ${formatZxid(zxid)}${and}`;
}
