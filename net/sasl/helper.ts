/**
 * Runs GSSAPI exchanges in a child process, helper-main.ts. A thread would not do: a call that waits for the KDC cannot
 * be interrupted, and Node does not exit before its threads have returned.
 */
import { fork } from "node:child_process";
import type { ChildProcess } from "node:child_process";
import type { Socket } from "node:net";
import { EMPTY_TOKEN, STEP_PENDING } from "../../core/protocol/sasl.ts";
import { standardErrorQueue } from "../logging/log-output.ts";
import { IS_SOURCE, packageFile } from "../system/package-files.ts";
import type { GssExchange, GssResult, GssRole } from "./gssapi-exchanges.ts";

export interface HelperRequest {
  /** The key of the helper's thread that runs this request. */
  readonly thread: string;
  readonly exchange: number;
  readonly role: GssRole;
  /** Undefined ends the exchange, and gets no reply. */
  readonly token: Uint8Array | undefined;
}
export interface HelperReply {
  readonly thread: string;
  readonly outcome: Uint8Array | GssResult;
}
interface Step {
  readonly request: HelperRequest;
  outcome?: Uint8Array | GssResult;
}

/** One helper for each Kerberos environment (`KRB5*` variables), which a child process inherits only when it starts. */
const helpers = new Map<string, Helper>();
let exchanges = 0;

/** Yields `STEP_PENDING` while it waits for the helper. */
export function* runInHelper(role: GssRole, first: Uint8Array = EMPTY_TOKEN): GssExchange {
  let helper: Helper;
  try {
    helper = currentHelper();
  } catch (error) {
    return {
      ok: false,
      reason: `the Kerberos helper process cannot start: ${(error as Error).message.split("\n")[0]}`,
    };
  }
  const exchange = { thread: JSON.stringify(role), exchange: exchanges++, role };
  let step: Step | undefined;
  try {
    for (let token = first; ;) {
      // Copy the token, because the caller reuses its buffer.
      helper.submit((step = { request: { ...exchange, token: new Uint8Array(token) } }));
      while (step.outcome === undefined && helper.failure === undefined) yield STEP_PENDING;
      const outcome = step.outcome ?? helper.failure!;
      if ("ok" in outcome) return outcome;
      token = yield outcome;
    }
  } finally {
    if (step !== undefined) helper.release(step);
  }
}

function currentHelper(): Helper {
  const key = JSON.stringify([process.cwd(), Object.entries(process.env).filter(([name]) => name.startsWith("KRB5"))]);
  let helper = helpers.get(key);
  if (helper === undefined || helper.failure !== undefined) helpers.set(key, (helper = new Helper()));
  return helper;
}

class Helper {
  /** Set once the process has ended. */
  failure: GssResult | undefined;
  readonly #child: ChildProcess;
  /** Steps by thread. Only the first has been sent, so abandoned logins do not pile up behind a silent KDC. */
  readonly #queues = new Map<string, Step[]>();

  constructor() {
    const program = packageFile(IS_SOURCE ? "net/sasl/helper-main.ts" : "dist/net/sasl/helper-main.js");
    if (program === undefined)
      throw new Error("a bundle does not contain it; install the packages vivarium-client and koffi beside the bundle");
    this.#child = fork(program, {
      execArgv: ["--disable-sigusr1"],
      serialization: "advanced",
      // Inheriting a pipe makes it blocking for this process too, and with 2>&1 that is the log.
      stdio: ["ignore", "ignore", "pipe", "ipc"],
    });
    const errors = this.#child.stderr as Socket | null;
    errors?.setEncoding("utf8").on("data", (text: string) => standardErrorQueue().write(text));
    errors?.unref();
    const fail = (why: string): void => {
      this.failure ??= { ok: false, reason: `the Kerberos helper process failed: ${why}` };
    };
    this.#child
      .on("message", (reply: HelperReply) => this.#onReply(reply))
      .on("error", (error) => fail(error.message))
      .on("exit", (code, signal) => fail(signal ?? `exit code ${code}`));
    // It ends when this process does.
    this.#child.unref();
    this.#child.channel?.unref();
  }

  submit(step: Step): void {
    const queue = this.#queues.get(step.request.thread) ?? [];
    this.#queues.set(step.request.thread, queue);
    if (queue.push(step) === 1) this.#send(step.request);
  }

  /** Ends the exchange whose last step this is. */
  release(step: Step): void {
    const queue = this.#queues.get(step.request.thread)!;
    const position = queue.indexOf(step);
    if (position > 0) queue.splice(position, 1);
    this.#send({ ...step.request, token: undefined });
  }

  #onReply({ thread, outcome }: HelperReply): void {
    const queue = this.#queues.get(thread)!;
    queue.shift()!.outcome = outcome;
    if (queue[0] !== undefined) this.#send(queue[0].request);
  }

  #send(request: HelperRequest): void {
    if (this.#child.connected) this.#child.send(request);
  }
}
