/** Records when each server was serving, and when a fault may have affected each host and link (overestimated). */
import type { Millis, RoleName } from "../../core/actor.ts";
import type { Micros } from "../base/time.ts";
import { MICROS_PER_MILLI } from "../base/time.ts";
import type { Fault } from "../faults/table.ts";
import { traitsOf } from "../faults/table.ts";
import type { Observer } from "../faults/fact-listener.ts";

interface Period {
  readonly from: Micros;
  to: Micros;
}
interface Affected extends Period {
  /** Whether the fault affects a link. Pass `(host, host)` for a host. */
  readonly affects: (one: string, other: string) => boolean;
}
interface Serving extends Period {
  readonly host: string;
  readonly epoch: number;
  /** It leads or follows. */
  readonly votes: boolean;
}

export class Health implements Observer {
  readonly #now: () => Micros;
  readonly #aftermath: Micros;
  readonly #slowUntil: (host: string) => Micros;
  readonly #affected: Affected[] = [];
  readonly #serving: Serving[] = [];

  /** `aftermath`: how long the effects of a fault may last after its end. */
  constructor(now: () => Micros, aftermath: Millis, slowUntil: (host: string) => Micros = () => 0) {
    this.#slowUntil = slowUntil;
    this.#now = now;
    this.#aftermath = aftermath * MICROS_PER_MILLI;
  }

  /** Whether `host` served in `epoch` for the whole period, with no fault on it, on `leader`, or between them. */
  isHealthy(host: string, leader: string, epoch: number, period: Period, mustVote: boolean): boolean {
    const covers = (one: Serving): boolean =>
      one.host === host && one.epoch === epoch && one.from <= period.from && period.to <= one.to;
    const interferes = ({ from, to, affects }: Affected): boolean =>
      from <= period.to &&
      period.from <= to + this.#aftermath &&
      (affects(host, host) || affects(leader, leader) || affects(host, leader));
    return (
      period.to <= this.#now() &&
      this.#serving.some((one) => covers(one) && (one.votes || !mustVote)) &&
      !this.#affected.some(interferes)
    );
  }

  /** Whether all of `servers` served for the whole period, with no fault on any host or link. */
  isUndisturbed(servers: readonly string[], { from, to }: Period): boolean {
    return (
      servers.every((host) => this.#serving.some((one) => one.host === host && one.from <= from && to <= one.to)) &&
      !this.#affected.some((one) => one.from <= to && from <= one.to + this.#aftermath)
    );
  }

  /** When the effects of the faults on `host` itself had ended at the latest. */
  affectedUntil(host: string): Micros {
    const own = this.#affected.filter(({ affects }) => affects(host, host));
    return own.reduce((last, { to }) => Math.max(last, to + this.#aftermath), 0);
  }

  onRole(host: string, role: RoleName, epoch: number): void {
    this.onExit(host);
    if (epoch === 0 || role === "readonly") return;
    this.#serving.push({ host, epoch, votes: role !== "observing", from: this.#now(), to: Infinity });
  }

  /** A long queue of delayed disk operations can outlast the aftermath of its fault. */
  onDiskOp(host: string): void {
    const [from, to] = [this.#now(), this.#slowUntil(host) - this.#aftermath];
    if (to + this.#aftermath > from)
      this.#affected.push({ from, to, affects: (one, other) => one === host && other === host });
  }

  onExit(host: string): void {
    const last = this.#serving.findLast((one) => one.host === host);
    if (last !== undefined) last.to = Math.min(last.to, this.#now());
  }

  onFault(fault: Fault): void {
    const from = this.#now();
    if (fault.kind === "heal") for (const one of this.#affected) one.to = Math.min(one.to, from);
    // A stray server excuses nothing.
    else if (fault.kind !== "stray")
      this.#affected.push({ from, to: from + lastsOf(fault) * MICROS_PER_MILLI, affects: affectedBy(fault) });
  }
}

/** A crash or a reset shows as the end of a role. A fault that waits for a disk operation has no end that is known. */
function lastsOf(fault: Fault): Millis {
  if ("lasts" in fault) return fault.lasts;
  return traitsOf(fault).isDeferred ? Infinity : 0;
}

function affectedBy(fault: Fault): Affected["affects"] {
  if (fault.kind === "partition") {
    const groupOf = (host: string): number => fault.groups.findIndex((group) => group.includes(host));
    return (one, other) => groupOf(one) !== groupOf(other);
  }
  if ("from" in fault)
    return (one, other) => (one === fault.from && other === fault.to) || (one === fault.to && other === fault.from);
  // A server with a duplicate myid (`twin`) takes the connections of the server whose id it has.
  return (one, other) => fault.kind === "twin" || ("host" in fault && one === fault.host && other === one);
}
