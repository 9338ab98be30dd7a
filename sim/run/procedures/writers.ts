/** The clients of an operator's procedure (client2 uses a cloned ensemble). Each job's process has seen no zxid. */
import type { Millis } from "../../../core/actor.ts";
import type { ReportViolation } from "../../base/finding.ts";
import type { Simulator } from "../../faults/simulator.ts";
import { clientAddressOf } from "../../ensemble/ensemble.ts";
import type { Scenario } from "../../scenario/scenario.ts";
import { clientsOf, DEFAULT_CLIENT } from "../../scenario/scenario.ts";
import { SimClient } from "../../workload/client.ts";
import type { ClientHistory } from "../../workload/history.ts";
import { Script } from "../../workload/program.ts";
import type { Step } from "../../workload/steps.ts";

export class Writers {
  readonly #world: Simulator;
  readonly #scenario: Scenario;
  readonly #history: ClientHistory;
  readonly #report: ReportViolation;
  readonly #clients = new Map<string, SimClient>();
  #nodes = 0;

  constructor(world: Simulator, scenario: Scenario, history: ClientHistory, report: ReportViolation) {
    this.#world = world;
    this.#scenario = scenario;
    this.#history = history;
    this.#report = report;
    for (const name of clientsOf(scenario)) world.addHost({ name, boot: () => this.#clients.get(name)! });
  }

  creates(count: number, every: Millis): Step[] {
    return Array.from({ length: count }, (_, i) => ({ at: i * every, op: "create", path: `/n${++this.#nodes}` }));
  }

  /** Runs `steps` in a new client process, after ending the previous one for that ensemble. */
  run(
    servers: readonly string[],
    steps: readonly Step[],
  ): { readonly isDone: () => boolean; readonly end: () => void } {
    const name = this.#scenario.procedure!.clones?.includes(servers[0]!) === true ? "client2" : "client1";
    const host = this.#world.host(name);
    const prng = this.#world.fork(`${name} ${host.runs}`);
    const end = (): void => host.crash(undefined, prng);
    end();
    const client = new SimClient({
      ...DEFAULT_CLIENT,
      name,
      servers: new Map(servers.map((server) => [server, clientAddressOf(server)])),
      prng,
      program: new Script(steps),
      history: this.#history,
      report: this.#report,
      readOnly: false,
    });
    this.#clients.set(name, client);
    host.start();
    return { isDone: () => client.settled, end };
  }
}
