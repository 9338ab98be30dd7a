/**
 * `vivarium/check`: a linearizability checker for the histories of any system.
 *
 * ```ts
 * import { findOrder, register } from "vivarium/check";
 *
 * const operations = [
 *   { process: "a", called: 1, returned: 2, input: { f: "write", value: 7 } },
 *   { process: "b", called: 3, returned: 4, input: { f: "read" }, output: 8 },
 * ] as const;
 * findOrder({ operations }, register).kind; // "violation"
 * ```
 *
 * A {@link History} is checked against a {@link Model} and gives a {@link Verdict}. See docs/simulator/histories.md.
 */
export { findOrder, verifyOrder } from "./api/functions.ts";
export type { SearchLimits } from "./find-order.ts";
export { FormatError } from "./formats/data-reader.ts";
export { readHistory } from "./formats/read-history.ts";
export type { Recorded } from "./formats/recorded.ts";
export { writeEdn } from "./formats/write-edn.ts";
export { writeJson } from "./formats/json.ts";
export { HistoryError } from "./history.ts";
export type { History, Operation, Process } from "./history.ts";
export { partitionByKey } from "./model.ts";
export type { Model, Part } from "./model.ts";
export { withInitial } from "./models/initial.ts";
export { map } from "./models/map.ts";
export type { MapInput, MapOutput } from "./models/map.ts";
export { multiRegister } from "./models/multi-register.ts";
export type { MultiRegisterInput, RegisterAccess } from "./models/multi-register.ts";
export { mutex } from "./models/mutex.ts";
export type { MutexInput } from "./models/mutex.ts";
export { queue } from "./models/queue.ts";
export type { QueueInput, QueueOutput } from "./models/queue.ts";
export { register } from "./models/register.ts";
export type { RegisterInput, RegisterOutput } from "./models/register.ts";
export { zookeeper } from "./models/zookeeper.ts";
export type { NodeWrite, ZooKeeperInput, ZooKeeperOutput } from "./models/zookeeper-operations.ts";
export type { Value } from "./values.ts";
export type { Linearizable, Undecided, Verdict, Violation } from "./verdict.ts";
