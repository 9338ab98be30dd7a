/**
 * Tracks voters that have lost durable data. Such a voter is harmless if it next joins the established leader of the
 * newest epoch, which restores its history. It endangers committed writes only if it takes part in another epoch first.
 */
import { nameOf } from "../../base/names.ts";
import type { Observer } from "../../faults/fact-listener.ts";
import type { RoleName } from "../../../core/actor.ts";

export class DataLoss implements Observer {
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

  /** Whether the server has lost data, and has not followed a leader since. */
  isBehind(host: string): boolean {
    return this.#behind.has(host);
  }

  onEstablished(host: string, epoch: number): void {
    if (epoch > this.#newestEstablished) [this.#newestEstablished, this.#newestLeader] = [epoch, host];
  }

  onElected(host: string, leader: number): void {
    this.#elected.set(host, nameOf(leader));
  }

  onRecovered(host: string): void {
    if (this.#behind.has(host)) this.#behind.set(host, true);
  }

  onRole(host: string, role: RoleName, epoch: number): void {
    if (this.#behind.get(host) !== true) return;
    if (role === "following" && epoch > 0) this.#behind.delete(host);
    if (role === "leading") this.counted.add(host);
  }

  onPromised(host: string, epoch: number): void {
    this.#promised.set(host, epoch);
    this.#newestPromised = Math.max(this.#newestPromised, epoch);
    this.onSynced(host);
  }

  onSynced(host: string): void {
    const isCurrent =
      this.#elected.get(host) === this.#newestLeader &&
      this.#promised.get(host) === this.#newestEstablished &&
      this.#newestPromised === this.#newestEstablished;
    if (this.#behind.get(host) === true && !isCurrent) this.counted.add(host);
  }
}
