/**
 * An operator's procedure (a restore, a resize and so on) as data. `awaitReason` waits until the servers state why they
 * have no leader. The schema of scenario files describes each step.
 */
import * as v from "valibot";
import type { Millis } from "../../core/actor.ts";
import type { Schema } from "../base/schema.ts";
import { atMost, count, exactly, flag, instant, millis, oneOf, text, whole } from "../base/schema.ts";
import { list, plural } from "../base/text.ts";

/** The kinds of fault that a procedure may be combined with. None of them loses durable data. */
export const PROCEDURE_FAULTS: readonly string[] = ["crash", "stop", "pause", "partition", "cut", "slow", "slowDisk"];

export const BACKUP_PARTS = ["snapshot", "history", "directory"] as const;
/** No runbook restores these. A wrong volume, or one that goes back to an earlier state, does. */
const VOLUME_PARTS = ["apache", "logs"] as const;
/**
 * `history`: all snapshots and logs. `directory`: the epochs and every other file as well. `apache`: the history and the
 * epochs, which is all that Apache's server stores. `logs`: only those, and the server keeps its other files.
 */
export type BackupPart = (typeof BACKUP_PARTS)[number] | (typeof VOLUME_PARTS)[number];

type Action =
  | { readonly op: "start" | "stop" | "kill" | "empty" | "damage" | "backup" }
  /** Takes the logs away, and brings them back. What the server has logged meanwhile is hidden by the mount. */
  | { readonly op: "unmountLogs" | "mountLogs" }
  /** The same for all other files, which are in `dataDir`. */
  | { readonly op: "unmountData" | "mountData" }
  /** Allows one start without data, if `dbAutocreate` is false. */
  | { readonly op: "initialize" }
  /** `keeps`: a server that serves meanwhile has all acknowledged writes. */
  | { readonly op: "awaitReason"; readonly keeps?: "all" }
  /** Runs the `vivarium data accept-loss` that each of `servers` named at its last `awaitReason`, if it named one. */
  | { readonly op: "acceptLoss" }
  /** Writes a new zoo.cfg. One member is a standalone server, unless `standaloneEnabled` is false. */
  | { readonly op: "configure"; readonly members: readonly string[]; readonly observers?: readonly string[] }
  /** Replaces the data with the last backup of `from`, by default the server's own. */
  | { readonly op: "restore"; readonly part: BackupPart; readonly from?: string }
  /** Sets the wall clocks forward, or back if `by` is negative. */
  | { readonly op: "stepWall"; readonly by: Millis }
  /** Makes `servers` the voters. */
  | { readonly op: "reconfig" }
  /** Creates nodes. `every`: one per this many milliseconds, while the next steps run. */
  | { readonly op: "write"; readonly count: number; readonly every?: Millis }
  | {
      readonly op: "awaitLeader";
      /** The operator runs `vivarium data accept-loss` if all servers wait and one of them says so. */
      readonly acceptLoss?: boolean;
      /**
       * The acknowledged writes that must be served: all, those of the best copy at the last start, or those of the
       * best copy of the oldest history. If the servers have two ensembles' data, `oldest` makes the operator choose the older one.
       */
      readonly keeps?: "all" | "best" | "oldest";
    };

export type ProcedureStep = Action & {
  readonly servers: readonly string[];
  /** No earlier than this time. */
  readonly at?: Millis;
  /** The delay after the previous step. */
  readonly after?: Millis;
};

/** What an operator does to a scenario's servers, which are down and empty at first. */
export interface Procedure {
  /** Its name in a campaign's report. */
  readonly kind: string;
  /** The hosts of a second ensemble, whose ids count from 1 again. */
  readonly clones?: readonly string[];
  /** Each begins when the one before has ended. */
  readonly steps: readonly ProcedureStep[];
}

/** The steps before the first one with a time are the setup, which gives the servers their first history. */
export function setupLengthOf({ steps }: Procedure): number {
  const firstTimed = steps.findIndex(({ at }) => at !== undefined);
  return Math.max(firstTimed, 0);
}

const hosts = v.pipe(v.array(text), v.minLength(1, "expected one server or more"));
/** The limit of `at`, `after` and `every` is half an hour. */
const TIME_MAX = 1_800_000;
const time = v.exactOptional(atMost(millis, TIME_MAX));
const COMMON = { servers: hosts, at: v.exactOptional(atMost(instant, TIME_MAX)), after: time };

export const procedureSchema: Schema<Procedure> = exactly({
  kind: text,
  clones: v.exactOptional(hosts),
  steps: v.array(
    v.variant("op", [
      exactly({
        op: oneOf([
          "start",
          "stop",
          "kill",
          "empty",
          "damage",
          "unmountLogs",
          "mountLogs",
          "unmountData",
          "mountData",
          "initialize",
          "backup",
          "acceptLoss",
          "reconfig",
        ]),
        ...COMMON,
      }),
      exactly({ op: v.literal("awaitReason"), ...COMMON, keeps: v.exactOptional(v.literal("all")) }),
      exactly({ op: v.literal("configure"), ...COMMON, members: hosts, observers: v.exactOptional(hosts) }),
      exactly({
        op: v.literal("restore"),
        ...COMMON,
        part: oneOf([...BACKUP_PARTS, ...VOLUME_PARTS]),
        from: v.exactOptional(text),
      }),
      exactly({ op: v.literal("stepWall"), ...COMMON, by: whole }),
      exactly({ op: v.literal("write"), ...COMMON, count: atMost(count, 1000), every: time }),
      exactly({
        op: v.literal("awaitLeader"),
        ...COMMON,
        acceptLoss: v.exactOptional(flag),
        keeps: v.exactOptional(oneOf(["all", "best", "oldest"])),
      }),
    ]),
  ),
});

