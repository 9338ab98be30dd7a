/**
 * A member that does not serve says why (L10). Whether it serves, and how many of its roles have failed, is taken from
 * its facts. Its status is read after recovery, after each change of role, and at intervals. This changes no run.
 */
import { METRICS } from "../../core/server/monitoring/metrics.ts";
import type { ServerStatus } from "../../core/server/monitoring/monitor.ts";
import type { ReportViolation } from "../base/finding.ts";
import { finding } from "../base/finding.ts";
import type { Simulator } from "../faults/simulator.ts";
import type { SimHost } from "../world/host/host.ts";

const EVENTS_PER_CHECK = 64;
/** When a member begins this many roles without serving, all but the last have failed. */
const ROLES_MAX = 3;
const GAUGE = METRICS.find(({ name }) => name === "waiting")!;

export class Reasons {
  premises = 0;
  readonly #report: ReportViolation;
  readonly #statusOf: (host: string) => ServerStatus | undefined;
  /** The members that do not serve: the roles that each has begun, and its events since the last change of role. */
  readonly #outages = new Map<string, { readonly roles: number; events: number }>();

  constructor(world: Simulator, report: ReportViolation, statusOf: (host: string) => ServerStatus | undefined) {
    this.#report = report;
    this.#statusOf = statusOf;
    world.hear({
      onExit: (host) => void this.#outages.delete(host),
      onRecovered: (host) => {
        const outage = this.#outages.get(host);
        if (outage !== undefined) outage.events = 0;
      },
      // The roles may have failed because of the removed files.
      onMark: (host, mark) => {
        if (mark === "filesRewritten" && this.#outages.has(host)) this.#outages.set(host, { roles: 0, events: 0 });
      },
      onRole: (host, role, epoch) => {
        const hasRole = role !== "looking" && role !== "readonly";
        if (hasRole && epoch > 0) this.#outages.delete(host);
        else this.#outages.set(host, { roles: (this.#outages.get(host)?.roles ?? 0) + Number(hasRole), events: 0 });
      },
    });
  }

  afterEvent({ name: host, running }: SimHost): void {
    const outage = this.#outages.get(host);
    if (outage === undefined || !running || outage.events++ % EVENTS_PER_CHECK !== 0) return;
    const status = this.#statusOf(host);
    if (status === undefined) return;
    this.premises++;
    const problem = problemOf(status, outage.roles);
    if (problem !== undefined) this.#report("L10", finding`${{ server: host }} does not serve, and ${problem}`);
  }
}

function problemOf(status: ServerStatus, roles: number): string | undefined {
  const { waiting } = status;
  if (!waiting?.reason) return "states no reason";
  if (GAUGE.read(status, 0) !== 1) return "its metric does not say that it waits";
  const isOtherWork = waiting.name === "stopping" || waiting.name === "rewritingFiles";
  const hidesFailures = roles >= ROLES_MAX && waiting.kind === "progress" && !isOtherWork;
  return hidesFailures ? `reports progress although ${roles - 1} roles in a row have failed` : undefined;
}
