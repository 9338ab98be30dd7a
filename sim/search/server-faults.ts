/** The faults that the search injects at a point. Zab must tolerate each of them. */
import type { Millis } from "../../core/actor.ts";
import type { Prng } from "../../core/base/prng.ts";
import type { Survival } from "../world/disk/file-image.ts";
import { pick } from "../base/random.ts";
import type { Fault, ScheduledFault } from "../faults/table.ts";
import { FAST_ENSEMBLE } from "../ensemble/ensemble.ts";
import type { Scenario } from "../scenario/scenario.ts";
import { serversOf } from "../scenario/scenario.ts";
import type { FaultNames, ServerPoint } from "./server-points.ts";

/** A point, with the random source and the hosts from which a fault is drawn. */
interface Site extends ServerPoint {
  readonly prng: Prng;
  /** The servers other than {@link ServerPoint.server}. */
  readonly others: readonly string[];
  /** Either shorter than any timeout, or long enough for the other servers to go on without this one. */
  readonly lasts: Millis;
}

interface PlacedFault {
  /** The kind of its records, and a second kind if it has one, for `--only`. */
  readonly kind: Fault["kind"];
  readonly also?: Fault["kind"];
  readonly needs?: "peers" | "disk";
  /** How much likelier than others it is; 1 if absent. */
  readonly weight?: number;
  readonly draw: (site: Site) => Fault[];
}

const SURVIVALS: readonly Survival[] = ["nothing", "nothing", "nothing", "everything", "prefix", "sectors", "mixed"];

const DISK_ERROR = "disk error";

const SERVER_FAULTS: Readonly<Record<string, PlacedFault>> = {
  crash: { kind: "crash", weight: 2, draw: (site) => [crash(maybePermanent(site), site.server)] },
  "power loss": { kind: "crash", weight: 2, draw: (site) => [powerLoss(site, site.server)] },
  "power loss of all servers": {
    kind: "crash",
    needs: "peers",
    // They return in any order, so any quorum may decide what was committed.
    draw: (site) =>
      [site.server, ...site.others].map((host) => powerLoss({ ...site, lasts: 1 + site.prng.below(site.lasts) }, host)),
  },
  "crash of a peer": {
    kind: "crash",
    needs: "peers",
    draw: (site) => [(site.prng.chance(1, 2) ? crash : powerLoss)(maybePermanent(site), otherServer(site))],
  },
  "graceful stop": { kind: "stop", draw: ({ server }) => [{ kind: "stop", host: server }] },
  pause: { kind: "pause", draw: ({ server, lasts }) => [{ kind: "pause", host: server, lasts }] },
  partition: {
    kind: "partition",
    needs: "peers",
    draw: ({ server, others, prng, lasts }) => {
      const groups = prng.chance(1, 2) ? [[server], others] : [others, [server]];
      return [{ kind: "partition", groups, oneWay: prng.chance(1, 3), lasts }];
    },
  },
  "connection reset": {
    kind: "cut",
    weight: 2,
    needs: "peers",
    draw: (site) => {
      const peers = site.prng.chance(1, 3) ? site.others : [site.peer ?? otherServer(site)];
      return peers.map((to) => ({ kind: "cut", from: site.server, to, how: "reset" }));
    },
  },
  "slow link": {
    kind: "slow",
    needs: "peers",
    draw: (site) => {
      const { server, prng, lasts } = site;
      const [from, to] = prng.chance(1, 2) ? [server, otherServer(site)] : [otherServer(site), server];
      return [{ kind: "slow", from, to, by: 1 + prng.below(lasts), lasts }];
    },
  },
  "slow disk": {
    kind: "slowDisk",
    draw: ({ server, others, prng, lasts }) =>
      (prng.chance(1, 2) ? [server] : [server, ...others]).map((host) => ({
        kind: "slowDisk",
        host,
        by: 1 + prng.below(pick(prng, [8, 40, 200])),
        lasts,
      })),
  },
  "late close or dial": { kind: "late", draw: (site) => [late(site)] },
  "connection reset with late events": {
    kind: "late",
    also: "cut",
    weight: 2,
    draw: (site) => [late(site), { kind: "cut", ...linkOf(site), how: "reset" }],
  },
  // Only the operations of the next moment are late, so later ones overtake them.
  "late disk outcome": {
    kind: "late",
    draw: ({ server, lasts, prng }) => [
      { kind: "late", host: server, event: "disk", by: lasts, lasts: 1 + prng.below(3) },
    ],
  },
  [DISK_ERROR]: {
    weight: 8,
    kind: "diskError",
    needs: "disk",
    draw: ({ server, disk, prng }) => [
      { kind: "diskError", host: server, ...disk!, error: prng.chance(1, 3) ? "full" : "io", times: 1 },
    ],
  },
};

