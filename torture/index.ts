/**
 * `vivarium/torture`: known failure modes of ZooKeeper client code, as tests for any client. See docs/testing/torture.md.
 *
 * ```js
 * for (const mode of MODES) {
 *   const test = mode.careful(adapter);
 *   if (test) assert.equal(await torture(mode, test, { first: 1, count: 20 }), undefined);
 * }
 * ```
 */
export type { Adapter } from "./adapter.ts";
export type { SessionOptions, NodeRead, NodeStat, Session, SessionState, Watch } from "./session.ts";
export type { Mode, ModeTest, ModePlan } from "./mode.ts";
export { MODES } from "./modes.ts";
export type { Barrier, Cache, Closable, Counter, Held, Latch, Lock, Queue, Recipe, Recipes } from "./recipes.ts";
export { timelineOfSeed, torture } from "./torture.ts";
export type { Failure, Seeds } from "./torture.ts";
export { VIVARIUM } from "./vivarium-client.ts";
