/**
 * A voter that sends a worse vote than this server's has missed this server's notification, perhaps because it was not
 * LOOKING yet. The election sends the notification again, and this class remembers to whom. In Java that voter waits
 * for the next timeout.
 */
export class VoteReminders {
  readonly #reminded: Set<number> = new Set();

  /** True once per voter and proposed leader, or two voters that rank candidates differently would resend forever. */
  take(id: number): boolean {
    if (this.#reminded.has(id)) return false;
    this.#reminded.add(id);
    return true;
  }
}
