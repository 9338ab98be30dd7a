import type { Environment } from "../testing/index.ts";
import type { Recipes } from "./recipes.ts";
import type { SessionOptions, Session } from "./session.ts";

/** Wraps a ZooKeeper client for the failure modes: tests of known client bugs. {@link VIVARIUM} is an example. */
export interface Adapter {
  /** The client's name in reports. */
  readonly name: string;
  /** Resolves once there is a session. Called by code of a simulated process. */
  connect(env: Environment, options: SessionOptions): Promise<Session>;
  /** The client's own recipes. A mode whose recipe is missing is skipped. */
  readonly recipes: Recipes;
}

/** Whether a call was rejected with one of these codes. */
export function isCode(error: unknown, ...codes: readonly string[]): boolean {
  return codes.includes(String((error as { readonly code?: unknown } | undefined)?.code));
}
