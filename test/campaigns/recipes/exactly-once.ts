import { isZooKeeperError } from "../../../core/client/index.ts";
import type { ZooKeeper } from "../../../core/client/index.ts";
import { Counter, DoubleBarrier, Queue } from "../../../recipes/index.ts";
import type { AcquireOptions } from "../../../recipes/index.ts";
import { eventually } from "../../../testing/index.ts";
import type { Environment } from "../../../testing/index.ts";
import type { Claim } from "./claim.ts";

const text = (data: Uint8Array): string => new TextDecoder().decode(data);

/** Counts the calls with an unknown outcome, because their process or session ended before the reply. */
class Ledger {
  unknown = 0;

  /** Undefined if the call was aborted, as some are. It must then have changed nothing. */
  async call<T>({ random }: Environment, call: (options: AcquireOptions) => Promise<T>): Promise<T | undefined> {
    const signal = random() < 0.2 ? AbortSignal.timeout(Math.floor(random() * 10)) : undefined;
    this.unknown++;
    try {
      const result = await call({ signal });
      this.unknown--;
      return result;
    } catch (error) {
      if (!isZooKeeperError(error) || !error.outcomeUnknown) this.unknown--;
      if (error === signal?.reason) return undefined;
      throw error;
    }
  }
}

/** Offers as Curator does, whose producers go on when the queue has used up its sequence numbers. */
async function offerAnyway(zk: ZooKeeper, path: string, element: string, { sleep }: Environment): Promise<void> {
  for (let attempts = 1; ; attempts++) {
    try {
      return void (await zk.create(`${path}/qn-`, element, { mode: "persistent_sequential" }));
    } catch (error) {
      if (!isZooKeeperError(error, "NODEEXISTS") || attempts === 10) throw error;
    }
    await sleep(20);
  }
}

const queue: Claim = {
  name: "queue",
  body(world, setting) {
    const [offers, takes] = [new Ledger(), new Ledger()];
    const offered: string[] = [];
    const taken = new Set<string>();
    const producers = ["ann", "bob"].map((name) =>
      setting.startClient(name, async (zk, env) => {
        const own = new Queue(zk, setting.path("/queue"));
        await setting.each(async () => {
          for (let count = 0; count < 5; count++) {
            const element = `${name} ${crypto.randomUUID()}`;
            const offer = (how: (options: AcquireOptions) => Promise<void>): Promise<unknown> =>
              offers.call(env, (options) => how(options).then(() => offered.push(element)));
            await offer((options) => own.offer(element, options)).catch(async (error: unknown) => {
              if (!(error instanceof RangeError)) throw error;
              await offer(() => offerAnyway(zk, setting.path("/queue"), element, env)).catch((again: unknown) => {
                if (!isZooKeeperError(again, "NODEEXISTS", "CONNECTIONLOSS", "REQUESTTIMEOUT")) throw again;
              });
            });
            await env.sleep(env.random() * 300);
          }
        });
      }),
    );
    for (const name of ["cat", "dan"]) {
      setting.startClient(name, async (zk, env) => {
        const own = new Queue(zk, setting.path("/queue"));
        await setting.each(async () => {
          while (!producers.every(({ ended }) => ended) || (await own.peek()) !== undefined) {
            const element = await takes.call(env, (options) => (options.signal ? own.take(options) : own.tryTake()));
            if (element === undefined) await env.sleep(20 * setting.burst);
            else if (taken.has(text(element))) world.reportViolation("taken once", `${text(element)} was taken twice`);
            else taken.add(text(element));
          }
        });
      });
    }
    const isLost = (element: string): boolean => {
      return (
        !taken.has(element) &&
        ![...world.tree(setting.onServer("/queue")).values()].some(({ data }) => data === element)
      );
    };
    eventually(world, "nothing is lost", () => offered.filter(isLost).length <= takes.unknown);
    eventually(world, "only offered elements are taken", () => taken.size <= offered.length + offers.unknown, 0);
  },
};

const counter: Claim = {
  name: "counter",
  body(world, setting) {
    const adds = new Ledger();
    const sums = new Set<number>();
    for (const name of ["ann", "bob", "cat"]) {
      setting.startClient(name, async (zk, env) => {
        const own = new Counter(zk, setting.path("/counter"));
        await setting.each(async () => {
          for (let count = 0; count < 5; count++) {
            const sum = await adds.call(env, (options) => own.add(1, options));
            if (sum === undefined) continue;
            if (sums.has(sum)) world.reportViolation("no two see the same sum", `${sum} was seen twice`);
            sums.add(sum);
            await env.sleep(env.random() * 300);
          }
        });
      });
    }
    const isRight = async (): Promise<boolean> => {
      const zk = await world.connect();
      const total = await new Counter(zk, setting.onServer("/counter")).get();
      await zk.close();
      return total >= sums.size && total <= sums.size + adds.unknown;
    };
    eventually(world, "each addition counts once", isRight);
  },
};

const doubleBarrier: Claim = {
  name: "double-barrier",
  body(world, setting) {
    // Whether all members were present at once since the barrier was last empty.
    let open = false;
    const [members, parent] = [3 * setting.burst, setting.onServer("/barrier")];
    // For each entering member: whether the barrier has been open meanwhile. A paused one may return after the others
    // have left.
    const entering = new Map<string, boolean>();
    const look = (): void => {
      // The members are only known while there is a leader.
      if (world.leader === undefined) return;
      const nodes = [...world.tree(parent).keys()];
      const count = nodes.filter((path) => path !== parent && path !== `${parent}/ready`).length;
      if (count >= members) open = true;
      if (count === 0) open = false;
      if (open) for (const name of entering.keys()) entering.set(name, true);
    };
    world.watchClosely(look);
    let rounds = 0;
    for (const process of ["ann", "bob", "cat"]) {
      setting.startClient(process, (zk, env) =>
        setting.each(async (index) => {
          const name = `${process} ${index}`;
          const barrier = new DoubleBarrier(zk, setting.path("/barrier"), members);
          while (rounds < 2 * members) {
            const signal = AbortSignal.timeout(1500);
            entering.set(name, open);
            try {
              await barrier.enter({ signal });
              if (entering.get(name) !== true) world.reportViolation("members enter together", `${name} is in alone`);
              rounds++;
              await env.sleep(env.random() * 100);
              await barrier.leave({ signal: AbortSignal.timeout(3000) });
            } catch (error) {
              if ((error as Error).name !== "TimeoutError") throw error;
            }
          }
        }),
      );
    }
  },
};

export const EXACTLY_ONCE: readonly Claim[] = [queue, counter, doubleBarrier];
