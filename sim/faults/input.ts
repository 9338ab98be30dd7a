/** Faults as a program may write them, which is also how docs/reference/faults.md spells them. */
import type { Millis } from "../../core/actor.ts";
import { FOREVER } from "../base/schema.ts";
import type { Crash } from "./kinds/crash.ts";
import type { Fault, ScheduledFault } from "./table.ts";

const DURATIONS = ["lasts", "down", "stale"] as const;

type OrForever<F> = {
  readonly [Key in keyof F]: Key extends (typeof DURATIONS)[number] ? Millis | typeof FOREVER : F[Key];
};
type CrashInput = Omit<Crash, "seed"> & Partial<Pick<Crash, "seed">>;

/** A {@link Fault} to pass in. A crash needs no `seed`, and `lasts`, `down` and `stale` may be `"forever"`. */
export type FaultInput = OrForever<Exclude<Fault, Crash> | CrashInput>;
/** A {@link ScheduledFault} to pass in, with a {@link FaultInput}. */
export type ScheduledFaultInput<Scheduled extends ScheduledFault = ScheduledFault> = Omit<Scheduled, "fault"> & {
  readonly fault: FaultInput;
};

/** `Options` to pass in, whose `faults` may be {@link ScheduledFaultInput}s. */
export type WithFaultInputs<
  Options extends { readonly faults?: unknown },
  Scheduled extends ScheduledFault = ScheduledFault,
> = Omit<Options, "faults"> & { readonly faults?: Options["faults"] | readonly ScheduledFaultInput<Scheduled>[] };

/** With Infinity for "forever". Any other fault is returned as it is, because runs tell faults apart by identity. */
export function faultOf(given: FaultInput): Fault {
  const endless = DURATIONS.filter((key) => Reflect.get(Object(given), key) === FOREVER);
  if (endless.length === 0) return given as Fault;
  return { ...given, ...Object.fromEntries(endless.map((key) => [key, Infinity])) } as Fault;
}

/** As {@link faultOf}. What is malformed is left for the caller's validation. */
export function scheduledOf<Scheduled extends ScheduledFault>(given: ScheduledFaultInput<Scheduled>): Scheduled {
  const fault = faultOf(given?.fault);
  return (fault === given?.fault ? given : { ...given, fault }) as Scheduled;
}

/** As {@link faultOf}, for the `faults` of options or of a scenario. */
export function withFaultsRead<Options extends { readonly faults?: unknown }>(
  given: WithFaultInputs<Options>,
): Options {
  const written = given?.faults as unknown;
  if (!Array.isArray(written)) return given as Options;
  const faults = written.map((entry: ScheduledFaultInput) => scheduledOf(entry));
  const isSame = faults.every((entry, index) => entry === written[index]);
  return (isSame ? given : { ...given, faults }) as Options;
}
