/** Lets a server's client ports answer four-letter words while they have no descriptors for clients. */
import type { Socket } from "node:net";
import type { Millis } from "../../core/actor.ts";
import { cite } from "../../core/base/manual.ts";
import { wordOf } from "../../core/protocol/words.ts";
import { DescriptorReserve, numberOf, share } from "./file-descriptors.ts";
import { keyOf } from "./handshakes.ts";
import type { Loans, TcpEvents } from "./tcp.ts";

/** The time that a connection with a lent descriptor has for its TLS handshake and its four-letter word. */
const WORD_WITHIN: Millis = 5000;
const WORD_BYTES = 4;
/** A shortage is reported for so long after a refusal, because the caller may get a descriptor that a client has just freed. */
const SHORTAGE_LASTS: Millis = 5000;

export function createLoans(log: TcpEvents["log"]): Loans {
  return new DescriptorLoans(new DescriptorReserve((message, fields) => log("warn", message, fields)));
}

class DescriptorLoans implements Loans {
  readonly #reserve: DescriptorReserve;
  /** The client ports' connections that use reserved descriptors, oldest first. */
  readonly #loans: Map<string, { readonly socket: Socket; hasAsked: boolean }> = new Map();

  constructor(reserve: DescriptorReserve) {
    this.#reserve = reserve;
  }

  /**
   * As `DescriptorReserve.admits`. Where there is no room for a client, it lends `socket`
   * a reserved descriptor, so that a health check can still ask. Pass the connection to {@link screen} then.
   */
  admitsOrLends(socket: Socket): boolean {
    const open = numberOf(socket);
    if (this.#reserve.hasRoom("client", open) || !this.#reserve.hasRoom("peer", open))
      return this.#reserve.admits(socket, "client");
    // They get half of HTTP's share. Silent connections must not lock out a health check, so the oldest gives way.
    if (this.#loans.size >= share(this.#reserve.limit!, 32, 16)) {
      const loans = [...this.#loans];
      const [key, oldest] = loans.find(([, { hasAsked }]) => !hasAsked) ?? loans[0]!;
      this.#loans.delete(key);
      oldest.socket.destroy();
    }
    const [key, from, loan] = [keyOf(socket), socket.remoteAddress, { socket, hasAsked: false }];
    this.#loans.set(key, loan);
    const timer = setTimeout(() => loan.hasAsked || socket.destroy(), WORD_WITHIN).unref();
    socket.once("close", () => {
      clearTimeout(timer);
      if (this.#loans.get(key) === loan) this.#loans.delete(key);
      if (!loan.hasAsked) this.#reserve.countRefusal("client", from, open);
    });
    return true;
  }

  /**
   * Calls `accept`, unless `socket` has a lent descriptor and does not begin with a four-letter word. It may be the TLS
   * socket above the one that was admitted.
   */
  screen(socket: Socket, accept: () => void): void {
    const loan = this.#loans.size === 0 ? undefined : this.#loans.get(keyOf(socket));
    if (loan === undefined) return accept();
    const drop = (): void => void socket.destroy();
    let first: Buffer = Buffer.alloc(0);
    const onData = (bytes: Buffer): void => {
      first = Buffer.concat([first, bytes]);
      if (first.length < WORD_BYTES) return;
      if (wordOf(first.readInt32BE()) === undefined) return drop();
      loan.hasAsked = true;
      socket.pause().off("data", onData).off("end", drop).off("error", drop).unshift(first);
      accept();
    };
    socket.on("error", drop).on("end", drop).on("data", onData).resume();
  }

  /** For `vivarium status`, whose own connection usually has a lent descriptor during a shortage. */
  get shortage(): string | undefined {
    if (this.#loans.size === 0 && performance.now() >= this.#reserve.refusedAt + SHORTAGE_LASTS) return undefined;
    return `this server is short of file descriptors, and refuses new clients; it may open ${this.#reserve.limit!} files. Follow ${cite("fileDescriptors")}`;
  }
}
