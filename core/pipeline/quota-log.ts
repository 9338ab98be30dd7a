/** Logs quota violations in Apache's words, each limit at most once per interval. Java: ZooKeeperServer.checkQuota. */
import type { Context, Millis } from "../actor.ts";
import { KeyedMap } from "../base/keyed-map.ts";
import type { QuotaExcess } from "../tree/quotas.ts";

const INTERVAL: Millis = 10_000;

export class QuotaLog {
  readonly #pending: QuotaExcess[] = [];
  readonly #logged = new KeyedMap<string, true>();
  #forgetAt: Millis = 0;

  note(excess: QuotaExcess): void {
    this.#pending.push(excess);
  }

  flush(cx: Context): void {
    if (this.#pending.length === 0) return;
    if (cx.now >= this.#forgetAt) {
      this.#logged.clear();
      this.#forgetAt = cx.now + INTERVAL;
    }
    for (const { prefix, kind, hard, usage, limit } of this.#pending.splice(0)) {
      const name = `${hard ? "hard" : "soft"}${kind === "count" ? "Count" : "Byte"}Limit`;
      if (this.#logged.has(name + prefix)) continue;
      this.#logged.set(name + prefix, true);
      cx.facts.log("warn", `Quota exceeded: ${prefix} [current ${kind}=${usage}, ${name}=${limit}]`);
    }
  }
}
