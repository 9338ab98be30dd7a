/** Shrinking candidates that reset settings, network, disks, clocks and client options to their defaults. */
import type { ClientPlan, Scenario } from "../scenario/scenario.ts";
import { DEFAULT_CLIENT, DEFAULT_SCENARIO, FEATURES, LIBRARY_OPTIONS } from "../scenario/scenario.ts";
import type { Failure } from "./search.ts";
import { withFirstId } from "../scenario/server-ids.ts";

const ENVIRONMENT = ["network", "disk", "clocks", "config", "ensemble", "oneVolume"] as const;

export const DEFAULT_ENVIRONMENT: object = Object.fromEntries(ENVIRONMENT.map((key) => [key, DEFAULT_SCENARIO[key]]));

/** Drops the optional checks after the faults heal, which are much of the cost of a run that passes. */
export function* withoutClosingPhases({ scenario }: Failure): Iterable<Scenario> {
  const { trouble: _trouble, probes: _probes, ...rest } = scenario;
  if (scenario.phases !== undefined) yield { ...rest, phases: [] };
  yield rest;
}

export function* defaultEnvironment({ scenario }: Failure): Iterable<Scenario> {
  for (const key of ["trouble", ...FEATURES] as const) {
    const { [key]: dropped, ...rest } = scenario;
    if (dropped !== undefined) yield key === "firstId" ? withFirstId(scenario, 1) : rest;
  }
  const { probes = [] } = scenario;
  if (probes.length > 1) for (const probe of probes) yield { ...scenario, probes: [probe] };
  yield { ...scenario, ...DEFAULT_ENVIRONMENT };
  for (const key of ENVIRONMENT) yield { ...scenario, [key]: DEFAULT_SCENARIO[key] };
}

export function* defaultSettings({ scenario }: Failure): Iterable<Scenario> {
  for (const limits of withoutEach(scenario.limits ?? {})) yield { ...scenario, limits };
  for (const key of ["config", "ensemble", "network", "disk"] as const) {
    const settings: Readonly<Record<string, unknown>> = { ...scenario[key] };
    const defaults: Readonly<Record<string, unknown>> = { ...DEFAULT_SCENARIO[key] };
    for (const [name, value] of Object.entries(settings)) {
      const { [name]: _, ...rest } = settings;
      const plain = name in defaults ? { ...settings, [name]: defaults[name] } : rest;
      yield { ...scenario, [key]: plain } as Scenario;
      if (typeof value !== "number") continue;
      for (const rounder of rounderThan(value)) {
        yield { ...scenario, [key]: { ...settings, [name]: rounder } } as Scenario;
      }
    }
  }
}

export function* defaultClients({ scenario }: Failure): Iterable<Scenario> {
  const { clients } = scenario;
  const { pipeline, sessionTimeout } = DEFAULT_CLIENT;
  yield { ...scenario, clients: clients.map((client) => ({ ...client, pipeline, sessionTimeout })) };
  for (const [i, client] of clients.entries())
    for (const simpler of simplerClients(client)) yield { ...scenario, clients: clients.with(i, simpler) };
}

function* simplerClients(client: ClientPlan): Iterable<ClientPlan> {
  yield { ...client, pipeline: DEFAULT_CLIENT.pipeline };
  yield { ...client, sessionTimeout: DEFAULT_CLIENT.sessionTimeout };
  const { readOnly, ...writer } = client;
  if (readOnly !== undefined) yield writer;
  const { dialect = {}, chroot, watchBatch, retry, requestTimeout, sasl, ...plain } = client;
  if ((chroot ?? watchBatch ?? retry ?? requestTimeout ?? sasl ?? client.dialect) !== undefined) yield plain;
  for (const key of LIBRARY_OPTIONS) {
    const { [key]: dropped, ...rest } = client;
    if (dropped !== undefined && key !== "fastFailover") yield rest;
  }
  for (const fewer of withoutEach(dialect)) yield { ...plain, dialect: fewer };
  const { library, fastFailover: _fastFailover, ...raw } = plain;
  if (library !== undefined && !client.steps.some((step) => "oldest" in step)) yield raw;
  for (const sessionTimeout of rounderThan(client.sessionTimeout)) yield { ...client, sessionTimeout };
  for (const [key, value] of Object.entries(client.plays ?? {})) {
    if (typeof value !== "number") continue;
    for (const rounder of [1, ...rounderThan(value)]) yield { ...client, plays: { ...client.plays!, [key]: rounder } };
  }
}

function withoutEach<Fields extends object>(fields: Fields): Partial<Fields>[] {
  const entries = Object.entries(fields);
  return entries.map((_, i) => Object.fromEntries(entries.toSpliced(i, 1)) as Partial<Fields>);
}

/** Rounder numbers near `value`: for 1887 they are 1000, 2000, 1900 and 1890. */
export function rounderThan(value: number): number[] {
  const rounder: number[] = [];
  const magnitude = 10 ** Math.max(0, String(Math.abs(Math.trunc(value))).length - 1);
  if (Math.abs(value) > magnitude) rounder.push(Math.sign(value) * magnitude);
  for (let unit = magnitude; unit >= 1; unit /= 10) {
    const near = Math.round(value / unit) * unit;
    if (near !== value && near !== 0 && !rounder.includes(near)) rounder.push(near);
  }
  return rounder;
}
