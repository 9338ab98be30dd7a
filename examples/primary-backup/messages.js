// Framing: each message is one line of JSON. A chunk may hold part of a message, or several messages.
/** @import { ConnId, Context } from "vivarium/core" */

const NEWLINE = 10;

/** @template Message */
export class Messages {
  /** @type {Map<ConnId, Buffer>} */
  #unread = new Map();

  /**
   * @param {Context} cx
   * @param {ConnId} conn
   * @param {Message} message
   */
  send(cx, conn, message) {
    cx.send(conn, Buffer.from(`${JSON.stringify(message)}\n`));
  }

  /**
   * Call it in `onReceived`. It decodes only whole lines, because a chunk may end inside a character.
   * @param {ConnId} conn
   * @param {Uint8Array} chunk
   * @returns {Message[]}
   */
  receive(conn, chunk) {
    const bytes = Buffer.concat([this.#unread.get(conn) ?? Buffer.alloc(0), chunk]);
    const end = bytes.lastIndexOf(NEWLINE) + 1;
    this.#unread.set(conn, bytes.subarray(end));
    const lines = bytes.toString("utf8", 0, end).split("\n").slice(0, -1);
    return lines.map((line) => JSON.parse(line));
  }

  /**
   * Call it in `onClosed`.
   * @param {ConnId} conn
   */
  forget(conn) {
    this.#unread.delete(conn);
  }
}
