/** Counts what a client's calls cost: their requests, and the names and results that come back. */
import type { ZooKeeper } from "../../core/client/index.ts";

export const REQUESTS =
  "create create2 delete exists getData setData getChildren getChildren2 sync multi multiRead".split(" ");

export function costOf(...clients: ZooKeeper[]): { requests: number; items: number } {
  const cost = { requests: 0, items: 0 };
  for (const zk of clients) {
    for (const method of REQUESTS) {
      const call = zk[method].bind(zk);
      zk[method] = (...args) => {
        const result = call(...args);
        cost.requests++;
        result.then(
          (value) => (cost.items += [value?.children ?? value].flat().length),
          () => {},
        );
        return result;
      };
    }
  }
  return cost;
}

export const times = <T>(count: number, call: (index: number) => Promise<T>): Promise<T[]> =>
  Promise.all(Array.from({ length: count }, (_, index) => call(index)));
