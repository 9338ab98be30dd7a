/**
 * Records each request as the client's program sees it: when it fell due, and when and how it ended. Unlike the calls of
 * a history, it has the requests that were never sent, and one entry for all attempts of a request.
 */
import type { Millis } from "../../core/actor.ts";
import { DefaultMap } from "../base/default-map.ts";
import type { Micros } from "../base/time.ts";
import { MICROS_PER_MILLI } from "../base/time.ts";
import type { Request, Step } from "./steps.ts";
import { isRequest } from "./steps.ts";

export interface Reply {
  readonly err: number;
  readonly body: Uint8Array;
}

export interface LoggedRequest {
  readonly client: string;
  readonly request: Request;
  readonly due: Micros;
  /** Infinity while the program waits for it. */
  ended: Micros;
  wasSent: boolean;
  reply: Reply | undefined;
}

interface Progress {
  /** When the client's last step fell due. */
  due: Micros;
  steps: number;
  readonly open: Map<Request, LoggedRequest>;
}

export class RequestLog {
  readonly taken: LoggedRequest[] = [];
  readonly #clients = new DefaultMap<string, Progress>(() => ({ due: 0, steps: 0, open: new Map() }));
  readonly #now: () => Micros;

  constructor(now: () => Micros) {
    this.#now = now;
  }

  /** `clock` is the time on the client's own clock, which may drift. No step falls due before the one ahead of it. */
  onTaken(client: string, step: Step, clock: Millis): void {
    const progress = this.#clients.of(client);
    const lateBy = clock - step.at;
    const due = (Math.floor(this.#now() / MICROS_PER_MILLI) - lateBy) * MICROS_PER_MILLI;
    progress.due = Math.max(progress.due, due);
    progress.steps++;
    if (!isRequest(step)) return;
    const entry = waiting(client, step, progress.due);
    progress.open.set(step, entry);
    this.taken.push(entry);
  }

  /** This and {@link onEnded} skip what a client sends by itself, such as its credentials after a reconnect. */
  onSent(client: string, request: Request): void {
    const entry = this.#clients.of(client).open.get(request);
    if (entry !== undefined) entry.wasSent = true;
  }

  onEnded(client: string, request: Request, result?: Reply & { readonly answered: Micros }): void {
    const { open } = this.#clients.of(client);
    const entry = open.get(request);
    if (entry === undefined) return;
    open.delete(request);
    entry.ended = this.#now();
    entry.reply = result?.answered === Infinity ? undefined : result;
  }

  /** The requests among a client's steps that it has not come to. */
  notTaken(client: string, steps: readonly Step[]): LoggedRequest[] {
    const progress = this.#clients.of(client);
    let { due } = progress;
    return steps.slice(progress.steps).flatMap((step) => {
      due = Math.max(due, step.at * MICROS_PER_MILLI);
      return isRequest(step) ? waiting(client, step, due) : [];
    });
  }
}

function waiting(client: string, request: Request, due: Micros): LoggedRequest {
  return { client, request, due, ended: Infinity, wasSent: false, reply: undefined };
}
