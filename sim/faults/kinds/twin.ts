import * as v from "valibot";
import type { Millis } from "../../../core/actor.ts";
import type { RealFaultKind } from "../fault-kind.ts";
import { drawDuration, pickOther, formatDuration } from "../fault-kind.ts";
import { pick } from "../../base/random.ts";
import { exactly, lasting, natural, text } from "../../base/schema.ts";

/** A server runs with another server's myid, but its own disk and addresses. After `lasts` it restarts with its own. */
export interface Twin {
  readonly kind: "twin";
  readonly host: string;
  /** The myid that it runs with. */
  readonly id: number;
  readonly lasts: Millis;
}

export const twin: RealFaultKind<Twin> = {
  kind: "twin",
  about: "a server restarts with `id` as its myid, which another server has too, and later with its own",
  schema: exactly({ kind: v.literal("twin"), host: text, id: natural, lasts: lasting }),
  example: { kind: "twin", host: "server3", id: 1, lasts: 1500 },
  traits: { targets: "servers", slows: "nothing", damagesDisk: false, restarts: true, isDeferred: false },
  waives: undefined,
  real: "SIGKILL",
  inject(world, { host: name, id, lasts }) {
    const host = world.host(name);
    host.pose(id);
    world.after(lasts, () => host.pose(undefined));
  },
  effect: (world, { host }) => {
    const { running, runs } = world.host(host);
    return () => (running || world.host(host).runs > runs ? [host] : []);
  },
  withoutEffect: "the host was down all the time",
  format: ({ host, id, lasts }, time) => `${host} runs with myid ${id} ${formatDuration(lasts, time)}`,
  draw: (prng, { voters }) => {
    const host = pick(prng, voters);
    const other = voters.indexOf(pickOther(prng, voters, host)) + 1;
    return [{ fault: { kind: "twin", host, id: other, lasts: drawDuration(prng) } }];
  },
};
