/** What many scenes have in common: who asks for what, and what goes wrong. */
import type { Millis } from "../core/actor.ts";
import type { Environment, Exclusive, World } from "../testing/index.ts";
import type { SessionOptions } from "./adapter.ts";
import type { Latch } from "./recipes.ts";

export const SESSION: Millis = 1000;

/** A client of all servers, whose sessions end soon. */
export function anyServer(world: World): SessionOptions {
  return { hosts: world.connectString, sessionTimeout: SESSION };
}

/** Where clients find servers. */
export function addressesOf(servers: readonly string[]): string {
  return servers.map((server) => `${server}:2181`).join(",");
}

/** The nth request of a client that begins like this never arrives: its connection breaks. Say so before it connects. */
export function loseRequest(world: World, client: string, says: string, nth: number = 1): void {
  for (const server of world.servers) {
    world.arm({ says, nth, from: client, to: server }, { kind: "cut", from: client, to: server, how: "reset" });
  }
}

/** No server hears a client, nor does it hear them. */
export function isolate(world: World, client: string, lasts: Millis): void {
  world.partition([[client], world.servers], lasts);
}

/** Says for so many milliseconds that the calling process leads, whenever it believes so. */
export async function leadWhenever(its: Environment, leading: Exclusive, latch: Latch, lasts: Millis): Promise<void> {
  let resign: (() => void) | undefined;
  for (let rest = lasts; rest > 0; rest -= 10) {
    if (latch.leads) resign ??= leading.enter();
    else {
      resign?.();
      resign = undefined;
    }
    await its.sleep(10);
  }
  resign?.();
}
