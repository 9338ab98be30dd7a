/**
 * Detects a promise that resumes a killed or paused process because another process settles it. The test kit cannot stop a
 * promise's reactions. The hooks are slow, so they run only in some runs.
 */
import { promiseHooks } from "node:v8";
import { userLine } from "../platform/platform.ts";
import type { ProcessActor } from "./process-actor.ts";
import { running } from "./process-actor.ts";

const ADVICE = "Let processes communicate through ZooKeeper, the network or files, and share only plain data";

/** Returns a function that ends the search. */
export function findSharedPromises(
  isOfRun: (process: ProcessActor) => boolean,
  warn: (text: string) => void,
): () => void {
  const owners = new WeakMap<object, ProcessActor>();
  /** Reactions to a promise that their process did not create, with the line of each. */
  const reactions = new WeakMap<object, string>();
  const report = (process: ProcessActor, how: string): void =>
    warn(`${process.name} went on while it was ${process.alive ? "paused" : "down"}: ${how}. ${ADVICE}.`);
  return promiseHooks.createHook({
    init(promise, parent: object | undefined) {
      const process = running();
      if (process?.variables === undefined || !isOfRun(process)) return;
      owners.set(promise, process);
      const line = parent === undefined || owners.get(parent) === process ? undefined : userLine();
      if (line !== undefined) reactions.set(promise, line);
    },
    before(promise) {
      const line = reactions.get(promise);
      if (line !== undefined && owners.get(promise)!.isFrozen)
        report(owners.get(promise)!, `it awaits a promise that another process settles, at ${line}`);
    },
    settled(promise) {
      const owner = owners.get(promise);
      const other = owner?.isFrozen === true ? running() : undefined;
      const line = other === undefined || other === owner ? undefined : userLine();
      if (line !== undefined) report(owner!, `${other!.name} settles one of its promises, at ${line}`);
    },
  }) as () => void;
}
