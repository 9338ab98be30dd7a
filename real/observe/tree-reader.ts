/**
 * A worker thread that reads every server's tree on request, for tree-view.ts. It bypasses the fault proxy, because the
 * proxy's thread is blocked while it waits for the answer.
 */
import { parentPort, workerData } from "node:worker_threads";
import { isFinal } from "../../core/client/events.ts";
import { isZooKeeperError } from "../../core/client/index.ts";
import type { ZooKeeper } from "../../core/client/index.ts";
import { open } from "../../net/client/client.ts";
import type { ReadRequest, Seen, SeenNode, ViewSetup } from "./tree-view.ts";

const SYSTEM_PATH = "/zookeeper";
const TEXT = new TextDecoder();

class ServerReader {
  readonly #address: string;
  readonly #auth: string;
  #zk: ZooKeeper;
  #reads = 0;
  #repliedAt = 0;

  constructor(address: string, auth: string) {
    this.#address = address;
    this.#auth = auth;
    this.#zk = this.#open();
  }

  connected(): Promise<void> {
    return this.#zk.connected();
  }
  /** Milliseconds since its last reply, while a read is in flight. */
  get silentFor(): number {
    return this.#reads === 0 ? 0 : performance.now() - this.#repliedAt;
  }
  /** Undefined if the server does not serve, or stops serving during the read. */
  async read(below: string): Promise<Seen | undefined> {
    const zk = this.#zk;
    if (zk.state !== "connected") return undefined;
    if (this.#reads++ === 0) this.#repliedAt = performance.now();
    try {
      const nodes = new Map<string, SeenNode>();
      await readNodes(zk, below, nodes, () => (this.#repliedAt = performance.now()));
      return { zxid: zk.lastZxidSeen, nodes };
    } catch (error) {
      if (isZooKeeperError(error)) return undefined;
      throw error;
    } finally {
      this.#reads--;
    }
  }

  #open(): ZooKeeper {
    return open(this.#address, {
      connectTimeout: Infinity,
      reconnectDelayMax: 50,
      auth: [{ scheme: "digest", auth: this.#auth }],
      onState: (state) => {
        if (isFinal(state)) this.#zk = this.#open();
      },
    });
  }
}

/** Reads breadth first, in order of name. Nodes that are deleted meanwhile are skipped. */
async function readNodes(
  zk: ZooKeeper,
  below: string,
  nodes: Map<string, SeenNode>,
  onReply: () => void,
): Promise<void> {
  for (let level = [below]; level.length > 0;) {
    const read = await Promise.all(level.map((path) => readNode(zk, path).finally(onReply)));
    const next: string[] = [];
    for (const [i, found] of read.entries()) {
      const path = level[i]!;
      if (found === undefined) continue;
      if (path !== "/") nodes.set(path, found.node);
      const names = found.children.toSorted((a, b) => (a < b ? -1 : 1));
      for (const name of names) next.push(path === "/" ? `/${name}` : `${path}/${name}`);
    }
    level = next.filter((path) => path !== SYSTEM_PATH);
  }
}

async function readNode(
  zk: ZooKeeper,
  path: string,
): Promise<{ readonly node: SeenNode; readonly children: readonly string[] } | undefined> {
  try {
    const [{ data, stat }, children] = await Promise.all([zk.getData(path), zk.getChildren(path)]);
    const { version, czxid, ephemeralOwner } = stat;
    return { node: { data: data && TEXT.decode(data), version, czxid, ephemeralOwner }, children };
  } catch (error) {
    if (isZooKeeperError(error, "NONODE")) return undefined;
    throw error;
  }
}

const { addresses, auth, port, answered } = workerData as ViewSetup;
const flag = new Int32Array(answered);
const readers = addresses.map((address) => new ServerReader(address, auth));
const POLL_MS = 10;

/** The first tree that has the requested zxid, or else the newest one returned. Paused servers are not awaited. */
function read({ below, zxid, maxSilence }: ReadRequest): Promise<Seen | undefined> {
  return new Promise((resolve) => {
    let newest: Seen | undefined;
    const isPaused = ({ silentFor }: ServerReader): boolean => silentFor > maxSilence;
    const waiting = new Set(readers.filter((reader) => !isPaused(reader)));
    const end = (): void => {
      clearInterval(timer);
      resolve(newest);
    };
    const timer = setInterval(() => void ([...waiting].every(isPaused) && end()), POLL_MS);
    for (const reader of waiting) {
      void reader.read(below).then((seen) => {
        waiting.delete(reader);
        if (seen !== undefined && seen.zxid >= (newest?.zxid ?? 0)) newest = seen;
        if (waiting.size > 0 && (seen === undefined || seen.zxid < zxid)) return;
        end();
      });
    }
  });
}

port.on("message", (request: ReadRequest) => {
  void read(request).then((seen) => {
    port.postMessage(seen);
    Atomics.store(flag, 0, 1);
    Atomics.notify(flag, 0);
  });
});
void Promise.all(readers.map((reader) => reader.connected())).then(() => parentPort!.postMessage("ready"));
