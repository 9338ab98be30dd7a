/** Removes a host from a scenario, and renumbers the later hosts in every fault and step. */
import type { Fault, ScheduledFault } from "../faults/table.ts";
import { hostsOf } from "../faults/table.ts";
import type { Scenario } from "../scenario/scenario.ts";
import type { Step } from "../workload/steps.ts";

const HOST = /^(server|client)(\d+)$/;

/** Removes the server at this position, which counts from 1. */
export function withoutServer(scenario: Scenario, id: number): Scenario {
  const { voters, observers, clocks, firstId = 1 } = scenario;
  const fewer = id <= voters ? { voters: voters - 1 } : { observers: observers - 1 };
  return rename({ ...scenario, ...fewer, clocks: clocks.filter((_, i) => i !== id - 1) }, "server", id + firstId - 1);
}

/** Removes the client with this number, which counts from 1. */
export function withoutClient(scenario: Scenario, number: number): Scenario {
  const clients = scenario.clients.filter((_, i) => i !== number - 1);
  return rename({ ...scenario, clients }, "client", number);
}

/** Gives the steps of client `second` to client `first`. */
export function merged(scenario: Scenario, first: number, second: number): Scenario {
  const { clients } = scenario;
  const one = clients[first - 1]!;
  const steps = [...one.steps, ...clients[second - 1]!.steps].sort((a, b) => a.at - b.at);
  return withoutClient({ ...scenario, clients: clients.with(first - 1, { ...one, steps }) }, second);
}

function rename(scenario: Scenario, kind: string, gone: number): Scenario {
  const nameOf = (name: string): string | undefined => {
    const [, of, number] = HOST.exec(name) ?? [];
    if (of !== kind || Number(number) < gone) return name;
    return Number(number) === gone ? undefined : `${kind}${Number(number) - 1}`;
  };
  const faults = scenario.faults.flatMap((fault) => renameFault(fault, nameOf) ?? []);
  return withSteps({ ...scenario, faults }, (steps) => steps.map((step) => renameStep(step, nameOf)));
}

/** Replaces the steps of each client. */
export function withSteps(scenario: Scenario, to: (steps: readonly Step[], client: number) => Step[]): Scenario {
  return { ...scenario, clients: scenario.clients.map((client, i) => ({ ...client, steps: to(client.steps, i) })) };
}

type NameOf = (name: string) => string | undefined;

/** Undefined if the fault names the removed host. A partition only loses that host from its group. */
function renameFault({ when, fault }: ScheduledFault, nameOf: NameOf): ScheduledFault | undefined {
  const renamed: Record<string, unknown> = { ...fault };
  for (const [key, value] of Object.entries(fault)) {
    if (typeof value === "string" && HOST.test(value)) renamed[key] = nameOf(value);
  }
  if (fault.kind === "partition") {
    const groups = fault.groups.map((group) => group.flatMap((name) => nameOf(name) ?? []));
    renamed["groups"] = groups.filter((group) => group.length > 0);
    if ((renamed["groups"] as unknown[]).length < 2) return undefined;
  }
  const moment = "host" in when ? { ...when, host: nameOf(when.host) } : when;
  const result = { when: moment, fault: renamed as unknown as Fault } as ScheduledFault;
  return hostsOf(result).some((name) => name === undefined) ? undefined : result;
}

function renameStep(step: Step, nameOf: NameOf): Step {
  if (step.op !== "reconnect" || step.to === undefined) return step;
  const { to, ...anywhere } = step;
  const name = nameOf(to);
  return name === undefined ? anywhere : { ...step, to: name };
}
