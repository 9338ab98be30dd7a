/**
 * Collects the events of real servers for the checkers and the timeline, and tracks their current state. Facts are the
 * protocol events that servers report; `a` and `b` are their arguments. `struck` receives each injected fault.
 */
import { Roles } from "../../sim/ensemble/ensemble.ts";
import { ROLE_CODES, SYNC_CODES } from "../../sim/world/host/facts.ts";
import type { Exit } from "../../sim/world/host/types.ts";
import type { RealServer } from "../servers/controller.ts";
import type { Fact } from "../servers/messages.ts";
import { monotonicMicros } from "../servers/messages.ts";
import { OrderedEvents } from "./ordered-events.ts";
import type { WorldEvents } from "../world.ts";

export class ServerEvents implements WorldEvents {
  readonly ordered: OrderedEvents = new OrderedEvents();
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

  fact({ name: host }: RealServer, { at, name, a, b }: Fact): void {
    this.factCount++;
    this.ordered.add(at, (listener) => listener.fact(host, name, a, b));
    this.#roles.fact(host, name, a, b);
    switch (name) {
      case "applied":
      case "recovered":
        return void this.#last.set(host, Number(a));
      case "synced":
        return void (a === SYNC_CODES.snap && this.#snapshotZxids.set(host, b));
      case "role":
        if (b > 0) this.#last.set(host, Math.max(this.#lastOf(host), this.#snapshotZxids.get(host) ?? 0));
        return void this.#snapshotZxids.delete(host);
      case "committed":
        this.committed = Math.max(this.committed, Number(a));
        return;
      case "sessionOpened":
        return void this.#opened.add(a as bigint);
      case "sessionClosed":
        return void this.#closed.set(a as bigint, this.#lastOf(host));
      default:
    }
  }
  logged({ name }: RealServer, { at, line: [level, message, fields] }: Parameters<WorldEvents["logged"]>[1]): void {
    this.ordered.add(at, (listener) => listener.log?.(name, level, message, fields));
  }
  struck(fault: Parameters<WorldEvents["struck"]>[0]): void {
    this.ordered.add(monotonicMicros(), (listener) => listener.struck?.(fault));
  }
  ended(...[{ name }, { code, signal, stderr }, unexpected]: Parameters<WorldEvents["ended"]>): void {
    const exit: Exit = code === null ? { kind: "crashed" } : { kind: "halted", code, reason: stderr };
    this.ordered.add(monotonicMicros(), (listener) => listener.ended?.(name, false, exit));
    this.#roles.ended(name);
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
