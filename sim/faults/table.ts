/** All kinds of fault. A new one is a member of {@link Fault} and a row of `KINDS`; the compiler requires both. */
import * as v from "valibot";
import { type Block, block } from "./kinds/block.ts";
import { type Crash, crash } from "./kinds/crash.ts";
import { type Cut, cut } from "./kinds/cut.ts";
import { type CutFrame, cutFrame } from "./kinds/cut-frame.ts";
import { type DiskError, diskError } from "./kinds/disk-error.ts";
import { type DiskFull, diskFull } from "./kinds/disk-full.ts";
import { type Drift, drift } from "./kinds/drift.ts";
import type { FaultKind, FaultRecord, FaultTraits, FormatTime } from "./fault-kind.ts";
import { inMillis } from "./fault-kind.ts";
import { type Garble, garble } from "./kinds/garble.ts";
import { type Heal, heal } from "./kinds/heal.ts";
import { type Late, late } from "./kinds/late.ts";
import { type LoseDisk, loseDisk } from "./kinds/lose-disk.ts";
import { type Lossy, lossy } from "./kinds/lossy.ts";
import { type LyingSync, lyingSync } from "./kinds/lying-sync.ts";
import { type Misdirect, misdirect } from "./kinds/misdirect.ts";
import { type MoveAddress, moveAddress } from "./kinds/move-address.ts";
import { type Narrow, narrow } from "./kinds/narrow.ts";
import { type OldDisk, oldDisk } from "./kinds/old-disk.ts";
import { type Partition, partition } from "./kinds/partition.ts";
import { type Pause, pause } from "./kinds/pause.ts";
import { type Refuse, refuse } from "./kinds/refuse.ts";
import { type LoseFiles, loseFiles } from "./kinds/lose-files.ts";
import { type RemoveFiles, removeFiles } from "./kinds/remove-files.ts";
import { type Rot, rot } from "./kinds/rot.ts";
import { type Slow, slow } from "./kinds/slow.ts";
import { type SlowDisk, slowDisk } from "./kinds/slow-disk.ts";
import { type SlowProcess, slowProcess } from "./kinds/slow-process.ts";
import { type SlowReader, slowReader } from "./kinds/slow-reader.ts";
import { type StepWall, stepWall } from "./kinds/step-wall.ts";
import { type Stop, stop } from "./kinds/stop.ts";
import { type Stray, stray } from "./kinds/stray.ts";
import { type Twin, twin } from "./kinds/twin.ts";
import type { Schema } from "../base/schema.ts";
import { chosenFrom, exactly } from "../base/schema.ts";
import type { When } from "./when.ts";
import { hostsOfWhen, formatWhen, whenSchema } from "./when.ts";

/** A fault as data, told apart by `kind`. docs/reference/faults.md lists the kinds and their fields. */
export type Fault =
  | Block
  | Crash
  | Cut
  | CutFrame
  | DiskError
  | DiskFull
  | Drift
  | Garble
  | Heal
  | Late
  | LoseDisk
  | Lossy
  | LyingSync
  | Misdirect
  | MoveAddress
  | Narrow
  | OldDisk
  | Partition
  | Pause
  | Refuse
  | RemoveFiles
  | Rot
  | LoseFiles
  | Slow
  | SlowDisk
  | SlowProcess
  | SlowReader
  | StepWall
  | Stop
  | Stray
  | Twin;

/** A fault and its trigger. */
export interface ScheduledFault {
  /** The time or protocol event at which it is injected. */
  readonly when: When;
  /** What happens. */
  readonly fault: Fault;
}

/** In the order of docs/reference/faults.md. Random schedules depend on the order, so append new kinds. */
// prettier-ignore
const KINDS: { readonly [K in Fault["kind"]]: FaultKind<Extract<Fault, { kind: K }>> } = {
  crash, stop, pause, slowProcess, moveAddress, twin,
  partition, block, cut, refuse, slow, narrow, slowReader, garble,
  slowDisk, diskError, diskFull, rot, misdirect, lyingSync, loseFiles, loseDisk, oldDisk,
  stepWall, drift, heal, cutFrame, late, lossy, removeFiles, stray,
};

/** Every kind of fault, with its schema and an example, in the order of docs/reference/faults.md. */
export const FAULT_KINDS: readonly FaultKind<FaultRecord>[] = Object.values(KINDS) as FaultKind<FaultRecord>[];
const BY_KIND: ReadonlyMap<string, FaultKind<FaultRecord>> = new Map(FAULT_KINDS.map((row) => [row.kind, row]));

export function kindOf(fault: FaultRecord): FaultKind<FaultRecord> {
  return BY_KIND.get(fault.kind)!;
}

export function traitsOf(fault: FaultRecord): FaultTraits {
  return kindOf(fault).traits;
}

const NO_KIND = v.looseObject({
  kind: v.picklist([...BY_KIND.keys()], `expected a kind of fault: ${[...BY_KIND.keys()].join(", ")}`),
});
const FORMS = FAULT_KINDS.map(({ schema }) => schema);
export const faultSchema: Schema<Fault> = chosenFrom(FORMS, (input) => {
  const kind = typeof input === "object" && input !== null && "kind" in input ? String(input.kind) : "";
  return (BY_KIND.get(kind)?.schema ?? NO_KIND) as Schema<Fault>;
});
export const scheduledFaultSchema: Schema<ScheduledFault> = exactly({
  when: whenSchema,
  fault: faultSchema,
});

/** Describes a fault in one clause: "server2 loses power". */
export function formatEffect(fault: Fault, time: FormatTime = inMillis): string {
  return kindOf(fault).format(fault, time);
}

/** Describes a scheduled fault in one line: its trigger, then its effect. */
export function formatFault({ when, fault }: ScheduledFault): string {
  return `${formatWhen(when)}, ${withSingularRoles(formatEffect(fault))}`;
}

/**
 * Kinds of fault word their host in the singular. As a subject or an owner, the roles `servers` and `followers` become
 * "every server" and "every follower", with which the rest of the clause agrees.
 */
function withSingularRoles(clause: string): string {
  return clause.replace(/^(server|follower)s /, "every $1 ").replace(/\b(server|follower)s's/, "every $1's");
}

/** The hosts that the fault and its trigger name. */
export function hostsOf({ when, fault }: ScheduledFault): readonly string[] {
  return [...hostsOfWhen(when), ...targetsOf(fault)];
}

/** The hosts that a fault names. */
export function targetsOf(fault: Fault): readonly string[] {
  if ("host" in fault) return [fault.host];
  return "from" in fault ? [fault.from, fault.to] : "groups" in fault ? fault.groups.flat() : [];
}
