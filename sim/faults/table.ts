/** Every kind of fault there is. To add one: a file that exports a {@link FaultKind}, a row, a member of {@link Fault}. */
import * as v from "valibot";
import type { Block } from "./kinds/block.ts";
import { block } from "./kinds/block.ts";
import type { Crash } from "./kinds/crash.ts";
import { crash } from "./kinds/crash.ts";
import type { Cut } from "./kinds/cut.ts";
import { cut } from "./kinds/cut.ts";
import type { DiskError } from "./kinds/disk-error.ts";
import { diskError } from "./kinds/disk-error.ts";
import type { DiskFull } from "./kinds/disk-full.ts";
import { diskFull } from "./kinds/disk-full.ts";
import type { Drift } from "./kinds/drift.ts";
import { drift } from "./kinds/drift.ts";
import type { FaultKind, FaultRecord } from "./fault-kind.ts";
import type { Garble } from "./kinds/garble.ts";
import { garble } from "./kinds/garble.ts";
import type { Heal } from "./kinds/heal.ts";
import { heal } from "./kinds/heal.ts";
import type { LoseDisk } from "./kinds/lose-disk.ts";
import { loseDisk } from "./kinds/lose-disk.ts";
import type { LyingSync } from "./kinds/lying-sync.ts";
import { lyingSync } from "./kinds/lying-sync.ts";
import type { Misdirect } from "./kinds/misdirect.ts";
import { misdirect } from "./kinds/misdirect.ts";
import type { MoveAddress } from "./kinds/move-address.ts";
import { moveAddress } from "./kinds/move-address.ts";
import type { Narrow } from "./kinds/narrow.ts";
import { narrow } from "./kinds/narrow.ts";
import type { OldDisk } from "./kinds/old-disk.ts";
import { oldDisk } from "./kinds/old-disk.ts";
import type { Partition } from "./kinds/partition.ts";
import { partition } from "./kinds/partition.ts";
import type { Pause } from "./kinds/pause.ts";
import { pause } from "./kinds/pause.ts";
import type { Refuse } from "./kinds/refuse.ts";
import { refuse } from "./kinds/refuse.ts";
import type { LoseFiles } from "./kinds/lose-files.ts";
import { loseFiles } from "./kinds/lose-files.ts";
import type { Rot } from "./kinds/rot.ts";
import { rot } from "./kinds/rot.ts";
import type { Slow } from "./kinds/slow.ts";
import { slow } from "./kinds/slow.ts";
import type { SlowDisk } from "./kinds/slow-disk.ts";
import { slowDisk } from "./kinds/slow-disk.ts";
import type { SlowProcess } from "./kinds/slow-process.ts";
import { slowProcess } from "./kinds/slow-process.ts";
import type { SlowReader } from "./kinds/slow-reader.ts";
import { slowReader } from "./kinds/slow-reader.ts";
import type { StepWall } from "./kinds/step-wall.ts";
import { stepWall } from "./kinds/step-wall.ts";
import type { Stop } from "./kinds/stop.ts";
import { stop } from "./kinds/stop.ts";
import type { Twin } from "./kinds/twin.ts";
import { twin } from "./kinds/twin.ts";
import type { Schema } from "../base/schema.ts";
import { chosenFrom, exactly } from "../base/schema.ts";
import type { When } from "./when.ts";
import { hostsOfWhen, formatWhen, whenSchema } from "./when.ts";

/** A fault as data, told apart by `kind`. docs/faults.md lists the kinds and their fields. */
export type Fault =
  | Block
  | Crash
  | Cut
  | DiskError
  | DiskFull
  | Drift
  | Garble
  | Heal
  | LoseDisk
  | LyingSync
  | Misdirect
  | MoveAddress
  | Narrow
  | OldDisk
  | Partition
  | Pause
  | Refuse
  | Rot
  | LoseFiles
  | Slow
  | SlowDisk
  | SlowProcess
  | SlowReader
  | StepWall
  | Stop
  | Twin;

/** A fault and its trigger. */
export interface ScheduledFault {
  /** The time or protocol point at which it strikes. */
  readonly when: When;
  /** What happens. */
  readonly fault: Fault;
}

const PROCESSES = [crash, stop, pause, slowProcess, moveAddress, twin] as const;
const NETWORKS = [partition, block, cut, refuse, slow, narrow, slowReader, garble] as const;
const DISKS = [slowDisk, diskError, diskFull, rot, misdirect, lyingSync, loseFiles, loseDisk, oldDisk] as const;
const CLOCKS = [stepWall, drift] as const;
const ROWS: readonly unknown[] = [...PROCESSES, ...NETWORKS, ...DISKS, ...CLOCKS, heal];
/** Every kind of fault, with its schema and an example, in the order of docs/faults.md. */
export const FAULT_KINDS: readonly FaultKind<FaultRecord>[] = ROWS as FaultKind<FaultRecord>[];
const BY_KIND: ReadonlyMap<string, FaultKind<FaultRecord>> = new Map(FAULT_KINDS.map((row) => [row.kind, row]));

/** The row of a fault's kind. */
export function kindOf(fault: FaultRecord): FaultKind<FaultRecord> {
  return BY_KIND.get(fault.kind)!;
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

/** Describes a scheduled fault in one line: its trigger, then its effect. */
export function formatFault({ when, fault }: ScheduledFault): string {
  return `${formatWhen(when)}, ${kindOf(fault).tell(fault)}`;
}

/** Every host that a schedule's line names. */
export function hostsOf({ when, fault }: ScheduledFault): readonly string[] {
  return [...hostsOfWhen(when), ...kindOf(fault).hostsOf(fault)];
}
