/** Runs a program in a `Simulator`, or under `startActor` on loopback. */
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { Address, Millis } from "../../../core/actor.ts";
import { PLAIN_PORTS } from "../../../net/actor/arguments.ts";
import type { RunningActor } from "../../../net/actor/start.ts";
import { startActor } from "../../../net/actor/start.ts";
import { Simulator } from "../../../sim/index.ts";
import type { Loopback } from "./loopback.ts";
import type { Monitor } from "./monitor.ts";
import type { Name, Program } from "./program.ts";
import { NAMES, peerOf } from "./program.ts";
import { PLANNED_CRASH } from "./scripted-actor.ts";
import type { Result } from "./trial.ts";
import { Trial } from "./trial.ts";

export interface Outcome {
  readonly violations: readonly string[];
  readonly results: readonly Result[];
}

/** Only ends a run that hangs. It is below the 60 seconds after which a close gives up. */
const PATIENCE: Millis = 30_000;

export function simulated(program: Program, seed: number): Outcome {
  const world: Simulator = new Simulator({
    seed,
    onExit(host, exit) {
      if (exit.kind === "threw" && exit.error !== PLANNED_CRASH) throw exit.error;
      host.startLater(seed % 1000);
    },
  });
  const trial = new Trial(program, {
    isReady: () => true,
    addressOf: (name, port) => `${name}:${port}` as Address,
    interrupt(name, by) {
      if (by === "stop") world.host(name).requestStop();
      else world.at(0, () => world.host(name).crash(undefined, world.fork("kill")));
    },
  });
  for (const name of NAMES) {
    const listens = PLAIN_PORTS.map((port) => ({ address: `${name}:${port}` as Address, port }));
    world.addHost({ name, listens, boot: () => trial.boot(name) }).start();
  }
  world.run({ until: PATIENCE });
  return { results: trial.conclude(), violations: trial.violations };
}

export async function real(program: Program, { host, refusing }: Loopback): Promise<Outcome> {
  const root = fs.mkdtempSync(path.join(os.tmpdir(), "vivarium-hosts-"));
  const started = new Map<Name | "closedPort", { readonly running: RunningActor; readonly monitor: Monitor }>();
  let phase: "running" | "over" = "running";
  const trial = new Trial(program, {
    isReady: () => started.size === NAMES.length,
    addressOf(name, port) {
      const actor = started.get(name);
      // Another program could take the ports of an actor that is down.
      if (actor === undefined || actor.monitor.hasEnded) return refusing;
      return `${host}:${actor.running.ports[port]}` as Address;
    },
    interrupt: (name, by) => void setImmediate(() => end(name, by)),
  });
  function end(name: Name, by: "stop" | "kill"): void {
    const actor = started.get(name);
    if (by === "kill") actor?.monitor.killed();
    void actor?.running[by]();
  }
  async function supervise(name: Name): Promise<void> {
    const dialled = PLAIN_PORTS.filter((_port, index) => program.connections[index]?.from === peerOf(name));
    const listeners = dialled.length === 0 ? {} : { host, ports: Object.fromEntries(dialled.map((port) => [port, 0])) };
    for (let run = 1; run <= 2 && phase === "running"; run++) {
      const monitor = trial.boot(name);
      const running = await startActor(monitor, { directory: path.join(root, name), ...listeners });
      started.set(name, { running, monitor });
      if (phase !== "running") end(name, "kill");
      await running.ended.catch((error: Error) => {
        if (!error.message.includes(PLANNED_CRASH.message)) throw error;
      });
    }
  }

  const supervisors = NAMES.map((name) => supervise(name).catch((error) => trial.violations.push(String(error))));
  try {
    const limit = performance.now() + PATIENCE;
    while (trial.unfinished.length > 0 && trial.violations.length === 0 && performance.now() < limit) await sleep(1);
    return { results: trial.conclude(), violations: trial.violations };
  } finally {
    phase = "over";
    for (const name of NAMES) end(name, "kill");
    await Promise.all(supervisors);
    fs.rmSync(root, { recursive: true });
  }
}
