/**
 * Finds the fault points on a connection between two processes: HTTP/1 requests and responses, or for other protocols
 * each change of direction.
 */
import type { PointListener } from "./points.ts";

const REQUEST_LINE = /^([A-Z]+ [^\s?]*)\S* HTTP\/1\.[01]\r/;
const LINE_MAX = 2048;

export class Exchanges {
  readonly #peer: string;
  readonly #passes: PointListener;
  /** What the process has sent since the last answer. */
  #asked: string | undefined;
  #isHttp = false;
  #isLost = false;

  constructor(peer: string, passes: PointListener) {
    this.#peer = peer;
    this.#passes = passes;
  }

  /** Called before the bytes are sent. */
  sending(bytes: Buffer): void {
    const peer = this.#peer;
    const request = REQUEST_LINE.exec(bytes.toString("latin1", 0, LINE_MAX))?.[1];
    this.#isHttp ||= request !== undefined;
    if (request === undefined && (this.#isHttp || this.#asked !== undefined)) return;
    this.#asked = request ?? "data";
    this.#passes({ type: "send", text: `${this.#asked} to ${peer}`, peer });
  }

  /** False if the bytes that have arrived are lost. */
  receiving(): boolean {
    const [peer, asked] = [this.#peer, this.#asked];
    this.#asked = undefined;
    if (asked !== undefined)
      this.#isLost ||= this.#passes({ type: "arrival", text: `reply to ${asked} from ${peer}`, peer });
    return !this.#isLost;
  }
}
