/**
 * Injects the fault records of sim/faults into an interop ensemble, whose members can be Apache's servers or other
 * releases.
 */
import type { AnyHost, AnyWorld, RealFaultKind } from "../../../sim/faults/fault-kind.ts";
import type { Fault } from "../../../sim/faults/table.ts";
import { kindOf } from "../../../sim/faults/table.ts";
import type { Ensemble } from "../../interop/support/ensemble.ts";

/** Injects all faults at once. Resolves when the processes that they end have exited. */
export async function strike({ members, proxy }: Ensemble, ...faults: readonly Fault[]): Promise<void> {
  const exits: Promise<unknown>[] = [];
  const hosts = members.map((member): AnyHost => ({
    name: member.name,
    running: member.running,
    crash: () => void exits.push(member.kill()),
    requestStop: () => void exits.push(member.stop()),
    pause: (lasts) => (lasts === Infinity ? member.pause() : unsupported()),
    heal: () => member.resume(),
    startLater: unsupported,
    pose: unsupported,
    disk: { copy: unsupported, replace: unsupported },
  }));
  const world: AnyWorld = {
    network: proxy ?? NO_PROXY,
    host: (name) => hosts.find((host) => host.name === name)!,
    hosts: () => hosts,
    after: (delay) => void (delay === Infinity || unsupported()),
    arm: unsupported,
    disarm() {},
  };
  for (const fault of faults) (kindOf(fault) as RealFaultKind<Fault>).inject(world, fault);
  await Promise.all(exits);
}

const NO_PROXY: AnyWorld["network"] = {
  block: unsupported,
  unblock: unsupported,
  impair: unsupported,
  refuse: unsupported,
  garble: unsupported,
  cut: unsupported,
  heal() {},
};

function unsupported(): never {
  throw new Error("rounds support signals, and network faults if there is a proxy; each lasts until healed");
}
