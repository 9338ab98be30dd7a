import { isZooKeeperError } from "../../../core/client/index.ts";
import { Counter, DoubleBarrier, Queue } from "../../../recipes/index.ts";
import { eventually } from "../../../testing/index.ts";
import { startClient } from "./claim.ts";
import type { Claim } from "./claim.ts";

const text = (data: Uint8Array): string => new TextDecoder().decode(data);

/** Counts the calls with an unknown outcome, because their process or session ended before the reply. */
class Ledger {
  unknown = 0;

  async call<T>(call: () => Promise<T>): Promise<T> {
    this.unknown++;
    try {
      const result = await call();
      this.unknown--;
      return result;
    } catch (error) {
      if (!isZooKeeperError(error) || !error.outcomeUnknown) this.unknown--;
      throw error;
    }
  }
}

const queue: Claim = {
  name: "queue",
  body(world) {
    const [offers, takes] = [new Ledger(), new Ledger()];
    const offered: string[] = [];
    const taken = new Set<string>();
    const producers = ["ann", "bob"].map((name) =>
      startClient(world, name, async (zk, env) => {
        const own = new Queue(zk, "/queue");
        for (let count = 0; count < 5; count++) {
          const element = `${name} ${crypto.randomUUID()}`;
          await offers.call(() => own.offer(element));
          offered.push(element);
          await env.sleep(env.random() * 300);
        }
      }),
    );
    for (const name of ["cat", "dan"]) {
      startClient(world, name, async (zk, env) => {
        const own = new Queue(zk, "/queue");
        while (!producers.every(({ ended }) => ended) || (await own.peek()) !== undefined) {
          const element = await takes.call(() => own.tryTake());
          if (element === undefined) await env.sleep(20);
          else if (taken.has(text(element))) world.reportViolation("taken once", `${text(element)} was taken twice`);
          else taken.add(text(element));
        }
      });
    }
    const isLost = (element: string): boolean => {
      return !taken.has(element) && ![...world.tree("/queue").values()].some(({ data }) => data === element);
    };
    eventually(world, "nothing is lost", () => offered.filter(isLost).length <= takes.unknown);
    eventually(world, "only offered elements are taken", () => taken.size <= offered.length + offers.unknown, 0);
  },
};

const counter: Claim = {
  name: "counter",
  body(world) {
    const adds = new Ledger();
    const sums = new Set<number>();
    for (const name of ["ann", "bob", "cat"]) {
      startClient(world, name, async (zk, env) => {
        const own = new Counter(zk, "/counter");
        for (let count = 0; count < 5; count++) {
          const sum = await adds.call(() => own.add());
          if (sums.has(sum)) world.reportViolation("no two see the same sum", `${sum} was seen twice`);
          sums.add(sum);
          await env.sleep(env.random() * 300);
        }
      });
    }
    const total = (): number => world.tree("/counter").get("/counter")?.data?.charCodeAt(7) ?? 0;
    const isRight = (): boolean => total() >= sums.size && total() <= sums.size + adds.unknown;
    eventually(world, "each addition counts once", isRight);
  },
};

const doubleBarrier: Claim = {
  name: "double-barrier",
  body(world) {
    // Whether three members were present at once since the barrier was last empty.
    let open = false;
    // For each entering member: whether the barrier has been open meanwhile. A paused one may return after the others
    // have left.
    const entering = new Map<string, boolean>();
    const look = (): void => {
      // The members are only known while there is a leader.
      if (world.leader === undefined) return;
      const nodes = [...world.tree("/barrier").keys()];
      const count = nodes.filter((path) => path !== "/barrier" && path !== "/barrier/ready").length;
      if (count >= 3) open = true;
      if (count === 0) open = false;
      if (open) for (const name of entering.keys()) entering.set(name, true);
    };
    world.watchClosely(look);
    let rounds = 0;
    for (const name of ["ann", "bob", "cat"]) {
      startClient(world, name, async (zk, env) => {
        const barrier = new DoubleBarrier(zk, "/barrier", 3);
        while (rounds < 6) {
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
      });
    }
  },
};

export const EXACTLY_ONCE: readonly Claim[] = [queue, counter, doubleBarrier];
