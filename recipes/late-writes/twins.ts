/** Removes twins: the extra sequential nodes of a create that was repeated or given up, and then applied late. */
import { isZooKeeperError } from "../../core/client/index.ts";
import type { Stat, ZooKeeper } from "../../core/client/index.ts";
import { LateNodes, remember } from "./late-nodes.ts";
import { childPath } from "../base/paths.ts";
import { retry } from "../base/retry.ts";

const PROTECTION = /^_c_.{36}-/;

/** The part of a name that a node shares only with its twins. */
export function protectionOf(name: string): string {
  return PROTECTION.exec(name)?.[0] ?? name;
}

interface LostCreate {
  /** The path of the node that the recipe uses, if any. */
  readonly kept: string | undefined;
  /** The attempts whose nodes have not been seen. */
  unseen: number;
}

export class Twins extends LateNodes {
  /** By protection. */
  readonly #creates: Map<string, LostCreate> = new Map();

  static expect(zk: ZooKeeper, parent: string, protection: string, create: LostCreate): void {
    const known = LateNodes.at(zk, parent);
    const twins = known instanceof Twins ? known : new Twins(zk, parent);
    remember(twins.#creates, protection, create);
    twins.watch();
  }

  protected get isPending(): boolean {
    return this.#creates.size > 0;
  }

  protected async sweep(watch: () => void): Promise<Stat> {
    const { children, stat } = await this.zk.getChildren2(this.path, { watch });
    await Promise.all(children.map((name) => this.#removeIfTwin(name)));
    return stat;
  }

  async #removeIfTwin(name: string): Promise<void> {
    const path = childPath(this.path, name);
    const create = this.#creates.get(protectionOf(name));
    if (create === undefined || create.kept === path) return;
    try {
      await retry(() => this.zk.delete(path));
    } catch (error) {
      if (!isZooKeeperError(error, "NONODE")) throw error;
    }
    if (--create.unseen === 0) this.#creates.delete(protectionOf(name));
  }
}
