/** The mutual-exclusion check, for simulated processes (testing/properties/exclusive.ts) and external ones (real/chaos/sections.ts). */
import type { Millis } from "../../core/actor.ts";

export interface Inside {
  readonly name: string;
  readonly kind: string;
  readonly since: Millis;
  readonly paused: boolean;
  /** Time since its last pause ended. */
  readonly awake: Millis;
}

/**
 * Describes a violation: running holders of a critical section whose kinds (reader, writer) do not `fit` together. A
 * holder is ignored for `grace` ms after a pause. Undefined if there is none.
 */
export function overlapOf(
  inside: readonly Inside[],
  grace: Millis,
  fits: (kinds: readonly string[]) => boolean,
): string | undefined {
  const acting = inside.filter(({ paused, awake }) => !paused && awake >= grace);
  if (acting.length < 2 || fits(acting.map(({ kind }) => kind))) return undefined;
  const names = acting.map(({ name, kind, since }) => `${name} (${kind === "" ? "" : `${kind}, `}since ${since} ms)`);
  return `${names.slice(0, -1).join(", ")} and ${names.at(-1)} are ${acting.length > 2 ? "all" : "both"} in`;
}
