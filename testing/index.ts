/**
 * `vivarium/testing`: runs your code against a simulated ensemble, under seeded faults. `simulate` runs the test,
 * `World` starts processes and injects faults, and properties such as `exclusive` say what must hold. See
 * docs/testing.md.
 *
 * ```js
 * await simulate({ runs: 100 }, (world) => {
 *   const section = exclusive(world, "the lock");
 *   const main = async ({ connect, sleep }) => withMyLock(await connect(), () => section.run(() => sleep(500)));
 *   for (const name of ["ann", "bob"]) world.process(name, main, { restartAfter: 100 });
 * });
 * ```
 */
export type { ConnectOptions, Environment } from "./environment.ts";
export { exclusive } from "./exclusive.ts";
export type { Exclusive, ExclusiveOptions } from "./exclusive.ts";
export { CLIENT_FAULTS } from "./faults.ts";
export type { KnownFinding } from "./known.ts";
export { always, converges, eventually, linearizable, never, noOrphans, sometimes } from "./properties.ts";
export type { EventuallyOptions } from "./properties.ts";
export { simulate } from "./simulate.ts";
export type { SimulateOptions } from "./options.ts";
export { SimulationError } from "./report/simulation-error.ts";
export type { Main, ProcessOptions, SimulatedProcess } from "./simulated-process.ts";
export type { NodeSeen } from "./tree.ts";
export type { Violation } from "./violation.ts";
export type { Summary } from "./coverage.ts";
export type { PlannedFault } from "./faults.ts";
export type { ArmOptions, World } from "./world.ts";
export type { ActiveWatch, OpenSession } from "./backend/backend.ts";