/** Only dense runs have these. Most act on the other end of a message, which may be a client. */
const PERTURBATIONS: Readonly<Record<string, PlacedFault>> = {
  "cut inside a frame": {
    kind: "cutFrame",
    weight: 2,
    draw: (site) => {
      const { prng } = site;
      const lost = 1 + prng.below(pick(prng, [4, 20, 200]));
      return [{ kind: "cutFrame", ...linkOf(site), lost, how: pick(prng, ["reset", "close"] as const) }];
    },
  },
  "half-open connection": {
    kind: "cut",
    draw: (site) => {
      const { from, to } = linkOf(site);
      return [{ kind: "cut", how: "half", ...(site.prng.chance(1, 2) ? { from, to } : { from: to, to: from }) }];
    },
  },
  // Delays the next few milliseconds of traffic in the opposite direction.
  "late answer": {
    kind: "slow",
    draw: (site) => {
      const { from, to } = linkOf(site);
      return [{ kind: "slow", from: to, to: from, by: site.lasts, lasts: 1 + site.prng.below(4) }];
    },
  },
  "blocked link": { kind: "block", draw: (site) => [{ kind: "block", ...linkOf(site), lasts: site.lasts }] },
  "one slow disk operation": {
    kind: "slowDisk",
    weight: 2,
    draw: ({ server, lasts }) => [{ kind: "slowDisk", host: server, by: lasts, lasts: 1 }],
  },
  "pause of a peer": { kind: "pause", draw: (site) => [{ kind: "pause", host: peerOf(site), lasts: site.lasts }] },
};

/** The faults of a dense run. It places them while it lasts, when it is too late to fail a point's own operation. */
export function denseFaultNames(servers: number, only?: readonly string[]): readonly string[] {
  const own = Object.entries(PERTURBATIONS).filter(([, { kind }]) => only?.includes(kind) ?? true);
  const more = own.flatMap(([name, { weight = 1 }]) => Array<string>(weight).fill(name));
  return [...faultNames(servers, only).elsewhere, ...more];
}

/** `only`: kinds of fault records; all if absent. */
export function faultNames(servers: number, only?: readonly string[]): FaultNames {
  const allowed = Object.entries(SERVER_FAULTS).filter(
    ([, { kind, also = kind, needs }]) =>
      [kind, also].every((one) => only?.includes(one) ?? true) && (needs !== "peers" || servers > 1),
  );
  const atDisk = allowed.flatMap(([name, { weight = 1 }]) => Array<string>(weight).fill(name));
  return {
    atDisk,
    elsewhere: atDisk.filter((name) => name !== DISK_ERROR),
  };
}

/** The records of the fault with this name, at a point of a run of `scenario`. */
export function faultsAt(point: ServerPoint, name: string, scenario: Scenario, prng: Prng): ScheduledFault[] {
  const { tickTime = FAST_ENSEMBLE.tickTime } = scenario.config;
  const { syncLimit = 5 } = scenario.ensemble;
  const lasts = pick(prng, [0, 0, 60, (syncLimit + 1) * tickTime]) + 1 + prng.below(60);
  const others = serversOf(scenario).filter((server) => server !== point.server);
  // A disk error is armed before the operation that it fails.
  const when = name === DISK_ERROR ? point.trigger("before") : point.trigger();
  return (SERVER_FAULTS[name] ?? PERTURBATIONS[name]!)
    .draw({ ...point, prng, others, lasts })
    .map((fault) => ({ when, fault }));
}

/** Sometimes keeps the server down, so that the others must recover without it. */
function maybePermanent(site: Site): Site {
  return site.prng.chance(1, 6) ? { ...site, lasts: Infinity } : site;
}

function crash({ prng, lasts }: Site, host: string): Fault {
  return { kind: "crash", host, seed: prng.next(), down: lasts };
}

function powerLoss({ prng, lasts }: Site, host: string): Fault {
  return { kind: "crash", host, power: pick(prng, SURVIVALS), seed: prng.next(), down: lasts };
}

/** At either end of the point's connection. It lasts, so that other faults and clients' steps end connections meanwhile. */
function late(site: Site): Fault {
  const { prng, server, lasts } = site;
  const [host, event] = [prng.chance(1, 2) ? server : peerOf(site), prng.chance(1, 3) ? "dial" : "close"] as const;
  return { kind: "late", host, event, by: lasts, lasts: 1 + prng.below(400) };
}

/** The other end of the message, or else the leader, or else any other server. */
function otherServer({ peer, leader, others, prng }: Site): string {
  return [peer, leader].find((name) => name !== undefined && others.includes(name)) ?? pick(prng, others);
}

/** The other end of the message, or else another server. A standalone server has only clients. */
function peerOf(site: Site): string {
  return site.peer ?? (site.others.length === 0 ? "client1" : otherServer(site));
}

/** The direction of the point's message. At any other point, the direction from its server to a peer. */
function linkOf(site: Site): { readonly from: string; readonly to: string } {
  const [server, peer] = [site.server, peerOf(site)];
  return site.isIncoming ? { from: peer, to: server } : { from: server, to: peer };
}
