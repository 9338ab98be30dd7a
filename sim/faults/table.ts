/** Every kind of fault there is. To add one: a file that exports a {@link FaultKind}, a row, a member of {@link Fault}. */
import * as v from "valibot";
import type { Block } from "./block.ts";
import { block } from "./block.ts";
import type { Crash } from "./crash.ts";
import { crash } from "./crash.ts";
import type { Cut } from "./cut.ts";
import { cut } from "./cut.ts";
import type { DiskError } from "./disk-error.ts";
import { diskError } from "./disk-error.ts";
import type { DiskFull } from "./disk-full.ts";
import { diskFull } from "./disk-full.ts";
import type { Drift } from "./drift.ts";
import { drift } from "./drift.ts";
import type { FaultKind, FaultRecord } from "./fault-kind.ts";
import type { Garble } from "./garble.ts";
import { garble } from "./garble.ts";
import type { Heal } from "./heal.ts";
import { heal } from "./heal.ts";
import type { LoseDisk } from "./lose-disk.ts";
import { loseDisk } from "./lose-disk.ts";
import type { LyingSync } from "./lying-sync.ts";
import { lyingSync } from "./lying-sync.ts";
import type { Misdirect } from "./misdirect.ts";
import { misdirect } from "./misdirect.ts";
import type { MoveAddress } from "./move-address.ts";
import { moveAddress } from "./move-address.ts";
import type { Narrow } from "./narrow.ts";
import { narrow } from "./narrow.ts";
import type { OldDisk } from "./old-disk.ts";
import { oldDisk } from "./old-disk.ts";
import type { Partition } from "./partition.ts";
import { partition } from "./partition.ts";
import type { Pause } from "./pause.ts";
import { pause } from "./pause.ts";
import type { Refuse } from "./refuse.ts";
import { refuse } from "./refuse.ts";
import type { LoseFiles } from "./lose-files.ts";
import { loseFiles } from "./lose-files.ts";
import type { Rot } from "./rot.ts";
import { rot } from "./rot.ts";
import type { Slow } from "./slow.ts";
import { slow } from "./slow.ts";
import type { SlowDisk } from "./slow-disk.ts";
import { slowDisk } from "./slow-disk.ts";
import type { SlowProcess } from "./slow-process.ts";
import { slowProcess } from "./slow-process.ts";
import type { SlowReader } from "./slow-reader.ts";
import { slowReader } from "./slow-reader.ts";
import type { StepWall } from "./step-wall.ts";
import { stepWall } from "./step-wall.ts";
import type { Stop } from "./stop.ts";
import { stop } from "./stop.ts";
import type { Twin } from "./twin.ts";
import { twin } from "./twin.ts";
import type { Schema } from "../scenario/schema.ts";
import { chosenFrom, exactly } from "../scenario/schema.ts";
import type { When } from "./when.ts";
import { hostsOfWhen, tellWhen, whenSchema } from "./when.ts";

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
  return `${tellWhen(when)}, ${kindOf(fault).tell(fault)}`;
}

/** Every host that a schedule's line names. */
export function hostsOf({ when, fault }: ScheduledFault): readonly string[] {
  return [...hostsOfWhen(when), ...kindOf(fault).hostsOf(fault)];
}
