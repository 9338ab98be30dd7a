/** Where a simulated server listens. As on a real host, its ports follow its line in the active configuration. */
import type { Member } from "../../core/quorum/config-text.ts";
import { PORTS } from "../wire/tap.ts";
import type { Listening } from "../world/host/types.ts";
import { address } from "../world/world.ts";

export const PORT_NAMES = ["client", "quorum", "election"] as const;
export type PortName = (typeof PORT_NAMES)[number];

/** The first client port stays open, because the clients of a scenario know no other. */
export function listenersOf(name: string, own?: Member): Listening[] {
  const listed = { client: [own?.clientAddress], quorum: own?.quorumAddresses, election: own?.electionAddresses };
  return PORT_NAMES.flatMap((port) => {
    const first = address(`${name}:${PORTS[port]}`);
    const here = (listed[port] ?? []).flatMap((one) => (one?.startsWith(`${name}:`) === true ? [one] : []));
    const all = new Set(port === "client" || here.length === 0 ? [first, ...here] : here);
    return Array.from(all, (one) => ({ address: one, port }));
  });
}
