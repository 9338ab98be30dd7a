/**
 * A server whose data is damaged or missing sends election notifications with the zxid -1. Java ignores them. Here such
 * a notification also removes the sender's earlier vote, and is logged once.
 */
import type { Context } from "../../actor.ts";
import type { ElectionHost } from "../host.ts";
import type { Algorithm } from "../parts.ts";

export class MissingHistory {
  readonly #logged: Set<number> = new Set();

  onNotification(cx: Context, host: ElectionHost, algorithm: Algorithm, server: number): void {
    if (algorithm.received.delete(server)) algorithm.checkQuorum(cx);
    if (this.#logged.has(server)) return;
    this.#logged.add(server);
    if (host.mayBeNew?.(server)) cx.facts.log("info", "a server is empty, and does not vote yet", { server });
    else cx.facts.log("warn", "a server does not vote, because its data is damaged or missing", { server });
  }
}
