/** Reads the state that jest keeps in the globals of a test file. */
import type { ExpectState } from "./vitest.ts";

interface JestState extends ExpectState {
  /** The test whose code is running, also among concurrent tests. Older versions lack it. */
  currentTestIdentity?(): object | undefined;
}

export type JestListener = (
  event: { readonly name: string; readonly test?: { readonly errors: unknown[] } },
  state: { readonly unhandledErrors: unknown[] },
) => void;

const MATCHERS = Symbol.for("$$jest-matchers-object");
const LISTENERS = Symbol.for("EVENT_HANDLERS");

/** What `expect.getState()` returns. Undefined under another runner. */
export function jestState(): JestState | undefined {
  // vitest has this global too, without the field.
  return (Reflect.get(globalThis, MATCHERS) as { readonly state?: JestState } | undefined)?.state;
}

/** The matchers that every `expect` of jest uses, by name. */
export function jestMatchers(): object {
  return (Reflect.get(globalThis, MATCHERS) as { readonly matchers?: object }).matchers ?? {};
}

/** The listeners for the events of jest-circus. Undefined before jest 30. */
export function jestListeners(): JestListener[] | undefined {
  return Reflect.get(globalThis, LISTENERS) as JestListener[] | undefined;
}
