/** Records which members have served in each epoch, to tell whether a fault has ended their quorum. */
import type { RoleName } from "../../../core/actor.ts";
import type { Observer } from "../../faults/fact-listener.ts";
import type { Simulator } from "../../faults/simulator.ts";
import type { Micros } from "../../base/time.ts";

interface Quorum {
  readonly epoch: number;
  readonly since: Micros;
  readonly members: Set<string>;
  /** When a member last stopped serving. */
  until: Micros;
}

export class ServingQuorums implements Observer {
  readonly #world: Simulator;
  /** In the order of their establishment. */
  readonly #quorums: Quorum[] = [];
  readonly #serving = new Map<string, Quorum>();

  constructor(world: Simulator) {
    this.#world = world;
    world.hear(this);
  }

  /** Whether a fault had an effect on the last quorum of an epoch below `epoch`, while that quorum served. */
  wasStruckBelow(epoch: number): boolean {
    const quorum = this.#quorums.findLast((one) => one.epoch < epoch);
    if (quorum === undefined) return false;
    const isWithin = (hostOrLink: string): boolean => hostOrLink.split(">").every((host) => quorum.members.has(host));
    return this.#world.faultLog.strikes.some(
      ({ at, until, effect }) => at <= quorum.until && until >= quorum.since && effect?.().some(isWithin) === true,
    );
  }

  onEstablished(host: string, epoch: number): void {
    this.#quorums.push({ epoch, since: this.#world.now, members: new Set([host]), until: Infinity });
  }

  onRole(host: string, _role: RoleName, epoch: number): void {
    this.onExit(host);
    const quorum = this.#quorums.findLast((one) => one.epoch === epoch);
    if (quorum === undefined) return;
    quorum.members.add(host);
    this.#serving.set(host, quorum);
  }

  onExit(host: string): void {
    const quorum = this.#serving.get(host);
    if (quorum !== undefined) quorum.until = this.#world.now;
    this.#serving.delete(host);
  }
}
