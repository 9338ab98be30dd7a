/** Lists the ids that election candidates store in their nodes (Curator: Participant). */
import { isZooKeeperError } from "../../core/client/index.ts";
import type { ZooKeeper } from "../../core/client/index.ts";
import { retry } from "../base/retry.ts";
import { childPath } from "../base/paths.ts";
import { contendersIn } from "../contention/wait-queue.ts";

/** In election order, as the connected server sees it. The first candidate leads or is about to. */
export async function candidatesAt(zk: ZooKeeper, path: string, prefix: string): Promise<string[]> {
  const contenders = await contendersIn(zk, { parent: path, prefixes: [prefix] });
  const ids = contenders.map(async ({ name }) => {
    const node = await orNothing(() => zk.getData(childPath(path, name)));
    return node === undefined ? [] : [new TextDecoder().decode(node.data ?? undefined)];
  });
  return (await Promise.all(ids)).flat();
}

async function orNothing<T>(read: () => Promise<T>): Promise<T | undefined> {
  try {
    return await retry(read);
  } catch (error) {
    if (isZooKeeperError(error, "NONODE")) return undefined;
    throw error;
  }
}