const CHANGES_OF_FILES: readonly ProcedureStep["op"][] = [
  "configure",
  "empty",
  "damage",
  "restore",
  "unmountLogs",
  "mountLogs",
  "unmountData",
  "mountData",
  "initialize",
];

/** Problems with the steps, each with its place in the file. */
export function* problemsOfSteps({ steps, clones = [] }: Procedure, all: readonly string[]): Iterable<string> {
  const unknown = (names: readonly string[]): string | undefined => names.find((name) => !all.includes(name));
  if (unknown(clones) !== undefined)
    yield `procedure.clones: there is no ${unknown(clones)}; there are ${all.join(", ")}`;
  const last = { configure: new Set<string>(), backup: new Set<string>(), start: new Set<string>() };
  const unmounted = { logs: new Set<string>(), data: new Set<string>() };
  for (const [i, step] of steps.entries()) {
    const { op, servers } = step;
    const where = `procedure.steps.${i}`;
    const unknownHost = unknown([
      ...servers,
      ...(step.op === "configure" ? [...step.members, ...(step.observers ?? [])] : []),
    ]);
    if (unknownHost !== undefined) yield `${where}: there is no ${unknownHost}; there are ${all.join(", ")}`;
    for (const name of servers) {
      if (op === "start" && !last.configure.has(name)) yield `${where}: "configure" ${name} before it starts`;
      if (step.op === "restore" && !last.backup.has(step.from ?? name))
        yield `${where}: there is no backup of ${step.from ?? name}`;
      if (CHANGES_OF_FILES.includes(op) && last.start.has(name))
        yield `${where}: "stop" or "kill" ${name} before its files change`;
      if (["write", "reconfig", "awaitLeader", "awaitReason", "acceptLoss"].includes(op) && !last.start.has(name))
        yield `${where}: "start" ${name} first`;
      if (op === "mountLogs" && !unmounted.logs.delete(name)) yield `${where}: the logs of ${name} are mounted already`;
      if (op === "unmountLogs" && unmounted.logs.has(name)) yield `${where}: the logs of ${name} are not mounted`;
      if (op === "unmountLogs") unmounted.logs.add(name);
      if (op === "mountData" && !unmounted.data.delete(name))
        yield `${where}: the dataDir of ${name} is mounted already`;
      if (op === "unmountData" && unmounted.data.has(name)) yield `${where}: the dataDir of ${name} is not mounted`;
      if (op === "unmountData") unmounted.data.add(name);
      if (op === "stop" || op === "kill") last.start.delete(name);
      else if (op === "configure" || op === "backup" || op === "start") last[op].add(name);
    }
  }
}

const PARTS: Readonly<Record<BackupPart, string>> = {
  snapshot: "snapshot",
  history: "snapshots and logs",
  directory: "whole directory",
  apache: "snapshots, logs and epochs",
  logs: "logs",
};

/** A clause whose subject is the operator. Undefined if the step only waits, or depends on what the servers say. */
export function formatStep(step: ProcedureStep): string | undefined {
  const servers = list(step.servers);
  switch (step.op) {
    case "start":
    case "stop":
    case "kill":
      return `${step.op}s ${servers}`;
    case "empty":
      return `empties the volumes of ${servers}`;
    case "damage":
      return `finds the snapshots of ${servers} corrupt`;
    case "unmountLogs":
      return `unmounts the logs of ${servers}`;
    case "mountLogs":
      return `mounts the logs of ${servers}`;
    case "unmountData":
      return `unmounts the dataDir of ${servers}`;
    case "mountData":
      return `mounts the dataDir of ${servers}`;
    case "initialize":
      return `creates the file initialize on ${servers}`;
    case "backup":
      return `backs up ${servers}`;
    case "configure":
      return `gives ${servers} a zoo.cfg with the members {${step.members.join(", ")}}${step.observers ? ` and the observers {${step.observers.join(", ")}}` : ""}`;
    case "restore":
      return `replaces the ${step.part === "logs" ? "logs" : "data"} of ${servers} with the ${PARTS[step.part]} from ${step.from ? `${step.from}'s` : "its own"} backup`;
    case "stepWall":
      return `sets the wall clock of ${servers} ${step.by < 0 ? "back" : "forward"} by ${Math.abs(step.by)} ms`;
    case "reconfig":
      return `reconfigures to the voters {${step.servers.join(", ")}}`;
    case "write":
      return `has a client create ${plural(step.count, "node")} at ${servers}${step.every === undefined ? "" : ", during the next steps"}`;
    case "awaitLeader":
    case "awaitReason":
    case "acceptLoss":
      return undefined;
  }
}

/** A report counts the runs of each kind of procedure among its coverage counters (`premises`), under this prefix. */
export const PROCEDURE_PREMISE = "procedure ";
