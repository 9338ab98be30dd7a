import * as fc from "fast-check";

/** `fc.check`, which fast-check 5 does not have. */
export function check(property, parameters) {
  return new Promise<fc.RunDetails<unknown>>((resolve) => {
    const plugins = [() => ({ onAllRunsComplete: resolve })];
    fc.assert(property, { ...parameters, plugins }).catch(() => {});
  });
}
