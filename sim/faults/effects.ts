/** The parts from which kinds of fault build their `effect`. */
import type { Millis } from "../../core/actor.ts";
import { MICROS_PER_MILLI } from "../base/time.ts";
import type { SimHost } from "../world/host/host.ts";
import type { InterferenceKind } from "../world/kernel/interference.ts";
import type { Effect, FaultWorld } from "./fault-kind.ts";

/** An effect that is known before the fault strikes. */
export function known(hasEffect: boolean, subject: string): Effect {
  return () => (hasEffect ? [subject] : []);
}

export function onHost({ network }: FaultWorld, kind: InterferenceKind, host: string, detail?: string): Effect {
  const hasHappened = network.agenda.interference.watch(kind, detail === undefined ? host : `${host} ${detail}`);
  return () => (hasHappened() ? [host] : []);
}

export function onLink(world: FaultWorld, kind: InterferenceKind, from: string, to: string): Effect {
  return onHost(world, kind, `${from}>${to}`);
}

export function anyOf(effects: readonly Effect[]): Effect {
  return () => [...new Set(effects.flatMap((effect) => effect()))];
}

/** The crash of a host that is down can still put off its restart, or take its power. */
export function ofRestart(host: SimHost, losesPower: boolean, down: Millis): Effect {
  return known(host.running || (losesPower && host.hasPower) || down * MICROS_PER_MILLI > host.downFor, host.name);
}
