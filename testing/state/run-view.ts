/** What the parts of a run know of the `Runner` that owns them. */
import type { Millis } from "../../core/actor.ts";
import type { Fault } from "../../sim/faults/table.ts";
import type { ActiveWatch, Backend } from "../backend/backend.ts";
import type { ProcessActor } from "../runtime/process-actor.ts";
import type { SimulatedProcess } from "../process/simulated-process.ts";

/** The fields of a `Supervisor` that describe its process. */
interface Supervised {
  readonly process: SimulatedProcess;
  readonly role: string;
  readonly isService: boolean;
  readonly sessions: ReadonlyMap<bigint, Millis>;
}

export interface RunView {
  readonly backend: Backend;
  readonly now: Millis;
  readonly healedAt: Millis;
  readonly servers: readonly string[];
  readonly leader: string | undefined;
  readonly clients: readonly string[];
  readonly testActor: ProcessActor;
  readonly supervisors: readonly Supervised[];
  supervisorOf(name: string): Supervised;
  watches(process?: string): readonly ActiveWatch[];
  scaled(duration: Millis): Millis;
  strike(fault: Fault): void;
}
