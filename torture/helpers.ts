/** Session options and faults that several failure modes (tests of known client bugs) use. */
import type { Millis } from "../core/actor.ts";
import type { Environment, Exclusive, World } from "../testing/index.ts";
import type { SessionOptions } from "./session.ts";
import type { Cache, Held, Latch, Lock, Recipe } from "./recipes.ts";
import { CACHE_CONVERGES } from "./properties.ts";
import { converges } from "../testing/properties/properties.ts";

export const SESSION: Millis = 1000;

/** Options for a short session at any server. */
export function anyServer(world: World): SessionOptions {
  return { hosts: world.connectString, sessionTimeout: SESSION };
}

/** The connect string of these servers. */
export function addressesOf(servers: readonly string[]): string {
  return servers.map((server) => `${server}:2181`).join(",");
}

/** Resets the connection instead of delivering the client's nth such `request`. Call it before the client connects. */
export function loseRequest(world: World, client: string, request: string, nth: number = 1): void {
  for (const server of world.servers) {
    world.arm(
      { says: request, nth, from: client, to: server },
      { kind: "cut", from: client, to: server, how: "reset" },
    );
  }
}

/** Acquires /lock in a new session, does `work`, releases the lock and closes the session. */
export async function holdOnce(
  world: World,
  env: Environment,
  lock: Recipe<Lock>,
  work: (held: Held) => Promise<unknown>,
): Promise<void> {
  const mutex = await lock(env, "/lock", anyServer(world));
  const held = await mutex.acquire();
  await work(held);
  await held.release();
  await mutex.close();
}

/** Works for `lasts` ms, but stops as soon as the process no longer considers itself the holder. */
export async function workWhileHeld(env: Environment, held: Held, lasts: Millis): Promise<void> {
  for (let remaining = lasts; remaining > 0 && held.held; remaining -= 10) await env.sleep(10);
}

/** Starts the process "ann" with a cache of /settings, which must converge to the tree. Resolves once it is filled. */
export async function startCache(world: World, cache: Recipe<Cache>): Promise<void> {
  let contents: Cache["contents"] = () => new Map();
  converges(world, CACHE_CONVERGES, "/settings", () => contents());
  world.process("ann", async (env) => {
    const settings = await cache(env, "/settings", anyServer(world));
    contents = () => settings.contents();
  });
  await world.until(() => contents().size === 1);
}

/** Partitions a client from all servers. */
export function isolate(world: World, client: string, lasts: Millis): void {
  world.partition([[client], world.servers], lasts);
}

/** For `lasts` ms, keeps the calling process inside the section `leading` whenever its latch says that it leads. */
export async function leadWhenever(env: Environment, leading: Exclusive, latch: Latch, lasts: Millis): Promise<void> {
  let resign: (() => void) | undefined;
  for (let remaining = lasts; remaining > 0; remaining -= 10) {
    if (latch.leads) resign ??= leading.enter();
    else {
      resign?.();
      resign = undefined;
    }
    await env.sleep(10);
  }
  resign?.();
}
