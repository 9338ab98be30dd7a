/** A voter that sends a worse vote has missed the proposal, perhaps while it had a role. It is sent the proposal again. */
export class VoteReminders {
  readonly #reminded: Set<number> = new Set();

  /** True once for each voter and proposal: two voters that rank differently would remind each other forever. */
  take(id: number): boolean {
    if (this.#reminded.has(id)) return false;
    this.#reminded.add(id);
    return true;
  }
}
