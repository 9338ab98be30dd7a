import { DEFAULT_SERVER_CONFIG } from "../../core/config.ts";
import type { ReportViolation } from "../base/finding.ts";
import type { Ensemble } from "../ensemble/ensemble.ts";
import { clientAddressOf } from "../ensemble/ensemble.ts";
import { sessionTimeoutsOf } from "../scenario/bounds.ts";
import { clientLogin } from "../scenario/credentials.ts";
import type { Scenario } from "../scenario/scenario.ts";
import { clientsOf, DONE_WITHIN, misbehaves } from "../scenario/scenario.ts";
import type { Admin } from "../workload/admin.ts";
import { SimClient } from "../workload/client.ts";
import type { ClientHistory } from "../workload/history.ts";
import { LibraryClient } from "../workload/library/client.ts";
import { Script } from "../workload/program.ts";
import { programOf } from "../workload/recipes.ts";
import type { ScenarioClient } from "../workload/scenario-client.ts";
import { SideConnections } from "../workload/side-connections.ts";

/** Starts a scenario's clients, each on its own host. A client runs its steps, or a recipe such as a lock (`plays`). */
export function startClients(
  scenario: Scenario,
  ensemble: Ensemble,
  history: ClientHistory,
  report: ReportViolation,
  admin?: Admin,
): ScenarioClient[] {
  const { world } = ensemble;
  const servers = new Map(ensemble.names.map((name) => [name, clientAddressOf(name)]));
  const common = { servers, history, report, admin };
  const names = clientsOf(scenario);
  const { juteMaxBuffer: frameMax = DEFAULT_SERVER_CONFIG.juteMaxBuffer } = scenario.config;
  const hasSides = misbehaves(scenario) || scenario.phases?.includes("aftermath") === true;
  return scenario.clients.map((plan, i) => {
    const { steps, plays, pipeline, sessionTimeout, readOnly = false, library, dialect, reconnectDelayMax } = plan;
    const name = names[i]!;
    const takenAt: number[] = [];
    history.stepsTakenAt.set(name, takenAt);
    const program = plays === undefined ? new Script(steps, () => takenAt.push(world.now)) : programOf(plays);
    const side = hasSides ? new SideConnections({ ...common, name, frameMax, sessionTimeout }) : undefined;
    const options = { ...common, name, pipeline, sessionTimeout, prng: world.fork(name), program, side };
    const client =
      library === true
        ? new LibraryClient({
            ...plan,
            ...options,
            // Steps may come after the heal. A recipe repeats a request until it has a reply.
            requestTimeoutUntil: scenario.calmAt + (plays === undefined ? DONE_WITHIN : 0),
            login: plan.sasl === true ? () => clientLogin(options.prng) : undefined,
          })
        : new SimClient({ ...options, readOnly, dialect, reconnectDelayMax, timeouts: sessionTimeoutsOf(scenario) });
    world.addHost({ name, boot: () => side?.around(client) ?? client }).start();
    return client;
  });
}
