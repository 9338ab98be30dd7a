/** Reads real servers' trees synchronously: the caller's thread blocks while tree-reader.ts reads. */
import { once } from "node:events";
import { MessageChannel, receiveMessageOnPort, Worker } from "node:worker_threads";
import type { MessagePort } from "node:worker_threads";
import { programFile } from "../program.ts";

export interface SeenNode {
  /** As UTF-8. */
  readonly data: string | null;
  readonly version: number;
  readonly czxid: number;
  /** The owning session; 0 for a persistent node. */
  readonly ephemeralOwner: bigint;
}
export interface Seen {
  /** The tree includes every txn up to this one. */
  readonly zxid: number;
  readonly nodes: ReadonlyMap<string, SeenNode>;
}

export interface ViewSetup {
  /** `host:port` of each server. */
  readonly addresses: readonly string[];
  /** The superuser's `user:password`. */
  readonly auth: string;
  readonly port: MessagePort;
  /** Becomes 1 with each answer. */
  readonly answered: SharedArrayBuffer;
}
export interface ReadRequest {
  readonly below: string;
  /** The newest zxid that a client has seen; the tree must include it. */
  readonly zxid: number;
  /** Milliseconds of silence after which a server counts as paused. */
  readonly maxSilence: number;
}

/** Longer than the worker thread ever takes to answer, whatever the servers do. */
const TIMEOUT_MS = 5000;

export class TreeView {
  readonly #worker: Worker;
  readonly #port: MessagePort;
  readonly #flag: Int32Array = new Int32Array(new SharedArrayBuffer(4));
  readonly #last: Map<string, Seen> = new Map();
  /** Resolves when the worker thread has connected. */
  readonly ready: Promise<unknown>;

  constructor(addresses: readonly string[], auth: string) {
    const { port1, port2 } = new MessageChannel();
    this.#port = port1;
    const answered = this.#flag.buffer as SharedArrayBuffer;
    const workerData: ViewSetup = { addresses, auth, port: port2, answered };
    // It needs none of Node's options, and some, such as `--input-type`, would stop it from loading a file.
    this.#worker = new Worker(programFile("real/observe/tree-reader"), {
      workerData,
      transferList: [port2],
      execArgv: [],
    });
    this.ready = once(this.#worker, "message");
  }

  /** The subtree at `below`, at `zxid` or later. Undefined if no server with it answers, now or before. */
  read(below: string, zxid: number, maxSilence: number): Seen["nodes"] | undefined {
    Atomics.store(this.#flag, 0, 0);
    this.#port.postMessage({ below, zxid, maxSilence } satisfies ReadRequest);
    Atomics.wait(this.#flag, 0, 0, TIMEOUT_MS);
    const answer = receiveMessageOnPort(this.#port) as { readonly message: Seen | undefined } | undefined;
    const last = this.#last.get(below);
    const seen = answer?.message;
    // The server that answers now may lag behind one that is gone.
    const newest = last === undefined || (seen !== undefined && seen.zxid >= last.zxid) ? seen : last;
    if (newest === undefined) return undefined;
    this.#last.set(below, newest);
    return newest.zxid >= zxid ? newest.nodes : undefined;
  }

  async close(): Promise<void> {
    this.#port.close();
    await this.#worker.terminate();
  }
}
