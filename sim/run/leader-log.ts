import type { Millis, RoleName } from "../../core/actor.ts";
import type { Micros } from "../base/time.ts";
import { MICROS_PER_MILLI } from "../base/time.ts";
import type { Observer } from "../faults/fact-listener.ts";
import type { Fault } from "../faults/table.ts";

/** From `at` on, this server leads. There is no leader before the first change. */
export interface LeaderChange {
  readonly at: Micros;
  readonly leader: string | undefined;
}

/**
 * Records which server leads a quorum. An isolated leader stops counting when its followers leave it. A paused server
 * stops counting after `pauseLimit`, because its peers may be paused too, and then none of them reports a change.
 */
export class LeaderLog implements Observer {
  readonly #changes: LeaderChange[] = [];
  /** The part of each server's latest pause that exceeds the limit. */
  readonly #stalls = new Map<string, { readonly from: Micros; readonly to: Micros }>();
  readonly #pauseLimit: Millis;
  #updatedAt: Micros = 0;
  readonly #serving = new Map<string, { readonly role: RoleName; readonly epoch: number }>();
  readonly #now: () => Micros;
  readonly #isQuorum: (servers: ReadonlySet<string>) => boolean;

  constructor(now: () => Micros, isQuorum: (servers: ReadonlySet<string>) => boolean, pauseLimit: Millis) {
    this.#pauseLimit = pauseLimit;
    this.#now = now;
    this.#isQuorum = isQuorum;
  }

  get changes(): readonly LeaderChange[] {
    this.#catchUp();
    return this.#changes;
  }

  onFault(fault: Fault): void {
    this.#catchUp();
    const now = this.#now();
    if (fault.kind === "heal" && this.#stalls.size > 0) {
      this.#stalls.clear();
      this.#update();
    }
    if (fault.kind !== "pause" || !this.#serving.has(fault.host)) return;
    if ((this.#stalls.get(fault.host)?.to ?? 0) > now) return;
    const after = (time: Millis): Micros => now + time * MICROS_PER_MILLI;
    this.#stalls.set(fault.host, { from: after(this.#pauseLimit), to: after(fault.lasts) });
  }
  onRole(host: string, role: RoleName, epoch: number): void {
    this.#catchUp();
    if (epoch > 0 && role !== "readonly") this.#serving.set(host, { role, epoch });
    else this.#serving.delete(host);
    this.#update();
  }
  onExit(host: string): void {
    this.#catchUp();
    this.#stalls.delete(host);
    if (this.#serving.delete(host)) this.#update();
  }

  /** No event marks the beginning or the end of a stall. */
  #catchUp(): void {
    const instants = [...this.#stalls.values()].flatMap(({ from, to }) => [from, to]).sort((a, b) => a - b);
    for (const at of instants) if (at > this.#updatedAt && at <= this.#now()) this.#update(at);
  }

  #update(at: Micros = this.#now()): void {
    this.#updatedAt = at;
    const serving = [...this.#serving].filter(([host]) => {
      const stall = this.#stalls.get(host);
      return stall === undefined || at < stall.from || at >= stall.to;
    });
    const inEpoch = (epoch: number): Set<string> =>
      new Set(serving.flatMap(([host, one]) => (one.epoch === epoch ? host : [])));
    const leader = serving.find(([, { role, epoch }]) => role === "leading" && this.#isQuorum(inEpoch(epoch)))?.[0];
    if (leader !== this.#changes.at(-1)?.leader) this.#changes.push({ at, leader });
  }
}
