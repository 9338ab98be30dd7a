import * as v from "valibot";
import type { Millis } from "../../../core/actor.ts";
import { exactly, flag, lasting, natural, text } from "../../base/schema.ts";
import type { FaultKind, FaultWorld } from "../fault-kind.ts";
import { formatDuration } from "../fault-kind.ts";
import { STRAY_HOST, StrayServer } from "../stray-server.ts";

/** A server that is no member calls the election port and the quorum port of `host`. */
export interface Stray {
  readonly kind: "stray";
  readonly host: string;
  /** The id that it claims, which may be a member's. */
  readonly id: number;
  /** It sends a key, as this release does. Otherwise it acts as Apache's server. */
  readonly hasKey: boolean;
  readonly lasts: Millis;
}

const SERVERS = new WeakMap<FaultWorld, StrayServer>();

export const stray: FaultKind<Stray> = {
  kind: "stray",
  about: "a server that is no member calls with `id`, votes and asks to follow; it needs `verifyMembers` to be refused",
  schema: exactly({ kind: v.literal("stray"), host: text, id: natural, hasKey: flag, lasts: lasting }),
  example: { kind: "stray", host: "server1", id: 2, hasKey: true, lasts: 500 },
  traits: { targets: "servers", slows: "nothing", damagesDisk: false, restarts: false, isDeferred: false },
  waives: undefined,
  inject(world, fault) {
    const server = serverOf(world);
    server.calls.add(fault);
    world.host(STRAY_HOST).run(() => {});
    world.after(fault.lasts, () => void server.calls.delete(fault));
  },
  effect: (world, fault) => () => (SERVERS.get(world)?.reached.has(fault) === true ? [fault.host] : []),
  withoutEffect: "the host accepted no connection",
  format: ({ host, id, lasts }, time) =>
    `a stray server with the id ${id} calls ${host} ${formatDuration(lasts, time)}`,
};

/** All such faults of a run share one host, which is added at the first. */
function serverOf(world: FaultWorld): StrayServer {
  const known = SERVERS.get(world);
  if (known !== undefined) return known;
  const server = new StrayServer();
  SERVERS.set(world, server);
  world.addHost({ name: STRAY_HOST, boot: () => server.actor, listens: server.listens }).start();
  return server;
}

/** Ends all faults of this kind. */
export function healStrays(world: object): void {
  SERVERS.get(world as FaultWorld)?.calls.clear();
}
