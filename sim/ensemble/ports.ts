/** Where a simulated server listens. As on a real host, its ports follow its line in the active configuration. */
import type { Member } from "../../core/quorum/config.ts";
import { MOVED_PORTS, PORTS } from "../wire/tap.ts";
import type { Listening } from "../world/host/types.ts";
import { address } from "../world/world.ts";

export const PORT_NAMES = ["client", "quorum", "election"] as const;
export type PortName = (typeof PORT_NAMES)[number];

/** The first client port stays open, because the clients of a scenario know no other. */
export function listenersOf(name: string, own?: Member): Listening[] {
  const listed = own === undefined ? [] : [own.clientAddress, ...own.quorumAddresses, ...own.electionAddresses];
  return PORT_NAMES.flatMap((port) => {
    const first = { address: address(`${name}:${PORTS[port]}`), port };
    const moved = { address: address(`${name}:${MOVED_PORTS[port]}`), port };
    if (!listed.includes(moved.address)) return [first];
    return port === "client" ? [first, moved] : [moved];
  });
}
