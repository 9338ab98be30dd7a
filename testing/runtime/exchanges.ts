/**
 * Finds the fault points (places where a fault can be injected) on a connection between two simulated processes: each
 * HTTP/1 request and response, or for other protocols each change of direction.
 */
import type { PointListener } from "./points.ts";

const REQUEST_LINE = /^([A-Z]+ [^\s?]*)\S* HTTP\/1\.[01]\r/;
const LINE_MAX = 2048;

export class Exchanges {
  readonly #peer: string;
  readonly #onPoint: PointListener;
  /** The request that the process has sent and that has no answer yet. */
  #pendingRequest: string | undefined;
  #isHttp = false;
  #isLost = false;

  constructor(peer: string, onPoint: PointListener) {
    this.#peer = peer;
    this.#onPoint = onPoint;
  }

  get awaitsAnswer(): boolean {
    return this.#pendingRequest !== undefined;
  }

  /** Called before the bytes are sent. */
  sending(bytes: Buffer): void {
    const peer = this.#peer;
    const request = REQUEST_LINE.exec(bytes.toString("latin1", 0, LINE_MAX))?.[1];
    this.#isHttp ||= request !== undefined;
    if (request === undefined && (this.#isHttp || this.#pendingRequest !== undefined)) return;
    this.#pendingRequest = request ?? "data";
    this.#onPoint({ type: "send", text: `${this.#pendingRequest} to ${peer}`, peer });
  }

  /** False if the bytes that have arrived are lost. */
  receiving(): boolean {
    const [peer, request] = [this.#peer, this.#pendingRequest];
    this.#pendingRequest = undefined;
    if (request !== undefined)
      this.#isLost ||= this.#onPoint({ type: "arrival", text: `reply to ${request} from ${peer}`, peer });
    return !this.#isLost;
  }
}
