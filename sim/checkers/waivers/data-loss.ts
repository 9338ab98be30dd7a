/**
 * Tracks voters that have lost durable data. Such a voter is harmless if it next joins the established leader of the
 * newest epoch, which restores its history. It endangers committed writes only if it takes part in another epoch first.
 * `fact` receives the servers' protocol events with their arguments: "promised" (acceptedEpoch is durable) and
 * "established" have the epoch in `a`, "elected" the leader's id, and "role" the role in `a` and the epoch in `b`.
 */
import type { FactName } from "../../world/host/facts.ts";
import { ROLE_CODES } from "../../world/host/facts.ts";
import { nameOf } from "../../base/names.ts";

export class DataLoss {
  /** Servers that a quorum may have counted while they lacked data that they had acknowledged. */
  readonly counted: Set<string> = new Set();
  /** Servers that have not served since a loss, and whether each is past its start. */
  readonly #behind = new Map<string, boolean>();
  readonly #promised = new Map<string, number>();
  readonly #elected = new Map<string, string>();
  #newestPromised = 0;
  #newestEstablished = 0;
  #newestLeader = "";

  lost(host: string): void {
    this.#behind.set(host, false);
  }

  fact(host: string, name: FactName, a: number, b: number): void {
    if (name === "established" && a > this.#newestEstablished)
      [this.#newestEstablished, this.#newestLeader] = [a, host];
    if (name === "elected") this.#elected.set(host, nameOf(a));
    if (name === "promised") {
      this.#promised.set(host, a);
      this.#newestPromised = Math.max(this.#newestPromised, a);
    }
    if (name === "recovered" && this.#behind.has(host)) this.#behind.set(host, true);
    if (this.#behind.get(host) !== true) return;
    if (name === "role" && a === ROLE_CODES.following && b > 0) this.#behind.delete(host);
    const isCurrent =
      this.#elected.get(host) === this.#newestLeader &&
      this.#promised.get(host) === this.#newestEstablished &&
      this.#newestPromised === this.#newestEstablished;
    const leads = name === "role" && a === ROLE_CODES.leading;
    if (leads || ((name === "promised" || name === "synced") && !isCurrent)) this.counted.add(host);
  }
}
