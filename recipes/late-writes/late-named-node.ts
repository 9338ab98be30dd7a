/** Removes the node of a `PersistentNode` whose create is applied after `close`. */
import type { CreateListener } from "../../core/client/creates.ts";
import { ON_CREATE } from "../../core/client/creates.ts";
import { isZooKeeperError } from "../../core/client/index.ts";
import type { Data, ZooKeeper } from "../../core/client/index.ts";
import { bytesOf } from "../../core/client/operations.ts";
import type { FencedWrites } from "./fenced-writes.ts";
import { LateNodes } from "./late-nodes.ts";
import { perClient } from "../base/per-client.ts";

const CREATES_MAX = 16;

/** By path: how many open recipes want the node. They adopt a late one. */
const usersOf = perClient<number>();

export function claimName(zk: ZooKeeper, path: string): void {
  usersOf(zk).set(path, (usersOf(zk).get(path) ?? 0) + 1);
}

export function releaseName(zk: ZooKeeper, path: string): void {
  const left = usersOf(zk).get(path)! - 1;
  if (left > 0) return void usersOf(zk).set(path, left);
  usersOf(zk).delete(path);
  LateNodes.at(zk, path)?.watch();
}

export class LateNamedNode extends LateNodes {
  readonly #writes: FencedWrites;
  /** Of the data of each lost create. They tell its node from one that the application makes in the same session. */
  #hashes: number[] = [];

  static expect(zk: ZooKeeper, path: string, data: Data, writes: FencedWrites): void {
    const known = LateNodes.at(zk, path);
    const node = known instanceof LateNamedNode ? known : new LateNamedNode(zk, path, writes);
    node.#hashes.push(hashOf(data));
    if (node.#hashes.length > CREATES_MAX) node.#hashes.shift();
    const onCreate: CreateListener = (created, its) => LateNamedNode.#onCreate(zk, created, its ?? null);
    Object.defineProperty(zk, ON_CREATE, { value: onCreate, configurable: true });
    node.watch();
  }

  /** Nothing tells a late node from the application's own with the same data, so both stay. */
  static #onCreate(zk: ZooKeeper, path: string, data: Data): void {
    const node = LateNodes.at(zk, path);
    if (!(node instanceof LateNamedNode) || usersOf(zk).has(path)) return;
    const wanted = hashOf(data);
    node.#hashes = node.#hashes.filter((hash) => hash !== wanted);
  }

  private constructor(zk: ZooKeeper, path: string, writes: FencedWrites) {
    super(zk, path);
    this.#writes = writes;
  }

  protected get isPending(): boolean {
    return this.#hashes.length > 0;
  }

  protected async sweep(watch: () => void): Promise<undefined> {
    const { zk, path } = this;
    if (usersOf(zk).has(path)) return;
    const { data, stat } = await zk.getData(path, { watch });
    const index = this.#hashes.indexOf(hashOf(data));
    if (index < 0 || stat.ephemeralOwner !== zk.session.id || usersOf(zk).has(path)) return;
    try {
      await this.#writes.delete(zk, stat.version);
      this.#hashes.splice(index, 1);
    } catch (error) {
      if (!isZooKeeperError(error, "NONODE", "BADVERSION")) throw error;
    }
  }
}

/** FNV-1a. */
function hashOf(data: Data): number {
  let hash = 0x811c_9dc5;
  for (const byte of bytesOf(data) ?? []) hash = Math.imul(hash ^ byte, 0x0100_0193);
  return hash;
}
