/**
 * Detects a promise that resumes a killed or paused process because another process settles it. The test kit cannot stop a
 * promise's reactions. The hooks are slow, so they run only in some runs.
 */
import { promiseHooks } from "node:v8";
import { userLine } from "./origin.ts";
import type { ProcessActor } from "./process-actor.ts";
import { running } from "./process-actor.ts";

/** Returns a function that ends the search. */
export function findSharedPromises(isOfRun: (process: ProcessActor) => boolean): () => void {
  const owners = new WeakMap<object, ProcessActor>();
  /** Reactions to a promise that their process did not create, with the line of each. */
  const reactions = new WeakMap<object, string>();
  const report = ({ name, alive, warnings }: ProcessActor, how: string, place: string): void =>
    warnings.raise("shared-promise", { name, state: alive ? "paused" : "down", how, place });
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
        report(owners.get(promise)!, "it awaits a promise that another process settles", line);
    },
    settled(promise) {
      const owner = owners.get(promise);
      const other = owner?.isFrozen === true ? running() : undefined;
      const line = other === undefined || other === owner ? undefined : userLine();
      if (line !== undefined) report(owner!, `${other!.name} settles one of its promises`, line);
    },
  }) as () => void;
}
