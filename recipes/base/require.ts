/** Argument checks for callers without a type checker. */
import { usableSignal } from "../../core/client/aborting.ts";
import { badArguments, requireOptionNames, requireOptions } from "../../core/client/errors.ts";
import type { Acl, ZooKeeper } from "../../core/client/index.ts";
import { requireAcl } from "../../core/client/operations.ts";
import { requireKnownOptions, warnOnce } from "../../core/client/options.ts";

/**
 * Options of a recipe's calls that wait. What an abort does depends on the call:
 *
 * - A wait for a lock or barrier deletes its node.
 * - `close`, `release`, `setData` and `current` stop waiting, and their work goes on in the background.
 * - A change of a counter, shared value or queue changes nothing if its write has not been sent. Once the write is
 *   sent, the call ignores the abort and waits for the outcome, at most until the session ends.
 *
 * A closed recipe or an aborted call leaves no watch, listener or receipt node. The requests that remove them are sent
 * in the background. An abort can leave a barrier's `ready` node, which the next round ignores.
 */
export interface AcquireOptions {
  /** Aborts the wait, and removes any node made for it. Use `AbortSignal.timeout(ms)` for a time limit. */
  readonly signal?: AbortSignal | undefined;
}

/** Throws a RangeError unless `value` is a positive integer. */
export function requireCount(name: string, value: number): void {
  if (!Number.isInteger(value) || value < 1) throw new RangeError(`${name} must be a positive integer, not ${value}`);
}

/** Throws a TypeError unless `zk` is a client. A common mistake is to pass a `Sessions` object. */
export function requireClient(zk: ZooKeeper): void {
  if (typeof (zk as Partial<ZooKeeper> | undefined)?.multi === "function") return;
  throw new TypeError(
    "expected a client, like await connect(hosts) or await sessions.current(): this recipe is bound to one session",
  );
}

/** Throws `BADARGUMENTS` for a non-object, such as a timeout in milliseconds, which would otherwise be ignored. */
export function signalOf(method: string, options: AcquireOptions | undefined): AbortSignal | undefined {
  requireOptions(options);
  requireOptionNames(method, options, { signal: true });
  return usableSignal(method, options);
}

/** As {@link signalOf}, but only warns of a non-object: `items.map(offer)` passes an index. */
export function lenientSignalOf(method: string, options: AcquireOptions | undefined): AbortSignal | undefined {
  requireOptionNames(method, options, { signal: true });
  return usableSignal(method, options);
}

/** The signal of a `tryAcquire`. In other libraries that method takes a time to wait. */
export function trySignalOf(options: AcquireOptions | undefined): AbortSignal | undefined {
  const advice = "tryAcquire takes only { signal }. To wait, use acquire({ signal: AbortSignal.timeout(ms) }).";
  if (options !== undefined && typeof options !== "object") warnOnce(advice);
  else requireKnownOptions("tryAcquire", options, { signal: true }, () => badArguments(advice));
  return usableSignal("tryAcquire", options);
}

/** The text of an id or name. Warns unless it is text or a number. */
export function textOf(what: string, value: unknown): string {
  const text = String(value);
  if (typeof value !== "string" && typeof value !== "bigint" && !Number.isFinite(value))
    warnOnce(`Expected text or a number as ${what}. It is used as ${JSON.stringify(text)}.`, what);
  return text;
}

/** The text of `name`. Throws a TypeError unless it can be the name of one node. */
export function nameOf(what: string, name: string | number): string {
  if (name !== undefined && name !== null && /^[^/]+$/.test(String(name))) return textOf(what, name);
  throw new TypeError(`${what} is a node's name, so it must be text without a slash, not ${JSON.stringify(name)}`);
}

/** Throws a TypeError unless `value` is a function. */
export function requireFunction(subject: string, value: unknown): void {
  if (typeof value !== "function")
    throw new TypeError(`${subject} takes a function, not a value of type ${typeof value}`);
}

/** The callback among `options`. Anything but a function is ignored with a warning. */
export function callbackOf<T, Name extends keyof T & string>(
  subject: string,
  options: T,
  name: Name,
): T[Name] | undefined {
  const callback = options?.[name] ?? undefined;
  if (callback === undefined || typeof callback === "function") return callback;
  warnOnce(`${subject} ignores the option "${name}": it is not a function.`);
  return undefined;
}

/** Warns if `check` throws. For an argument that only a new node needs, since the recipe works on existing nodes. */
export function warnIfCannotCreate(subject: string, check: () => unknown): void {
  try {
    check();
  } catch (error) {
    warnOnce(`${subject} will fail to create a node: ${(error as Error).message}`);
  }
}

export function warnOfBadAcl(subject: string, acl: readonly Acl[] | undefined, path: string): void {
  if (acl !== undefined) warnIfCannotCreate(subject, () => requireAcl(acl, path));
}
