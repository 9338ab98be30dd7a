/**
 * The servers that have acknowledged something, and whether they are a quorum of every relevant configuration: one, or
 * two while a reconfiguration is pending (Java: SyncedLearnerTracker).
 */
import type { QuorumConfig } from "./config.ts";
import type { Audit } from "../verify.ts";

export class AckSet {
  #configs: readonly QuorumConfig[];
  /** An array is faster than a Set for so few. Includes non-voters, since a later configuration may count them. */
  readonly #ids: number[] = [];
  #complete = false;

  /** `configs` is not copied and not changed. */
  constructor(configs: readonly QuorumConfig[]) {
    this.#configs = configs;
  }

  get complete(): boolean {
    return this.#complete;
  }

  add(id: number): void {
    if (this.#ids.includes(id)) return;
    this.#ids.push(id);
    if (!this.#complete) this.#count();
  }

  /** Withdraws the ACK of `id`. */
  remove(id: number): void {
    const at = this.#ids.indexOf(id);
    if (at < 0) return;
    this.#ids.splice(at, 1);
    this.#count();
  }

  has(id: number): boolean {
    return this.#ids.includes(id);
  }

  /** In the order in which they came. */
  ids(): readonly number[] {
    return this.#ids;
  }

  /** From now on only these configurations need a quorum. The array is not copied and not changed. */
  decideBy(configs: readonly QuorumConfig[]): void {
    this.#configs = configs;
    this.#count();
  }

  #count(): void {
    let complete = this.#configs.length > 0;
    for (const config of this.#configs) complete &&= config.containsQuorum(this.#ids);
    this.#complete = complete;
  }

  /** @internal */
  verify(audit: Audit): void {
    audit.equal(
      "whether ACKs are a quorum",
      this.#complete,
      this.#configs.every((config) => config.containsQuorum(this.#ids)),
    );
  }
}
