/** What an AdminServer command receives and returns. Java: Command, CommandResponse, JsonOutputter. */
import type { IncomingMessage, ServerResponse } from "node:http";
import type { ServerState } from "../../core/pipeline/state.ts";
import type { ServerStatus } from "../../core/server/monitoring/monitor.ts";
import type { Instance } from "../server/instance.ts";
import type { Caller } from "./caller.ts";

export const NOT_SERVING = "This ZooKeeper instance is not currently serving requests";
/** Do not reword: by these words, `vivarium backup restore` knows that a failed restore may still take effect. */
export const OUTCOME_UNKNOWN = "The outcome is unknown";

export type Fields = Readonly<Record<string, unknown>>;

export interface Call extends ServerStatus {
  readonly instance: Instance;
  readonly caller: Caller;
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  readonly query: URLSearchParams;
}
export interface ServingCall extends Call {
  readonly state: ServerState;
}

export interface Command {
  /** The primary name, then aliases. */
  readonly names: readonly string[];
  readonly method?: "POST";
  /** Changes state or hands out node data. See cross-origin.ts. */
  readonly privileged?: true;
  /** Each request gets a line in the audit log, a refused one too. */
  readonly audited?: true;
  readonly run: (call: Call) => Fields | Promise<Fields>;
}

/** Becomes the `error` field of a reply with this HTTP status. */
export class CommandError extends Error {
  readonly status: number;
  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }
}

/** A command that also works without a quorum. */
export function always(names: string, run: Command["run"]): Command {
  return { names: names.split(" "), run };
}

export function serving(names: string, run: (call: ServingCall) => Fields | Promise<Fields>): Command {
  return always(names, (call) => {
    // Apache answers 200 here, and liveness probes rely on it.
    if (call.state === undefined) throw new CommandError(200, NOT_SERVING);
    return run({ ...call, state: call.state });
  });
}

export function privileged(command: Command): Command {
  return { ...command, privileged: true };
}
