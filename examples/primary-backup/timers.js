// Named timers on top of an actor's single deadline.
/** @import { Context } from "vivarium/core" */

export class Timers {
  /** @type {Map<string, { due: number, action: (cx: Context) => void }>} */
  #timers = new Map();

  /**
   * Replaces the timer of this name.
   * @param {string} name
   * @param {number} due A value of `cx.now`.
   * @param {(cx: Context) => void} action
   */
  set(name, due, action) {
    this.#timers.set(name, { due, action });
  }

  /** @param {string} name */
  cancel(name) {
    this.#timers.delete(name);
  }

  /** Return it from the actor's `deadline`. */
  deadline() {
    return Math.min(...Array.from(this.#timers.values(), ({ due }) => due));
  }

  /**
   * Call it in `onDeadline`. It runs one timer, and the host calls again if another is due.
   * @param {Context} cx
   */
  onDeadline(cx) {
    for (const [name, { due, action }] of this.#timers) {
      if (due > cx.now) continue;
      this.#timers.delete(name);
      return action(cx);
    }
  }
}
