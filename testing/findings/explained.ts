/**
 * Decides whether a fault explains an error that ended a process. A restart is the right answer to a lost connection,
 * an expired session or a timeout. After any other error, it may hide a bug.
 */
import { chainOf, isError, ProcessExit, wrappedIn } from "../errors.ts";

/** What had happened to a process when it threw. */
export interface Circumstances {
  /** A fault has struck in this run. */
  readonly hasFaults: boolean;
  /** Since its start, the process has lost a connection to ZooKeeper, or has been paused or told to stop. */
  readonly wasDisturbed: boolean;
  /** It has had no reply from ZooKeeper since then, or one is overdue. */
  readonly isCutOff: boolean;
  /** The paths with which it has created ephemeral nodes, without their sequence numbers. */
  readonly ephemerals: ReadonlySet<string>;
}

/** The codes of ZooKeeper's clients, of Node's sockets and of undici, which may also stand in a message. */
const LOSS_CODES =
  /\b(CONNECTION_?LOSS|SESSION_?(EXPIRED|MOVED)|(OPERATION|REQUEST)_?TIMEOUT|NOT_?READ_?ONLY|ECONN(RESET|REFUSED|ABORTED)|EPIPE|ETIMEDOUT|E(HOST|NET)UNREACH|UND_ERR_(SOCKET|\w*TIMEOUT)|ERR_STREAM_PREMATURE_CLOSE|ERR_HTTP2_(STREAM_CANCEL|GOAWAY_SESSION|INVALID_SESSION))\b/;
/** A recipe's report of a lost lock, and the reason of `AbortSignal.timeout`. */
const LOSS_NAMES = /^(LostError|TimeoutError):/;
/** How code gives up in its own words. */
const GIVING_UP = /\b(timed? ?out|deadline|g[ai]ves? up|giving up|unavailable|unreachable|not connected)\b/i;
/** Code that reports a loss in its own words names what it has lost. */
const RESOURCE = /\b(session|connection|zookeeper|zk|lock|lease|leader(ship)?|permit|registration)\b/i;
const LOSS = /\b(lost|loss|lose|expired|expiry|ended|gone|closed|suspended|disconnected|no longer)\b/i;
/** Vivarium's client refuses calls after `close` with the code of an expired session. */
const CLOSED_CLIENT = /: the client is (closing|closed)/;

/** The innermost error in `thrown` that no fault explains, as a list of one. Empty if faults explain all of it. */
export function unexplainedIn(thrown: unknown, circumstances: Circumstances): unknown[] {
  const seen = new Set<unknown>();
  const search = (error: unknown): unknown[] => {
    if (seen.has(error) || (circumstances.hasFaults && isExplained(error, circumstances))) return [];
    seen.add(error);
    const inner = wrappedIn(error);
    return inner.length === 0 ? [error] : inner.flatMap(search);
  };
  const [culprit] = search(thrown).map((one) => [one]);
  // An error may be its own cause.
  const hasExplanation =
    circumstances.hasFaults && [thrown, ...chainOf(thrown)].some((one) => isExplained(one, circumstances));
  return culprit ?? (hasExplanation ? [] : [thrown]);
}

function isExplained(error: unknown, { wasDisturbed, isCutOff, ephemerals }: Circumstances): boolean {
  if (error instanceof ProcessExit) return isCutOff;
  // A wrapper of several errors may quote one of them, and the others need an explanation too.
  if (wrappedIn(error).length > 1) return false;
  const text = textOf(error);
  if (CLOSED_CLIENT.test(text)) return wasDisturbed;
  if (LOSS_CODES.test(text)) return true;
  // The path of any other reply may contain any word. The end of a session deletes the nodes that it has created.
  if (isError(error) && "errno" in error) {
    const path = String(Reflect.get(error, "path")).replace(/\d{10}$/, "");
    return wasDisturbed && error.code === "NONODE" && [...ephemerals].some((one) => one.endsWith(path));
  }
  const isAbort = /^(AbortError:|disconnected$|expired$)/.test(text);
  if (LOSS_NAMES.test(text) || (isCutOff && GIVING_UP.test(text))) return true;
  return wasDisturbed && (isAbort || (RESOURCE.test(text) && LOSS.test(text)));
}

function textOf(error: unknown): string {
  if (typeof error === "string") return error;
  const { name, message, code } = Object(error) as Record<string, unknown>;
  const [kind = "Error", ...details] = [name, message, code].map((one) => (typeof one === "string" ? one : undefined));
  return `${kind}: ${details.join(" ")}`;
}
