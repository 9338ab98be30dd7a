/** Where and how hard a claim uses its recipe. Consecutive seeds take the settings in turn. */
import type { Millis } from "../../../core/actor.ts";
import type { ZooKeeper } from "../../../core/client/index.ts";
import { isZooKeeperError } from "../../../core/client/index.ts";
import { Sessions } from "../../../recipes/index.ts";
import type { Environment, World } from "../../../testing/index.ts";
import { eventually } from "../../../testing/index.ts";
import { drawTimeout, RESTARTED } from "./claim.ts";

/** `existing` is created before the processes connect. `odd` ends every name. */
const SETTINGS: readonly { chroot?: string; existing?: string; odd?: string; burst?: number }[] = [
  {},
  { chroot: "/app", existing: "/app", burst: 3 },
  { chroot: "/app" },
  { chroot: "/teams/zookeeper", existing: "/teams", odd: " ü.$&[%2F]-lock-0000000001" },
  // Long enough for the recipes to stop listing all children.
  { burst: 40 },
];

/** For a run that starts from old-tree.ts, which has only the plain paths. */
export const OLD_SETTINGS: typeof SETTINGS = [{}, { burst: 3 }, {}, { burst: 8 }];

export class Setting {
  readonly #world: World;
  readonly #odd: string;
  #isPrepared: boolean;
  readonly chroot: string;
  /** How many calls each process makes at once. */
  readonly burst: number;

  constructor(world: World, settings = SETTINGS) {
    const { chroot = "", existing, odd = "", burst = 1 } = settings[world.seed % settings.length]!;
    [this.#world, this.chroot, this.#odd, this.burst] = [world, chroot, odd, burst];
    this.#isPrepared = existing === undefined;
    const prepare = async ({ connect }: Environment): Promise<void> => {
      const zk = await connect();
      if ((await zk.exists(existing!)) === null) await zk.create(existing!);
      this.#isPrepared = true;
    };
    if (existing !== undefined) world.process("operator", prepare, RESTARTED);
    if (chroot !== "") eventually(world, "the chroot stays", () => world.tree(chroot).size > 0, { staysFor: 1000 });
  }

  /** A path as the processes spell it, or a name. */
  path(plain: string): string {
    return plain.replaceAll(/[^/]+/g, (name) => name + this.#odd);
  }

  onServer(plain: string): string {
    return this.chroot + this.path(plain);
  }

  /** Runs a burst of `work`, and waits for all of it. */
  async each(work: (index: number) => Promise<unknown>): Promise<void> {
    const all = Array.from({ length: this.burst }, (_, index) => work(index));
    await Promise.allSettled(all);
    await Promise.all(all);
  }

  sessions(env: Environment): Sessions {
    const sessionTimeout = drawTimeout(env);
    return new Sessions((carried) => this.#connect(env, { sessionTimeout, ...carried }));
  }

  /** Starts a process that does `work`, and starts it over in a new session whenever the session expires. */
  startClient(name: string, work: (zk: ZooKeeper, env: Environment) => Promise<void>, timeout?: Millis) {
    const main = async (env: Environment): Promise<void> => {
      for (const sessionTimeout = timeout ?? drawTimeout(env); ;) {
        const zk = await this.#connect(env, { sessionTimeout, connectTimeout: Infinity });
        try {
          await work(zk, env);
          return await zk.close();
        } catch (error) {
          // A restart would hide it.
          if (!isZooKeeperError(error, "SESSIONEXPIRED"))
            return this.#world.reportViolation("only an expiry fails a call", String(error));
        }
      }
    };
    return this.#world.process(name, main, RESTARTED);
  }

  async #connect(env: Environment, options: object): Promise<ZooKeeper> {
    while (!this.#isPrepared) await env.sleep(10);
    return env.connect({ hosts: this.#world.connectString + this.chroot, ...options });
  }
}
