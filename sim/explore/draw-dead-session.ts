/**
 * Generates a random scenario in which a session expires while its server still has data to send to the client. The
 * client must learn of the expiry in time.
 */
import type { Millis } from "../../core/actor.ts";
import { Prng } from "../../core/base/prng.ts";
import { drawFrom, pick } from "../base/random.ts";
import type { Fault } from "../faults/table.ts";
import type { Range } from "../base/random.ts";
import { FAST_ENSEMBLE } from "../ensemble/ensemble.ts";
import { tickOf } from "../scenario/bounds.ts";
import type { ClientPlan, Scenario } from "../scenario/scenario.ts";
import { scenario, serversOf } from "../scenario/scenario.ts";
import type { Step } from "../workload/steps.ts";
import { withLibraryClients } from "./draw-library-clients.ts";
import { withPhases } from "./draw-phases.ts";
import type { DrawOptions } from "./draw-scenario.ts";
import { drawDisk, drawNetwork } from "./draw-scenario.ts";
import { drawSettings } from "./draw-settings.ts";
import { faultAt } from "../faults/records.ts";

const FAULT_AT: Millis = 600;
/** A member without a leader becomes read-only after this time. */
const READ_ONLY_AFTER: Millis = 2000;
const WRITES = 30;
const STANDALONE_ONE_IN = 8;

interface Hosts {
  readonly client: string;
  readonly server: string;
  readonly others: readonly string[];
  readonly lasts: Millis;
}

interface Cause {
  readonly faults: (hosts: Hosts) => readonly Fault[];
  /** The client's server. Absent: any. */
  readonly at?: "leader" | "learner";
  /** What another client's writes queue up: watch events for the client, or proposals for its server. */
  readonly backlog?: "events" | "proposals";
  readonly readOnly?: true;
  readonly syncLimit?: Range;
}

const LOST_PINGS: Cause = {
  faults: ({ client, server, lasts }) => [{ kind: "block", from: client, to: server, lasts }],
  backlog: "events",
};

export const CAUSES: readonly Cause[] = [
  { faults: (hosts) => isolate(hosts, "reset"), backlog: "events" },
  { faults: (hosts) => isolate(hosts, "reset"), readOnly: true },
  LOST_PINGS,
  { faults: (hosts) => isolate(hosts, "half"), at: "learner", syncLimit: [14, 20] },
  { faults: (hosts) => isolate(hosts, "half"), at: "leader", syncLimit: [14, 20] },
  {
    faults: ({ server, lasts }) => [{ kind: "slowReader", host: server, bytesPerMilli: 2, lasts }],
    at: "learner",
    backlog: "proposals",
    syncLimit: [2, 3],
  },
];

/** Partitions the client's server. The others see a reset at once. With `half`, the server itself sees none. */
function isolate({ server, others, lasts }: Hosts, how: "reset" | "half"): Fault[] {
  const cuts = others.map((from): Fault => ({ kind: "cut", from, to: server, how }));
  return [{ kind: "partition", groups: [[server], others], oneWay: false, lasts }, ...cuts];
}

