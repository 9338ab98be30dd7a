/**
 * `vivarium/testing`: runs your code against a simulated ensemble, under seeded faults. `simulate` runs the test,
 * `World` starts processes and injects faults, and properties such as `exclusive` say what must hold. See
 * docs/testing/writing-tests.md.
 *
 * ```js
 * await simulate({ runs: 100 }, (world) => {
 *   const section = exclusive(world, "the lock");
 *   const main = async ({ connect, sleep }) => withMyLock(await connect(), () => section.run(() => sleep(500)));
 *   for (const name of ["ann", "bob"]) world.process(name, main, { restartAfter: 100 });
 * });
 * ```
 */
import "./register.ts";

export type { ConnectOptions, Environment } from "./process/environment.ts";
export { exclusive } from "./properties/exclusive.ts";
export type { Exclusive, ExclusiveOptions } from "./properties/exclusive.ts";
export { CLIENT_FAULTS } from "./faults/faults.ts";
export type { KnownFinding } from "./base/known.ts";
export { always, converges, eventually, linearizable, never, noOrphans, sometimes } from "./properties/properties.ts";
export type { EventuallyOptions } from "./properties/properties.ts";
export { simulate } from "./simulate/simulate.ts";
export type { SimulateOptions } from "./simulate/options.ts";
export { SimulationError } from "./report/simulation-error.ts";
export type { Main, ProcessOptions, SimulatedProcess } from "./process/simulated-process.ts";
export type { NodeSeen } from "./base/tree.ts";
export type { Violation } from "./base/violation.ts";
export type { Summary } from "./simulate/coverage.ts";
export type { PlannedFault } from "./faults/faults.ts";
export type { ArmOptions, World } from "./world/world.ts";
export type { ActiveWatch, OpenSession } from "./backend/backend.ts";
