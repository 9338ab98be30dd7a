/**
 * The order in which Apache's leader takes a learner's packets. It answers a REVALIDATE on the thread that reads it, while
 * earlier requests still wait for PrepRequestProcessor. Those then find that their learner owns the session again.
 */
import type { Context, Millis } from "../actor.ts";
import { Deque } from "../base/deque.ts";
import { Reader } from "../jute/reader.ts";
import type { Request } from "../pipeline/request.ts";
import type { ServerState } from "../pipeline/state.ts";
import type { Broadcast } from "../zab/leader/broadcast.ts";
import type { LearnerLink } from "../zab/leader/learner-link.ts";
import { LearnerRequests } from "../zab/leader/learner-requests.ts";
import type { LearnerTable } from "../zab/leader/learner-table.ts";

export function plantedRequests(
  state: ServerState,
  broadcast: Broadcast,
  table: LearnerTable,
): LearnerRequests | undefined {
  return state.bugs.revalidateOvertakes ? new QueuedRequests(state, broadcast, table) : undefined;
}

interface Queued {
  readonly link: LearnerLink;
  readonly request: Request;
  readonly body: Reader;
}

/** A request waits until the clock's next millisecond. */
class QueuedRequests extends LearnerRequests {
  readonly #queue = new Deque<Queued>();

  protected override submit(_cx: Context, link: LearnerLink, request: Request, body: Reader): undefined {
    const bytes = body.bytes.slice(body.offset, body.end);
    this.#queue.push({ link, request, body: new Reader(bytes, 0, bytes.length, body.lengthMax) });
  }

  override deadline(): Millis {
    return (this.#queue.peek()?.request.receivedAt ?? Infinity) + 1;
  }

  override onDeadline(cx: Context): void {
    if (cx.now < this.deadline()) return;
    for (let next = this.#queue.shift(); next !== undefined; next = this.#queue.shift())
      super.submit(cx, next.link, next.request, next.body);
  }
}
