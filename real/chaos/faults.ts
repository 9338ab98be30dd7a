/** The faults that `vivarium chaos` injects at a reply to the command under test, and their categories. */
import type { Millis } from "../../core/actor.ts";
import type { Prng } from "../../core/base/prng.ts";
import type { When } from "../../sim/faults/when.ts";
import type { Struck } from "../control/injector.ts";
import type { ControlFault, Planned } from "../control/records.ts";
import { COPY, lagsReaders, READERS, STRAND_SERVERS_MIN } from "../control/records.ts";
import type { Settings } from "./schedule.ts";
import { numbered } from "./schedule.ts";
import { APACHE_SYNC_LIMIT } from "./servers.ts";

/** It needs Apache's guarantees. With Vivarium's, a follower stops serving before a session can expire. */
export const STRANDED = "stranded-follower";
export const LAGGING = "lagging-reader";
export const DEFAULT_CATEGORIES = [
  "lost-reply",
  "expire",
  "partition",
  "latency",
  "leader-kill",
  "pause",
  "outage",
  "container-removal",
  "lagging-reader",
  "stranded-follower",
] as const;
/** Only on request, because a test that passes under the others need not expect them. */
export const OPTIONAL_CATEGORIES = ["crash", "down-at-start"] as const;
export type Category = (typeof DEFAULT_CATEGORIES | typeof OPTIONAL_CATEGORIES)[number];
export const CATEGORIES: readonly Category[] = [...DEFAULT_CATEGORIES, ...OPTIONAL_CATEGORIES];
export type FaultName = Category | "leader-partition";

/** The servers' interval for removing empty containers, in a run with `container-removal`. */
export const EAGER_CONTAINER_CHECK: Millis = 20;
/** That fault holds a reply back for so long. */
const CONTAINER_GONE: Millis = 5 * EAGER_CONTAINER_CHECK;

/** kazoo and Curator wait 15 s for their first connection. */
const BEYOND_START_TIMEOUTS: Millis = 20_000;

/** Long enough for a reader that is told of the write by other means, and well within `syncLimit`. */
const LAG_SHARE_OF_SESSION = 0.175;
export const LAG_MAX: Millis = 1000;

interface Site {
  readonly trigger: Omit<Planned, "fault">;
  /** The client holds a lock or waits on a watch, so a long fault must outlast its session. */
  readonly mustExpire: boolean;
  /** How often this fault has been placed before. */
  readonly uses: number;
  /** A client's name, `copy`, or `holder` for the client that last entered a critical section. */
  readonly host: string;
  /** Here `clients` counts all commands, not only the instances of the main one. */
  readonly settings: Settings;
  readonly prng: Prng;
}

/** What the servers lack for a fault, if anything. */
export function lackFor(category: Category, { servers, target }: Settings): string | undefined {
  if (category === LAGGING && servers < 2) return "2 servers or more";
  if (category !== STRANDED) return undefined;
  if (servers < STRAND_SERVERS_MIN) return `${STRAND_SERVERS_MIN} servers or more`;
  return target === "apache" ? undefined : "Apache's guarantees, which --target vivarium turns off";
}

export function faultNames(only: readonly Category[], servers: number): FaultName[] {
  return [...only, ...(only.includes("partition") && servers > 1 ? (["leader-partition"] as const) : [])];
}

/** The scheduled faults for `name`. The first is the one at the site's trigger. */
export function recordsOf(name: FaultName, site: Site): Planned[] {
  return [{ ...site.trigger, fault: faultOf(name, site) }, ...(name === "outage" ? [lateReconnect(site)] : [])];
}

function faultOf(name: FaultName, { host, mustExpire, uses, settings, prng }: Site): ControlFault {
  const { sessionTimeout, servers, target } = settings;
  // Well above or well below the session timeout, so that the outcome recurs.
  const lasts = Math.round(sessionTimeout * (mustExpire || prng.chance(3, 4) ? 1.5 : 0.2));
  switch (name) {
    case "lost-reply":
      return { kind: "cut", from: host, to: "servers", how: "reset" };
    case "expire":
      return { kind: "expire", host };
    case "pause":
      return { kind: "pause", host, lasts };
    case "partition":
      return { kind: "partition", groups: [[host], ["servers"]], lasts };
    case "outage":
      return { kind: "crash", host: servers > 1 ? "followers" : "servers", seed: 0, down: 2 * sessionTimeout };
    case "crash":
      // The program needs time to start too, before its old session expires.
      return { kind: "crash", host, seed: 0, down: prng.below(Math.floor(sessionTimeout / 10)) };
    case "down-at-start":
      return { kind: "crash", host: "servers", seed: 0, down: uses === 1 ? BEYOND_START_TIMEOUTS : lasts };
    case "leader-kill":
      return { kind: "crash", host: "leader", seed: 0, down: 100 * (1 + prng.below(10)) };
    case "leader-partition": {
      // The followers elect another leader only after `syncLimit`.
      const sessions = target === "apache" ? APACHE_SYNC_LIMIT + 1 : 1;
      return { kind: "partition", groups: [["leader"], ["followers"]], lasts: Math.round(sessions * sessionTimeout) };
    }
    case STRANDED:
      return { kind: "strand", host, lasts: 2 * sessionTimeout };
    case "latency": {
      const by = 5 + prng.below(Math.floor(sessionTimeout / 20));
      return { kind: "slow", from: "servers", to: host, by, lasts: sessionTimeout };
    }
    case LAGGING: {
      const by = Math.min(LAG_MAX, Math.round(sessionTimeout * LAG_SHARE_OF_SESSION));
      return { kind: "slow", from: "leader", to: READERS, by, lasts: sessionTimeout };
    }
    case "container-removal":
      return { kind: "slow", from: "servers", to: host, by: CONTAINER_GONE, lasts: CONTAINER_GONE };
  }
}

/**
 * A new leader restarts the timeouts of the sessions from before an outage, although their clients have abandoned them.
 * A client that relies on such a session's nodes fails when they vanish. So this partition keeps the clients away until
 * just before those sessions expire, however brief their work.
 */
function lateReconnect({ settings: { sessionTimeout, servers, clients }, prng }: Site): Planned {
  const when: When = servers > 1 ? { says: "NEWLEADER", nth: 1 } : { host: "server1", fact: "established", nth: 1 };
  const lasts = Math.round((sessionTimeout * (65 + prng.below(16))) / 100);
  return { when, fault: { kind: "partition", groups: [numbered("client", clients), ["servers"]], lasts } };
}

export function isContainerRemoval(fault: ControlFault): boolean {
  return fault.kind === "slow" && fault.by === CONTAINER_GONE && fault.lasts === CONTAINER_GONE;
}

/** The category of a fault from a file or the control API. A fault that fits none is named by its kind. */
export function categoryOf({ when, fault }: Pick<Struck, "when" | "fault">): string {
  if (fault.kind === "strand") return STRANDED;
  if (fault.kind === "slow") return lagsReaders(fault) ? LAGGING : "latency";
  if (fault.kind === "crash" && fault.host === "leader") return "leader-kill";
  if (fault.kind !== "cut" || when === undefined) return fault.kind;
  const receiver = "client" in when ? when.client : "says" in when ? when.to : undefined;
  const isClient = receiver !== undefined && (receiver === COPY || receiver.startsWith("client"));
  return isClient && [fault.from, fault.to].includes(receiver) ? "lost-reply" : "cut";
}
