/** Compiles programs with actors of their own against the built package, as ES modules and as CommonJS. */
import { spawnSync } from "node:child_process";
import { cpSync, mkdirSync, mkdtempSync, readdirSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { beforeAll, expect, test } from "vitest";
import { ROOT } from "../support/project.ts";

const WITHOUT_CASTS = `
import * as fc from "fast-check";
import { idle } from "vivarium/core";
import type { Actor, Context } from "vivarium/core";
import { startActor } from "vivarium/server";
import { Ensemble, formatFault, scenario, Simulator } from "vivarium/sim";
import type { ScheduledFaultInput } from "vivarium/sim";
import { simulate } from "vivarium/testing";
import { forAll, simulations } from "vivarium/testing/fast-check";
import type { Simulation, SimulationsOptions } from "vivarium/testing/fast-check";

function use(cx: Context, name: string): void {
  cx.append(name, new Uint8Array());
  cx.reserve(name, 1);
  [cx.connect(name), cx.sync(name), cx.syncDirectory(name), cx.readAt(name, 0, 1), cx.list(name)];
  [cx.rename(name, name), cx.remove(name), cx.truncate(name, 0)];
}
const actor: Actor = { ...idle, onStarted: (cx) => use(cx, "data/a"), onDiskDone: (cx) => cx.list("data") };
const crash = { kind: "crash", host: "a", down: 1, power: "nothing" } as const;
const faults: ScheduledFaultInput[] = [
  { when: { at: 0 }, fault: crash },
  { when: { at: 0 }, fault: { kind: "pause", host: "a", lasts: "forever" } },
];
const options: SimulationsOptions = { hosts: ["a"], within: 100 };
const worlds: fc.Arbitrary<Simulation> = simulations(options);

fc.assert(
  fc.property(worlds, (simulation) => {
    const world = new Simulator({ ...simulation, onExit: (host, exit) => [host.name, exit.kind] });
    const listens = [{ address: "a:" + 1, port: "client" } as const];
    const host = world.addHost({ name: "a", listens, boot: () => ({ ...idle, onStarted: (cx) => cx.connect("a:1") }) });
    host.start();
    host.run((cx) => cx.list("data"));
    world.run();
  }),
);
export function others(world: Simulator, ensemble: Ensemble): unknown[] {
  world.arm({ when: { at: 1 }, fault: crash });
  world.strike(crash);
  ensemble.strike(crash);
  // @ts-expect-error A crash still needs a time.
  world.strike({ kind: "crash", host: "a" });
  return [
    new Simulator({ seed: 1, faults }),
    new Ensemble({ seed: 1, servers: 1, boot: () => actor, faults }),
    scenario({ faults }),
    faults.map(formatFault),
    simulate({ faults, values: 1 }, (kit, values) => [kit.strike(crash), values.toFixed()]),
    forAll({ faults }, fc.nat(), (kit, value) => [kit.arm({ at: 1 }, crash), value.toFixed()]),
    startActor({ ...idle, onStarted: (cx) => cx.connect("a:1") }),
  ];
}
console.log("ran");
`;

/** It reads the types, and mixes them with those of the servers, as a program for 0.10.0 could. */
const WITH_BRANDS = `
import { DEFAULT_SERVER_CONFIG, NO_FACTS, Outbox, StandaloneServer } from "vivarium/core";
import type { Actor, Address, Context, FileName } from "vivarium/core";
import { startActor } from "vivarium/server";
import { address, Simulator } from "vivarium/sim";
import type { Fault, HostOptions, ScheduledFault, Scenario, SimulatorOptions } from "vivarium/sim";

const server = new StandaloneServer(DEFAULT_SERVER_CONFIG, 1);
export const actor: Actor = server;
export const context: Context = new Outbox(NO_FACTS, () => 0);
export const wrapped: Pick<Actor, "onStarted"> = { onStarted: (cx) => server.onStarted(cx) };
export const appended = (cx: Context): void => cx.append("data/a" as FileName, new Uint8Array());
export const seedOf = (fault: Fault): number => (fault.kind === "crash" ? fault.seed : 0);
export const lengthOf = ({ faults: [{ fault }] }: Scenario): number => ("lasts" in fault ? fault.lasts : 0);
export const faultsOf = (options: SimulatorOptions): readonly ScheduledFault[] => options.faults ?? [];
export const addressOf = (options: HostOptions): Address => options.listens?.[0].address ?? address("a:1");
export const host = (one: SimulatorOptions, other: HostOptions) => new Simulator(one).addHost(other);
export const started = () => startActor(actor);
`;

let project: string;
beforeAll(() => {
  project = mkdtempSync(path.join(tmpdir(), "vivarium-types-"));
  mkdirSync(path.join(project, "node_modules"));
  symlinkSync(ROOT, path.join(project, "node_modules/vivarium"), "junction");
  for (const name of ["fast-check", "@types"])
    symlinkSync(path.join(ROOT, "node_modules", name), path.join(project, "node_modules", name), "junction");
  writeFileSync(path.join(project, "package.json"), '{ "type": "module" }');
  return () => rmSync(project, { recursive: true });
});

function node(...args: string[]): string {
  const { status, stdout, stderr } = spawnSync(process.execPath, args, { cwd: project, encoding: "utf8" });
  expect(status, stdout + stderr).toBe(0);
  return stdout + stderr;
}

function compile(...args: string[]): string {
  const options = "--strict --exactOptionalPropertyTypes --skipLibCheck --module nodenext --target es2023 --types node";
  return node(path.join(ROOT, "node_modules/typescript/bin/tsc"), ...options.split(" "), ...args);
}

test.each(["m", "c"])("a .%sts program needs no cast and no seed of a crash, and runs", (kind) => {
  writeFileSync(path.join(project, `plain.${kind}ts`), WITHOUT_CASTS);
  expect(compile(`plain.${kind}ts`)).toBe("");
  expect(node(`plain.${kind}js`)).toBe("ran\n");
});

test("the values that programs read keep their branded types", () => {
  writeFileSync(path.join(project, "brands.ts"), WITH_BRANDS);
  expect(compile("--noEmit", "brands.ts")).toBe("");
});

test("the example of a primary and a backup passes the strict type check", () => {
  cpSync(path.join(ROOT, "examples/primary-backup"), path.join(project, "example"), { recursive: true });
  const files = readdirSync(path.join(project, "example")).map((file) => `example/${file}`);
  expect(compile("--noEmit", "--allowJs", "--checkJs", ...files)).toBe("");
});
