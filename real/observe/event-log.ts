/** Collects the events of real servers for the checkers and the timeline, and tracks their current state. */
import { Roles } from "../../sim/ensemble/ensemble.ts";
import type { Exit } from "../../sim/world/host/types.ts";
import type { RealServer } from "../servers/controller.ts";
import type { Fact } from "../servers/messages.ts";
import { deliverFact, monotonicMicros } from "../servers/messages.ts";
import { OrderedEvents } from "./ordered-events.ts";
import type { WorldEvents } from "../world.ts";
import type { Observer } from "../../sim/faults/fact-listener.ts";
import { ROLE_CODES } from "../../sim/faults/fact-listener.ts";

export class ServerEvents implements WorldEvents {
  readonly ordered: OrderedEvents = new OrderedEvents();
  /** Only roles, exits, faults and the ends of sessions. It is small enough to go on after `ordered` is closed. */
  readonly outline: OrderedEvents = new OrderedEvents();
  readonly #names: readonly string[];
  readonly #failed: (what: string, server: string) => void;
  readonly #roles: Roles = new Roles();
  /** The last zxid that each server has applied. It is absent until the server has recovered. */
  readonly #last: Map<string, number> = new Map();
  /** The zxid of the snapshot that a server is receiving. It counts as applied once the server serves. */
  readonly #snapshotZxids: Map<string, number> = new Map();
  /** The zxid that closed each session. */
  readonly #closed: Map<bigint, number> = new Map();
  readonly #opened = new Set<bigint>();
  /** The newest txn that any server reported as committed. */
  committed = 0;
  factCount = 0;

  /** `failed` is called when a server exits unexpectedly. */
  constructor(names: readonly string[], failed: (what: string, server: string) => void) {
    this.#names = names;
    this.#failed = failed;
  }

  fact({ name: host }: RealServer, fact: Fact): void {
    this.factCount++;
    this.ordered.add(fact.at, (observer) => deliverFact(observer, host, fact));
    if (fact.name === "role" || fact.name === "sessionClosed")
      this.outline.add(fact.at, (observer) => deliverFact(observer, host, fact));
    for (const observer of [this.#roles, this.#state]) deliverFact(observer, host, fact);
  }
  readonly #state: Observer = {
    onApplied: (host, zxid) => void this.#last.set(host, zxid),
    onRecovered: (host, zxid) => void this.#last.set(host, zxid),
    onSynced: (host, how, zxid) => void (how === "snap" && this.#snapshotZxids.set(host, zxid)),
    onRole: (host, _role, epoch) => {
      if (epoch > 0) this.#last.set(host, Math.max(this.#lastOf(host), this.#snapshotZxids.get(host) ?? 0));
      this.#snapshotZxids.delete(host);
    },
    onCommitted: (_host, zxid) => void (this.committed = Math.max(this.committed, zxid)),
    onSessionOpened: (_host, session) => void this.#opened.add(session),
    onSessionClosed: (host, session) => void this.#closed.set(session, this.#lastOf(host)),
  };
  reported({ name }: RealServer, { at, call: [method, ...args] }: Parameters<WorldEvents["reported"]>[1]): void {
    this.ordered.add(at, (observer) => observer[method]?.(name, ...(args as [never, never])));
  }
  struck(fault: Parameters<WorldEvents["struck"]>[0]): void {
    for (const events of [this.ordered, this.outline])
      events.add(monotonicMicros(), (observer) => observer.onFault?.(fault, fault));
  }
  ended(...[{ name }, { code, signal, stderr }, unexpected]: Parameters<WorldEvents["ended"]>): void {
    const exit: Exit = code === null ? { kind: "crashed" } : { kind: "halted", code, reason: stderr };
    for (const events of [this.ordered, this.outline])
      events.add(monotonicMicros(), (observer) => observer.onExit?.(name, false, exit));
    this.#roles.onExit(name);
    if (unexpected) this.#failed(`${name} ended (${signal ?? `exit code ${code}`}): ${stderr}`, name);
  }

  hasRecovered(server: string): boolean {
    return this.#last.has(server);
  }
  get leader(): string | undefined {
    const leading = this.#names.filter((name) => this.#roles.of(name).code === ROLE_CODES.leading);
    return leading.toSorted((a, b) => this.#roles.of(b).epoch - this.#roles.of(a).epoch)[0];
  }
  /** There is a leader, and every server serves in its epoch. */
  get allFollowLeader(): boolean {
    const roles = this.#names.map((name) => this.#roles.of(name));
    const leader = roles.find(({ code }) => code === ROLE_CODES.leading);
    return leader !== undefined && roles.every(({ epoch }) => epoch === leader.epoch);
  }
  /** The newest zxid that some server has applied. */
  get tip(): number {
    return Math.max(...this.#names.map((name) => this.#lastOf(name)));
  }
  allHave(zxid: number): boolean {
    return this.#names.every((name) => this.#lastOf(name) >= zxid);
  }
  isClosed(session: bigint): boolean {
    return this.#closed.has(session);
  }
  /** `looking` until it serves. */
  roleOf(server: string): { readonly role: string; readonly epoch: number } {
    const { code, epoch } = this.#roles.of(server);
    return { role: Object.entries(ROLE_CODES).find(([, known]) => known === code)![0], epoch };
  }
  /** Whether a txn has opened the session. A local session has none. */
  isGlobal(session: bigint): boolean {
    return this.#opened.has(session);
  }
  allClosed(session: bigint): boolean {
    return this.allHave(this.#closed.get(session) ?? Infinity);
  }

  #lastOf(server: string): number {
    return this.#last.get(server) ?? 0;
  }
}
