/**
 * Decides whether a fault explains an error that ended a process. A restart is the right answer to a lost connection, an
 * expired session or an outage. After any other error, it may hide a bug. An error is judged by its code if it has one that
 * the kit knows, and otherwise by what the runtime had delivered to the process.
 */
import { Code, codeName } from "../../core/protocol/codes.ts";
import { LOSS_CODES, ProcessExit, wrappedIn } from "../base/errors.ts";
import { TIMEOUT_MIN } from "../runtime/process-actor.ts";
import type { Circumstances } from "./circumstances.ts";

/** A timer of this length is more likely a time limit than a step of work, after which a process checks for a loss. */
const LONG_WAIT = 2000;

/** The innermost error in `thrown` that no fault is known to explain, as a list of one. Empty if faults explain all of it. */
export function unexplainedIn(thrown: unknown, circumstances: Circumstances): unknown[] {
  const seen = new Set<unknown>();
  const search = (error: unknown, outer: readonly unknown[]): unknown[] => {
    if (seen.has(error)) return [];
    seen.add(error);
    // An error may be its own cause.
    const chain = [...outer, error];
    const inner = wrappedIn(error).filter((one) => !chain.includes(one));
    // A wrapper of several errors may have the code of one of them, and the others need an explanation too.
    if (circumstances.hasFaults && inner.length <= 1) {
      if (judgeByCode(error, circumstances) ?? (inner.length === 0 && judgeByOrigin(error, circumstances))) return [];
    }
    return inner.length === 0 ? [error] : inner.flatMap((one) => search(one, chain));
  };
  return search(thrown, []).slice(0, 1);
}

/** Undefined if the error has no code that tells. */
function judgeByCode(error: unknown, { actor, wasDisturbed }: Circumstances): boolean | undefined {
  if (error instanceof ProcessExit) return undefined;
  const { code: given, errno, name, path, message = error } = Object(error) as Record<string, unknown>;
  // Other clients have ZooKeeper's numbers as their codes.
  const own = typeof given === "number" && given < 0 ? codeName(given) : typeof given === "string" ? given : "";
  const isOfCall = errno !== undefined || Object.hasOwn(Code, own);
  // An error that was passed on as text still quotes its code.
  const code = LOSS_CODES.exec(isOfCall || typeof message !== "string" ? own : `${own} ${message}`)?.[0];
  // A client also refuses calls with this code after `close`. The runtime does not see a session behind a proxy.
  if (code === "SESSIONEXPIRED") return wasDisturbed || actor.hasPeers;
  if (code !== undefined || name === "LostError") return true;
  // The end of a session deletes the nodes that it has created.
  return isOfCall ? own === "NONODE" && wasDisturbed && actor.calls.isOwnEphemeral(String(path)) : undefined;
}

function judgeByOrigin(error: unknown, circumstances: Circumstances): boolean {
  const { turn, losses, isDisconnected } = circumstances.originOf(error);
  const isAbort = circumstances.actor.deliveries.aborts.has(error) || Object(error).name === "AbortError";
  if (circumstances.isStopping && (isAbort || error instanceof ProcessExit)) return true;
  if (circumstances.isCutOff || (isDisconnected && losses.length > 0)) return true;
  if (turn.kind === "timer") {
    if (circumstances.isReplyOverdue || circumstances.hasJustResumed) return true;
    const mayBeLimit = turn.isLimit || turn.delay >= TIMEOUT_MIN;
    if (mayBeLimit && circumstances.calmBefore(turn) < turn.delay / 2) return true;
    // An earlier loss does not explain why the process then timed out on a healthy connection.
    if (turn.isLimit) return false;
    if (turn.delay >= LONG_WAIT) return losses.some(({ kind }) => kind === "lock");
  }
  return (losses.length > 0 && turn.kind !== "event") || circumstances.hasReadEarlierTime;
}
