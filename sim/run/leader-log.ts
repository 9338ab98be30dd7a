import type { RoleName } from "../../core/actor.ts";
import type { Micros } from "../base/time.ts";
import type { Observer } from "../faults/fact-listener.ts";

/** From `at` on, this server leads. There is no leader before the first change. */
export interface LeaderChange {
  readonly at: Micros;
  readonly leader: string | undefined;
}

/** Records which server leads a quorum. A paused or isolated leader stops counting when its followers leave it. */
export class LeaderLog implements Observer {
  readonly changes: LeaderChange[] = [];
  readonly #serving = new Map<string, { readonly role: RoleName; readonly epoch: number }>();
  readonly #now: () => Micros;
  readonly #isQuorum: (servers: ReadonlySet<string>) => boolean;

  constructor(now: () => Micros, isQuorum: (servers: ReadonlySet<string>) => boolean) {
    this.#now = now;
    this.#isQuorum = isQuorum;
  }

  onRole(host: string, role: RoleName, epoch: number): void {
    if (epoch > 0 && role !== "readonly") this.#serving.set(host, { role, epoch });
    else this.#serving.delete(host);
    this.#update();
  }
  onExit(host: string): void {
    if (this.#serving.delete(host)) this.#update();
  }

  #update(): void {
    const serving = [...this.#serving];
    const inEpoch = (epoch: number): Set<string> =>
      new Set(serving.flatMap(([host, one]) => (one.epoch === epoch ? host : [])));
    const leader = serving.find(([, { role, epoch }]) => role === "leading" && this.#isQuorum(inEpoch(epoch)))?.[0];
    if (leader !== this.changes.at(-1)?.leader) this.changes.push({ at: this.#now(), leader });
  }
}