/** `nth` selects the cause, so that a short campaign has them all. Undefined if the options rule the scenario out. */
export function drawDeadSession(seed: number, nth: number, options: DrawOptions): Scenario | undefined {
  const prng = new Prng(seed).fork("dead session");
  const cause = CAUSES[nth % CAUSES.length]!;
  const voters = options.servers ?? pick(prng, [3, 3, 3, 5]);
  if (voters < 3) return undefined;
  const observers = prng.chance(1, 4) ? 1 : 0;
  const settings = drawSettings(prng.fork("settings"), {
    run: "random",
    voters,
    config: {
      tickTime: FAST_ENSEMBLE.tickTime,
      ...(cause.readOnly && { readOnlyModeEnabled: true }),
      ...options.config,
    },
    // The clients' first steps need a leader.
    ensemble: {
      finalizeWait: 20,
      ...(cause.syncLimit && { syncLimit: drawFrom(prng, cause.syncLimit) }),
      ...options.ensemble,
    },
  });
  const base = scenario({
    name: `seed-${seed}`,
    about: "A session expires while its client could still hear from its server.",
    seed,
    voters,
    observers,
    ...settings,
    // A short connect timeout gets the client past the unreachable servers, and back to its own.
    network: { ...drawNetwork(prng.fork("network")), connectTimeout: [20_000, 80_000] },
    disk: drawDisk(prng.fork("disk")),
    calmAt: 0,
  });
  // The voter with the highest id leads first.
  const servers = serversOf(base);
  const leader = servers[voters - 1]!;
  const candidates = servers.filter((name) => cause.at === undefined || (name === leader) === (cause.at === "leader"));
  const drawn = withCause(base, cause, pick(prng, candidates), prng, options);
  return drawn && withPhases(prng.chance(1, 3) ? withLibraryClients(drawn, prng) : drawn, prng, "few");
}

/** Adds a client whose session expires to one in eight scenarios of a standalone server. */
export function withDeadSession(base: Scenario, options: DrawOptions): Scenario {
  const prng = new Prng(base.seed).fork("dead session");
  if (!prng.chance(1, STANDALONE_ONE_IN)) return base;
  return withCause(base, LOST_PINGS, serversOf(base)[0]!, prng, options) ?? base;
}

function withCause(
  base: Scenario,
  cause: Cause,
  server: string,
  prng: Prng,
  { only }: DrawOptions,
): Scenario | undefined {
  const { backlog, readOnly } = cause;
  const tick = tickOf(base.config);
  const others = serversOf(base).filter((name) => name !== server);
  const client = `client${base.clients.length + 1}`;
  const lasts = readOnly ? READ_ONLY_AFTER + 30 * tick : 36 * tick;
  const faults = cause.faults({ client, server, others, lasts }).map((fault) => faultAt(FAULT_AT, fault));
  // A client that found another server would keep its session.
  if (readOnly) {
    faults.push(faultAt(FAULT_AT, { kind: "partition", groups: [[client], others], lasts }));
  }
  if (backlog === "events") {
    faults.push(faultAt(FAULT_AT - 100, { kind: "slowReader", host: client, bytesPerMilli: 1, lasts }));
  }
  if (faults.some(({ fault }) => only?.includes(fault.kind) === false)) return undefined;

  // The slow client needs about thirty ticks to read the events. Proposals come three times as fast as they are read.
  const path = backlog === "events" ? `/${"e".repeat(Math.ceil(0.7 * tick))}` : "/busy";
  const write = (i: number): Step =>
    backlog === "events"
      ? { at: FAULT_AT - 95, op: "setData", path }
      : { at: FAULT_AT + Math.floor((i * tick) / 2), op: "setData", path, data: 2 * tick };
  const writer: ClientPlan = {
    sessionTimeout: 20 * tick,
    pipeline: 8,
    steps: [
      { at: 200, op: "create", path },
      { at: 300, op: "reconnect", to: others.length > 0 ? pick(prng, others) : server },
      ...Array.from({ length: WRITES }, (_, i) => write(i)),
    ],
  };
  const holder: ClientPlan = {
    sessionTimeout: readOnly ? 20 * tick : 3 * tick + prng.below(2 * tick),
    pipeline: 1,
    steps: [
      { at: 200, op: "create", path: "/held", mode: "ephemeral" },
      { at: 300, op: "reconnect", to: server },
      { at: 400, op: "addWatch", path: backlog === "events" ? path : "/held" },
    ],
    ...(readOnly && { readOnly }),
  };
  return {
    ...base,
    clients: [...base.clients, holder, writer],
    faults: [...base.faults, ...faults],
    calmAt: Math.max(base.calmAt, FAULT_AT + lasts),
  };
}
