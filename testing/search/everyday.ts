/** What every deployment goes through: rolling restarts, and an outage that outlasts the sessions. */
import type { Millis } from "../../core/actor.ts";
import type { Prng } from "../../core/base/prng.ts";
import type { Fault, ScheduledFault } from "../../sim/faults/table.ts";
import type { Trouble } from "../faults.ts";

type Draw = (random: Prng, trouble: Trouble) => ScheduledFault[];

/** With the kinds that the `faults` option must allow. */
const EVENTS: readonly (readonly [kinds: readonly Fault["kind"][], draw: Draw])[] = [
  [["stop", "crash"], (random, trouble) => stopInTurn(random, trouble.clients, trouble)],
  [
    ["crash"],
    (random, trouble) =>
      outage(random, trouble, (down) => trouble.servers.map((host) => ({ kind: "crash", host, seed: 0, down }))),
  ],
  [["stop"], (random, trouble) => stopInTurn(random, trouble.servers, trouble)],
  [
    ["partition"],
    (random, trouble) =>
      outage(random, trouble, (lasts) => [
        { kind: "partition", groups: [trouble.clients, trouble.servers], oneWay: false, lasts },
      ]),
  ],
];

/** The events take turns by `nth`. Empty if the allowed kinds permit none. */
export function drawEveryday(random: Prng, nth: number, trouble: Trouble): ScheduledFault[] {
  const allowed = EVENTS.filter(([kinds]) => kinds.every((kind) => trouble.only?.includes(kind) ?? true));
  if (allowed.length === 0 || trouble.clients.length === 0 || !(trouble.to - trouble.from < Infinity)) return [];
  return allowed[nth % allowed.length]![1](random, trouble);
}

function stopInTurn(random: Prng, hosts: readonly string[], { from, to }: Trouble): ScheduledFault[] {
  const gap = Math.floor((to - from) / (hosts.length + 1));
  const start = from + 1 + random.below(gap + 1);
  const first = random.below(hosts.length);
  return hosts.map((_, i) => ({
    when: { at: start + i * gap },
    fault: { kind: "stop", host: hosts[(first + i) % hosts.length]! },
  }));
}

/** Five sixths of the default fault period are longer than any session. */
function outage(random: Prng, { from, to }: Trouble, faults: (lasts: Millis) => Fault[]): ScheduledFault[] {
  const at = from + 1 + random.below(Math.ceil((to - from) / 6) + 1);
  return faults(Math.max(1, to - at)).map((fault) => ({ when: { at }, fault }));
}
