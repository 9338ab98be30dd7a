/** What an import has done, and where it has failed. */
import { isConnectionLost, isZooKeeperError } from "../../core/client/errors.ts";
import type { Journal } from "./journal.ts";
import type { Session } from "./live.ts";
import { ATTEMPTS, inWindow } from "./live.ts";
import type { Plan } from "./plan.ts";
import type { Reason } from "./table.ts";
import { LOG_IN } from "./table.ts";

export interface Import extends Session {
  readonly journal: Journal;
  readonly plan: Plan;
  readonly outcome: Outcome;
}

export class Outcome {
  created = 0;
  appended = 0;
  readonly overwritten: Set<string> = new Set();
  /** Nodes that another client has created, changed or deleted since the preview. They stay so. */
  readonly overtaken: Set<string> = new Set();
  readonly renumbered: { readonly path: string; readonly to: string }[] = [];
  readonly advanced: Record<"counters" | "versions", number> = { counters: 0, versions: 0 };
  /** `error` is a server's code, or DISPLACED, DOUBTFUL, NEWER, OVERLIMIT, BEHIND, UNMOVABLE or UNREADABLE. */
  readonly failed: { readonly path: string; readonly error: string; readonly kind: string }[] = [];
  /** The first message for each kind and error, by `KIND ERROR`. */
  readonly messages: Map<string, string> = new Map();

  fail(kind: string, path: string, { code, message }: Reason): void {
    this.failed.push({ path, error: code, kind });
    const advice = code === "NOAUTH" ? `. ${LOG_IN}` : "";
    if (!this.messages.has(`${kind} ${code}`)) this.messages.set(`${kind} ${code}`, message + advice);
  }
}

/** Acts on the items in order, and repeats those that have lost their connection. */
export async function attemptEach<Item extends { readonly path: string }>(
  { zk, signal, outcome }: Import,
  kind: string,
  items: Iterable<Item>,
  act: (item: Item) => Promise<unknown>,
): Promise<void> {
  const attempt = (item: Item, count: number): Promise<unknown> =>
    act(item).catch(async (error: unknown) => {
      if (!isZooKeeperError(error) || zk.over) throw error;
      if (!isConnectionLost(error) || count === ATTEMPTS) return outcome.fail(kind, item.path, error);
      await zk.sync("/", { signal, retry: true });
      if (count === 1) return again.push(item);
      return attempt(item, count + 1);
    });
  const again: Item[] = [];
  await inWindow(items, (item) => attempt(item, 1));
  // One at a time, because a request that makes the server close the connection fails all others in flight.
  for (const item of again) await attempt(item, 2);
}
