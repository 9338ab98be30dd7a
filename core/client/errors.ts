import { requireKnownOptions } from "../base/options.ts";
import type { OptionNames } from "../base/options.ts";
import { Code, codeName } from "../protocol/codes.ts";
import { recognizeCopies } from "./copies.ts";

/** ZooKeeper's name of a reply code, such as `NONODE` or `BADVERSION`. */
export type CodeName = keyof typeof Code;

/**
 * The error of a failed call. `code` tells the cases apart, as on Node's system errors (Java: KeeperException).
 *
 * Its `stack` lists only the callers that `await` the call.
 */
export class ZooKeeperError extends Error {
  /** ZooKeeper's name of the code; `code N` for one that this client does not know. */
  readonly code: CodeName | (string & {});
  /** ZooKeeper's number of the code: `NONODE` is -101. */
  readonly errno: number;
  /** The path of the call, as the caller spelled it. */
  readonly path: string | undefined;
  /**
   * The request was sent but not answered, so it may have been applied. A retry must expect the first attempt's effect:
   * NODEEXISTS, BADVERSION, NONODE or a second sequential node.
   */
  readonly outcomeUnknown: boolean;
  /** The specific cause, if more is known than the code. */
  readonly detail: string | undefined;

  constructor(errno: number, path?: string, detail?: string, outcomeUnknown: boolean = false) {
    super(messageOf(errno, path, detail, outcomeUnknown));
    this.name = "ZooKeeperError";
    this.code = codeName(errno);
    this.errno = errno;
    this.path = path;
    this.outcomeUnknown = outcomeUnknown;
    this.detail = detail;
  }
}

/** One operation's part in a transaction that failed. */
export interface FailedOperation {
  /** `OK` before the failed operation, that operation's own code, and `RUNTIMEINCONSISTENCY` after it. */
  readonly code: CodeName | (string & {});
  /** The code's number. */
  readonly errno: number;
  /** The operation's path. */
  readonly path: string | undefined;
}

/** A transaction failed and nothing was applied. `code` and `path` are those of the failed operation. */
export class TransactionError extends ZooKeeperError {
  /** The index of the failed operation. */
  readonly index: number;
  /** The outcome of each operation, in order. */
  readonly operations: readonly FailedOperation[];

  constructor(index: number, operations: readonly FailedOperation[]) {
    const culprit = operations[index];
    super(culprit?.errno ?? Code.SYSTEMERROR, culprit?.path, `operation ${index} of the transaction`);
    this.name = "TransactionError";
    this.index = index;
    this.operations = operations;
  }
}

recognizeCopies(ZooKeeperError, "ZooKeeperError");
recognizeCopies(TransactionError, "TransactionError");

/** Whether `error` came from this client or its server, with one of `codes` when any are given. */
export function isZooKeeperError(error: unknown, ...codes: readonly CodeName[]): error is ZooKeeperError {
  if (!(error instanceof ZooKeeperError)) return false;
  return codes.length === 0 || codes.some((code) => code === error.code);
}

/** The call got no reply, but the session may still be alive. */
export function isConnectionLost(
  error: unknown,
): error is ZooKeeperError & { code: "CONNECTIONLOSS" | "REQUESTTIMEOUT" } {
  return isZooKeeperError(error, "CONNECTIONLOSS", "REQUESTTIMEOUT");
}

/** An error for a bad argument, raised before anything is sent. */
export function badArguments(detail: string, path?: string): ZooKeeperError {
  return new ZooKeeperError(Code.BADARGUMENTS, path, detail);
}

/** As {@link requireKnownOptions}, and throws `BADARGUMENTS`. */
export function requireOptionNames<T extends object>(
  subject: string,
  options: T | undefined,
  known: OptionNames<NoInfer<T>>,
): void {
  requireKnownOptions(subject, options, known, badArguments);
}

/** Throws `BADARGUMENTS` for a primitive or a signal in place of options: `delete(path, 3)` would ignore the 3. */
export function requireOptions(options: unknown, path?: string): void {
  const isObject = typeof options === "object";
  if (options === undefined || (isObject && (options === null || !("aborted" in options)))) return;
  const examples = '{ mode: "ephemeral" }, { version: 3 } or { signal }';
  throw badArguments(
    `options must be an object, such as ${examples}, not a ${isObject ? "signal" : typeof options}`,
    path,
  );
}

const MEANINGS: Readonly<Partial<Record<CodeName, string>>> = {
  SYSTEMERROR: "the server may be at a limit, such as that of its tree; its log or the leader's says which",
  CONNECTIONLOSS: "there is no connection",
  MARSHALLINGERROR: "the server could not decode the request",
  UNIMPLEMENTED: "the server does not offer this operation",
  BADARGUMENTS: "the arguments are not valid",
  NONODE: "the node does not exist",
  NOAUTH: "the node's ACL does not permit this",
  BADVERSION: "the node has another version",
  NOCHILDRENFOREPHEMERALS: "an ephemeral node cannot have children",
  NODEEXISTS: "the node already exists",
  NOTEMPTY: "the node has children",
  SESSIONEXPIRED: "the session has expired",
  INVALIDACL: "the ACL is not valid",
  AUTHFAILED: "authentication failed",
  NOTREADONLY: "the server is read-only",
  NOWATCHER: "no such watch is set",
  REQUESTTIMEOUT: "no reply came in time",
  RECONFIGDISABLED: "reconfiguration is disabled",
  SESSIONCLOSEDREQUIRESASLAUTH: "the server requires authentication",
  QUOTAEXCEEDED: "the quota would be exceeded",
  THROTTLEDOP: "the server is overloaded",
};

function messageOf(errno: number, path: string | undefined, detail: string | undefined, unknown: boolean): string {
  const name = codeName(errno);
  const where = path === undefined ? "" : ` for ${path}`;
  const meaning = detail ?? MEANINGS[name as CodeName];
  const rest = unknown ? "; the request may have been carried out" : "";
  return `${name}${where}${meaning === undefined ? "" : `: ${meaning}`}${rest}`;
}
