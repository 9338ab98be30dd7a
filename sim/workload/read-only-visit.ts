/**
 * A client's requests to a read-only server (Java: ReadOnlyZooKeeperServer), whose results are known in advance. They
 * stay out of the history, because such a server may lack committed txns or have uncommitted ones
 * (limit: read-only-server).
 */
import { Code } from "../../core/protocol/codes.ts";
import type { Request } from "./steps.ts";

const REQUESTS: readonly (readonly [request: Request, err: number])[] = [
  [{ op: "exists", path: "/" }, Code.OK],
  [{ op: "create", path: "/a" }, Code.NOTREADONLY],
  [{ op: "sync", path: "/" }, Code.NOTREADONLY],
  [{ op: "exists", path: "/zookeeper" }, Code.OK],
];

export class ReadOnlyVisit {
  #answered = 0;
  #zxid: number | undefined;

  /** Sends all requests at once, with xids from 1. */
  constructor(ask: (xid: number, request: Request) => void) {
    for (const [i, [request]] of REQUESTS.entries()) ask(i + 1, request);
  }

  /** Describes a wrong reply; undefined if it is correct. */
  onReply(xid: number, zxid: number, err: number): string | undefined {
    const [request, expected] = REQUESTS[this.#answered++] ?? [];
    if (request === undefined || xid !== this.#answered) return `got reply ${this.#answered} with xid ${xid}`;
    if (err !== expected) return `got the code ${err} instead of ${expected} for ${request.op}`;
    this.#zxid ??= zxid;
    return zxid === this.#zxid ? undefined : `saw the state change from ${this.#zxid} to ${zxid}`;
  }
}
