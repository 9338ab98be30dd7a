/** Recognizes a four-letter word at the start of a connection, and sends its answer. monitoring/monitor.ts makes the answers. */
import type { Context } from "../../actor.ts";
import type { ServerConfig } from "../../config.ts";
import { REQUEST_WORK } from "../../limits.ts";
import { TEXT_WORK } from "../../pipeline/backlog.ts";
import type { Replies } from "../../pipeline/replies.ts";
import type { ServerStats } from "../../pipeline/stats.ts";
import type { Word } from "../../protocol/words.ts";
import { wordOf } from "../../protocol/words.ts";
import { isWhitelisted } from "../monitoring/four-letter-words.ts";
import type { ClientLink } from "./connection.ts";
import { Hold } from "./connection.ts";
import type { ClientOutput } from "./output.ts";
import type { Turns } from "./turns.ts";

/** The answer to a four-letter word is not ready yet, and will be passed to {@link ClientWords.answerLater}. */
export const LATER: unique symbol = Symbol("later");
/** Undefined closes the connection without a byte. A generator is run in slices, over several turns. */
export type WordAnswer = string | Generator<string> | typeof LATER | undefined;

export interface WordParts {
  readonly config: ServerConfig;
  readonly stats: ServerStats;
  readonly replies: Replies;
  readonly output: ClientOutput;
  readonly turns: Turns;
  readonly answer: (cx: Context, link: ClientLink, word: Word, rest: Uint8Array) => WordAnswer;
  readonly close: (cx: Context, link: ClientLink) => void;
  readonly pause: (cx: Context, link: ClientLink) => void;
  readonly dropInput: (link: ClientLink) => void;
}

export class ClientWords {
  readonly #parts: WordParts;

  constructor(parts: WordParts) {
    this.#parts = parts;
  }

  /** True when the connection began with a four-letter word, or may yet turn out to. */
  take(cx: Context, link: ClientLink): boolean {
    const first = link.frames.peekInt();
    if (first === undefined) return true;
    const word = wordOf(first);
    if (word === undefined) return false;
    const { config, stats, turns } = this.#parts;
    const rest = link.frames.unread().subarray(4);
    if (word === "stmk" && rest.length < 8 && isWhitelisted(word, config)) return true;
    if (turns.admit(link, REQUEST_WORK)) {
      stats.packetsReceived++;
      link.packetsReceived++;
      const answer = this.#parts.answer(cx, link, word, rest);
      if (answer === LATER) link.holds |= Hold.word;
      else this.#send(cx, link, answer);
    }
    // `nc -N` and Apache's own client half-close at once. Reading that would end the connection before the answer.
    if (link.holds !== 0) this.#parts.pause(cx, link);
    return true;
  }

  /** The answer to a four-letter word that needed disk reads. */
  answerLater(cx: Context, link: ClientLink, answer: string | Generator<string>): void {
    if (!link.closed) this.#send(cx, link, answer);
  }

  #send(cx: Context, link: ClientLink, answer: Exclude<WordAnswer, typeof LATER>): void {
    const { stats, turns, replies, output, close, dropInput } = this.#parts;
    if (answer === undefined) return close(cx, link);
    stats.packetsSent++;
    if (typeof answer === "string") {
      turns.spend(REQUEST_WORK + answer.length * TEXT_WORK);
      replies.text(cx, link.conn, answer);
      return close(cx, link);
    }
    link.phase = "closing";
    dropInput(link);
    output.stream(cx, link, answer);
  }
}
