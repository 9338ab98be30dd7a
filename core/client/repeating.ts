/**
 * Retries calls after a connection loss, without ever applying a write twice.
 *
 * A read can always be repeated. A repeated write could undo another client's later create or delete, which no version
 * guards against. But an applied write sets the node's mzxid, or its parent's pzxid, above every zxid that this client
 * had seen. So a write is repeated only if that field is still older. Otherwise it rejects with `outcomeUnknown`.
 */
import type { Zxid } from "../base/zxid.ts";
import { Writer } from "../jute/writer.ts";
import { requestType } from "../protocol/op-codes.ts";
import type { Stat } from "../protocol/data.ts";
import type { Completion } from "./calls.ts";
import type { Client } from "./client.ts";
import { isZooKeeperError } from "./errors.ts";
import { exists, sync } from "./operations.ts";
import type { Operation } from "./operations.ts";
import { parentOf } from "./paths.ts";

export interface Repeater {
  readonly client: Client;
  readonly submit: <T>(operation: Operation<T>, completion: Completion<T>) => void;
  /** Runs `f` when the event that is under way has ended: completions must not call the client. */
  readonly later: (f: () => void) => void;
}

/** A request fails after this many connection losses, because it may cause them, as with a reply that is too long. */
export const LOSSES_MAX = 5;

/** Submits `operation` until it has an outcome, at most once for each connection. */
export function submitRepeatedly<T>(repeater: Repeater, operation: Operation<T>, completion: Completion<T>): void {
  const { client, submit, later } = repeater;
  const harmless = requestType(operation.type)?.retry === "always" || operation.checksOnly === true;
  const request = harmless ? operation : encodedOnce(operation);
  const before = client.lastZxidSeen;
  let losses = 0;
  const each: Completion<T> = {
    resolve: (value) => completion.resolve(value),
    reject(error) {
      const isTransient = isZooKeeperError(error, "CONNECTIONLOSS", "REQUESTTIMEOUT") && !client.over;
      if (error.outcomeUnknown) losses++;
      if (!isTransient || losses === LOSSES_MAX || each.withdrawn!()) return completion.reject(error);
      // The caller may abort while the node's zxid is being checked.
      const again = (): void => {
        if (!each.withdrawn!()) submit(request, each);
      };
      if (harmless || !error.outcomeUnknown) return later(again);
      later(() =>
        checkApplied(repeater, operation, before, (found) => (found ? completion.reject(error) : later(again))),
      );
    },
    withdrawn: () => completion.withdrawn?.() === true,
  };
  submit(request, each);
}

/** Reports whether `operation` may have been applied: the zxid that it would set is newer than `before`, or unknown. */
function checkApplied(
  repeater: Repeater,
  { type, path, recursive }: Operation<unknown>,
  before: Zxid,
  done: (found: boolean) => void,
): void {
  const retry = requestType(type)?.retry;
  const onParent = retry === "pzxid";
  const place = path === undefined ? undefined : onParent ? parentOf(path) : path;
  if (place === undefined || !(onParent || retry === "mzxid")) return done(true);
  const reject = (): void => done(true);
  const look = (at: string): void =>
    submitRepeatedly<Stat | null>(repeater, exists(at), {
      resolve(stat) {
        // Had the parent existed since, its deletion would show in the nearest ancestor that is left.
        const above = stat === null && recursive === true ? parentOf(at) : undefined;
        if (above !== undefined) repeater.later(() => look(above));
        else done(stat === null || (onParent ? stat.pzxid : stat.mzxid) > before);
      },
      reject,
    });
  // When sync returns, the leader has decided every request from the lost connection. It accepts no more from there,
  // because the session has moved (Java: SessionMovedException).
  const resolve = (): void => repeater.later(() => look(place));
  submitRepeatedly(repeater, sync(place), { resolve, reject });
}

/** Every retry sends the same bytes, even if the caller changes its buffers. */
export function encodedOnce<T>(operation: Operation<T>): Operation<T> {
  let body: Uint8Array | undefined;
  return {
    ...operation,
    write(w, root) {
      if (body === undefined) {
        const own = new Writer();
        operation.write(own, root);
        body = own.take();
      }
      w.raw(body);
    },
  };
}
